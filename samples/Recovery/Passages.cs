using MiniMilvus.Client;

namespace MiniMilvus.Recovery;

/// <summary>The collection of <see cref="Takeover"/>: string keys, synthetic text with BM25, and vectors, in flushed segments.</summary>
internal sealed class Passages(Server server, Trial trial)
{
    private const int FlushRows = 3000, Words = 60, Vocabulary = 20_000, Hits = 10;
    private readonly IVectors _vectors = trial.Run.VectorsOf(trial.Seed);
    private readonly Ledger _ledger = new();

    private int Rows => trial.Rows(21_000);

    private Table Table => field ??= new(_vectors.Of(0).Length, _vectors.Metric, trial.Run.Index);

    private MilvusCollection Writer => server.Writer.GetCollection(Table.Name);

    private MilvusCollection Reader => server.Reader.GetCollection(Table.Name);

    public static async Task<Passages> CreateAsync(Server server, Trial trial, CancellationToken ct)
    {
        var schema = new CollectionSchema
        {
            Fields =
            {
                FieldSchema.CreateVarchar("id", maxLength: 20, isPrimaryKey: true), FieldSchema.CreateJson("metadata"),
                FieldSchema.CreateVarchar("text", maxLength: 2000, enableAnalyzer: true), FieldSchema.CreateSparseFloatVector("words"),
                FieldSchema.Create<long>("version"),
            },
            Functions = { FunctionSchema.CreateBm25("bm25", "text", "words") },
        };
        var passages = new Passages(server, trial);
        await server.CreateAsync(passages.Table, schema, ct, shards: 2);
        foreach (var rows in Enumerable.Range(0, passages.Rows).Chunk(FlushRows))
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
            1 => ("vector search", (await Reader.SearchAsync<float>("vector", [_vectors.Of(row)], Table.Metric, Hits, search, ct))
                .Ids.StringIds?.Count >= Math.Min(Hits, Rows / 2)),
            _ => ("lookup", await HoldsAsync([row], ct)),
        };
        if (!isRight)
        {
            trial.Violation($"a Strong {kind} for row {row} missed rows");
        }
    }

    public async Task VerifyAsync(CancellationToken ct)
    {
        var pages = await Task.WhenAll(Enumerable.Range(0, Rows).Chunk(FlushRows).Select(rows => HoldsAsync(rows, ct)));
        if (await server.CountAsync(Table, ct) is var found && (found != Rows || pages.Contains(false)))
        {
            trial.Violation($"expected {Rows:N0} current rows, found {found:N0} of which some are missing, duplicated or obsolete");
        }
    }

    private async Task<bool> HoldsAsync(int[] rows, CancellationToken ct)
    {
        var sent = trial.Clock.Now;
        var parameters = new QueryParameters { ConsistencyLevel = ConsistencyLevel.Strong, OutputFields = ["id", "version"] };
        var found = await Reader.QueryAsync($"id in ['{string.Join("','", rows.Select(KeyOf))}']", parameters, ct);
        var versions = found.Column<string>("id").Data.Zip(found.Column<long>("version").Data).ToLookup(r => r.First, r => r.Second);
        return rows.All(row => versions[KeyOf(row)].ToList() is [var version] && _ledger.Visible(row, sent).Contains(version));
    }

    private int RowOf(long request) => (int)(request * 7919 % Rows);

    private static string KeyOf(int row) => $"row{row}";

    /// <summary>The row's key, and then words with Zipf's distribution.</summary>
    private static string TextOf(int row, int words)
    {
        var random = new Random(row);
        return KeyOf(row) + string.Concat(Enumerable.Range(0, words).Select(_ => $" w{(int)Math.Pow(Vocabulary, random.NextDouble())}"));
    }

    private async Task UpsertAsync(int[] rows, CancellationToken ct)
    {
        var write = new Write(trial.Clock.Now);
        FieldData[] columns =
        [
            FieldData.CreateVarChar("id", Array.ConvertAll(rows, KeyOf)),
            FieldData.Create("version", Array.ConvertAll(rows, row => (long)_ledger.Begin(row, write, version => version).Number)),
            FieldData.CreateJson("metadata", Array.ConvertAll(rows, row => $$"""{"team":{{row % 10}}}""")),
            FieldData.CreateVarChar("text", Array.ConvertAll(rows, row => TextOf(row, Words))),
            FieldData.CreateFloatVector("vector", _vectors.Of(rows[0], rows.Length), Table.Dimension),
        ];
        await Writer.UpsertAsync(columns, cancellationToken: ct);
        write.Acknowledged = trial.Clock.Now;
    }
}
