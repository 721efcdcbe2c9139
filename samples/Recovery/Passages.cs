using MiniMilvus.Client;

namespace MiniMilvus.Recovery;

/// <summary>The collection of <see cref="Takeover"/>: string keys, synthetic text with BM25, and vectors, in flushed segments.</summary>
internal sealed class Passages(Server server, Trial trial)
{
    public const int Rows = 21_000;
    private const int FlushRows = 3000, Words = 60, Vocabulary = 20_000, Hits = 10;
    private const SimilarityMetricType Metric = SimilarityMetricType.L2;
    private const string Name = "passages";
    private readonly SyntheticVectors _vectors = new(trial.Seed);

    private MilvusCollection Writer => server.Writer.GetCollection(Name);

    private MilvusCollection Reader => server.Reader.GetCollection(Name);

    public static async Task<Passages> CreateAsync(Server server, Trial trial, CancellationToken ct)
    {
        var schema = new CollectionSchema
        {
            Fields =
            {
                FieldSchema.CreateVarchar("id", maxLength: 20, isPrimaryKey: true), FieldSchema.CreateJson("metadata"),
                FieldSchema.CreateVarchar("text", maxLength: 2000, enableAnalyzer: true), FieldSchema.CreateSparseFloatVector("words"),
                FieldSchema.CreateFloatVector("vector", SyntheticVectors.Dimension),
            },
            Functions = { FunctionSchema.CreateBm25("bm25", "text", "words") },
        };
        var created = await server.Writer.CreateCollectionAsync(Name, schema, shardsNum: 2, cancellationToken: ct);
        await created.CreateIndexAsync("vector", IndexType.Hnsw, Metric, cancellationToken: ct);
        await created.CreateIndexAsync("words", IndexType.SparseInvertedIndex, SimilarityMetricType.Bm25, cancellationToken: ct);
        await created.LoadAsync(ct);
        var passages = new Passages(server, trial);
        foreach (var rows in Enumerable.Range(0, Rows).Chunk(FlushRows))
        {
            await passages.UpsertAsync(rows, ct);
            await passages.FlushAsync(ct);
        }

        return passages;
    }

    public Task FlushAsync(CancellationToken ct) => Writer.FlushAsync(cancellationToken: ct);

    /// <summary>Writes a row again, which deletes it from its sealed segment.</summary>
    public Task ReplaceAsync(long request, CancellationToken ct) => UpsertAsync([RowOf(request)], ct);

    /// <summary>A lookup and a text search must return their row. A vector search is approximate, and must only fill its limit.</summary>
    public async Task ReadAsync(long request, CancellationToken ct)
    {
        var (row, strong) = (RowOf(request), ConsistencyLevel.Strong);
        var search = new SearchParameters { ConsistencyLevel = strong, OutputFields = { "text" } };
        search.Expression = request % 3 == 1 ? "metadata['team'] < 5" : null;
        var (kind, isRight) = (request % 3) switch
        {
            0 => ("text search", (await Reader.SearchAsync("words", [TextOf(row, 4)], Hits, search, ct))
                .Ids.StringIds?.Contains(KeyOf(row)) == true),
            1 => ("vector search", (await Reader.SearchAsync<float>("vector", [_vectors.Of(row)], Metric, Hits, search, ct))
                .Ids.StringIds?.Count == Hits),
            _ => ("lookup", (await Reader.QueryAsync($"id == '{KeyOf(row)}'", new() { ConsistencyLevel = strong }, ct))
                .Column<string>("id").Data.SequenceEqual([KeyOf(row)])),
        };
        if (!isRight)
        {
            trial.Violation($"a Strong {kind} for row {row} missed rows");
        }
    }

    public async Task VerifyAsync(CancellationToken ct)
    {
        if (await Reader.CountAsync(consistencyLevel: ConsistencyLevel.Strong, cancellationToken: ct) is not Rows and var found)
        {
            trial.Violation($"expected {Rows:N0} rows, found {found:N0}");
        }
    }

    private static int RowOf(long request) => (int)(request * 7919 % Rows);

    private static string KeyOf(int row) => $"row{row}";

    /// <summary>The row's key, and then words with Zipf's distribution.</summary>
    private static string TextOf(int row, int words)
    {
        var random = new Random(row);
        return KeyOf(row) + string.Concat(Enumerable.Range(0, words).Select(_ => $" w{(int)Math.Pow(Vocabulary, random.NextDouble())}"));
    }

    private Task<MutationResult> UpsertAsync(int[] rows, CancellationToken ct) => Writer.UpsertAsync(
        [
            FieldData.CreateVarChar("id", Array.ConvertAll(rows, KeyOf)),
            FieldData.CreateJson("metadata", Array.ConvertAll(rows, row => $$"""{"team":{{row % 10}}}""")),
            FieldData.CreateVarChar("text", Array.ConvertAll(rows, row => TextOf(row, Words))),
            FieldData.CreateFloatVector("vector", _vectors.Of(rows[0], rows.Length), SyntheticVectors.Dimension),
        ],
        cancellationToken: ct);
}
