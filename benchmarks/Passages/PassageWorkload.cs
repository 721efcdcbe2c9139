using System.Numerics.Tensors;
using MiniMilvus.Client;
using static MiniMilvus.Benchmarks.Passages.PassageData;

namespace MiniMilvus.Benchmarks.Passages;

/// <summary>The collection and its requests. It keeps each row's exact similarity to each query instead of the vectors.</summary>
internal sealed class PassageWorkload
{
    public const int Queries = 40;
    private const int K = 10, HybridCandidates = 30, QuestionWords = 8;
    private const string Name = "passages";

    private readonly PassageData _data = new();
    private readonly float[][] _queries, _similarities;
    private readonly string[] _questions;

    public PassageWorkload(int rows)
    {
        _queries = [.. _data.NextVectors(Queries).Chunk(Dimensions)];
        _questions = _data.NextTexts(Queries, QuestionWords);
        _similarities = Array.ConvertAll(_queries, _ => new float[rows]);
        Requests = new()
        {
            ["dense"] = Dense(_ => null, (_, _) => true),
            ["a tenth"] = Dense(query => $"metadata['team'] == {query % 10}", (query, file) => file % 10 == query % 10),
            ["a hundredth"] = Dense(query => $"metadata['user'] == {query}", (query, file) => file % 100 == query),
            ["one file"] = Dense(query => FileFilter(FileOf(query)), (query, file) => file == FileOf(query)),
            ["BM25"] = new(query => Collection.SearchAsync("sparse", [_questions[query]], K, Parameters(null))),
            ["hybrid"] = new(query => HybridAsync(query, ConsistencyLevel.BoundedStaleness)),
            ["get"] = new(query => Collection.GetAsync("id", [KeyOf(query * 977 % rows)], new() { OutputFields = { "text" } })),
            ["count"] = new(_ => Collection.CountAsync()),
        };

        int FileOf(int query) => query * 7 % (rows / FileRows);
    }

    /// <summary>Replaced when the server restarts.</summary>
    public required MilvusClient Client { get; set; }

    public OrderedDictionary<string, Request> Requests { get; }

    /// <summary>The number of inserts that were retried because of backpressure.</summary>
    public int Rejections { get; private set; }

    public MilvusCollection Collection => Client.GetCollection(Name);

    /// <returns>The number of failed attempts.</returns>
    public static async Task<int> RetryAsync(Func<Task> call)
    {
        for (var failures = 0; ; failures++)
        {
            try
            {
                await call();
                return failures;
            }
            catch (MilvusException e) when (e.IsRetriable && failures < 1000)
            {
                await Task.Delay(250);
            }
        }
    }

    public async Task CreateAsync()
    {
        var schema = new CollectionSchema
        {
            Fields =
            {
                FieldSchema.CreateVarchar("id", 4096, isPrimaryKey: true),
                FieldSchema.CreateVarchar("text", 4096, enableAnalyzer: true),
                FieldSchema.CreateJson("metadata"),
                FieldSchema.CreateSparseFloatVector("sparse"),
                FieldSchema.CreateFloatVector("vector", Dimensions),
            },
            Functions = { FunctionSchema.CreateBm25("bm25", "text", "sparse") },
        };
        await Client.CreateCollectionAsync(Name, schema, ConsistencyLevel.BoundedStaleness);
        await Collection.CreateIndexAsync("vector", IndexType.AutoIndex, SimilarityMetricType.Cosine);
        await Collection.CreateIndexAsync("sparse", IndexType.AutoIndex, SimilarityMetricType.Bm25);
        await Collection.LoadAsync();
        await Collection.WaitForCollectionLoadAsync();
    }

    public async Task InsertAsync(int[] rows)
    {
        var vectors = _data.NextVectors(rows.Length);
        for (var i = 0; i < rows.Length; i++)
        {
            for (var query = 0; query < Queries; query++)
            {
                _similarities[query][rows[i]] = TensorPrimitives.Dot(vectors.AsSpan(i * Dimensions, Dimensions), _queries[query]);
            }
        }

        FieldData[] columns =
        [
            FieldData.CreateVarChar("id", Array.ConvertAll(rows, KeyOf)),
            FieldData.CreateVarChar("text", _data.NextTexts(rows.Length, TextWords)),
            FieldData.CreateJson("metadata", Array.ConvertAll(rows, MetadataOf)),
            FieldData.CreateFloatVector("vector", vectors, Dimensions),
        ];
        Rejections += await RetryAsync(() => Collection.InsertAsync(columns));
    }

    public async Task<bool> IsIndexedAsync() =>
        (await Collection.DescribeIndexAsync("vector")).All(index => index.State == IndexState.Finished);

    public async Task ReplaceAsync(int file)
    {
        await Collection.DeleteAsync(FileFilter(file));
        await InsertAsync([.. Enumerable.Range(file * FileRows, FileRows)]);
    }

    public Task HybridAsync(int query, ConsistencyLevel level) => Collection.HybridSearchAsync(
        [
            new VectorAnnSearchRequest<float>("vector", [_queries[query]], SimilarityMetricType.Cosine, HybridCandidates),
            new TextAnnSearchRequest("sparse", [_questions[query]], HybridCandidates),
        ],
        new RrfReranker(), K, new HybridSearchParameters { OutputFields = { "text", "metadata" }, ConsistencyLevel = level });

    private static string FileFilter(int file) => $"metadata['source'] == '{SourceOf(file)}'";

    private static SearchParameters Parameters(string? filter) =>
        new() { Expression = filter, OutputFields = { "text", "metadata" }, ConsistencyLevel = ConsistencyLevel.BoundedStaleness };

    /// <param name="passes">Whether the filter of a query passes a file.</param>
    private Request Dense(Func<int, string?> filterOf, Func<int, int, bool> passes)
    {
        return new(SearchAsync, RecallAsync);

        Task<SearchResults> SearchAsync(int query) =>
            Collection.SearchAsync<float>("vector", [_queries[query]], SimilarityMetricType.Cosine, K, Parameters(filterOf(query)));

        async Task<double> RecallAsync()
        {
            var found = 0.0;
            foreach (var (query, similarities) in _similarities.Index())
            {
                var exact = Enumerable.Range(0, similarities.Length).Where(row => passes(query, row / FileRows))
                    .OrderByDescending(row => similarities[row]).Take(K).Select(KeyOf);
                found += exact.Intersect((await SearchAsync(query)).Ids.StringIds ?? []).Count();
            }

            return found / (Queries * K);
        }
    }

    /// <param name="RunAsync">Takes the number of a query.</param>
    internal sealed record Request(Func<int, Task> RunAsync, Func<Task<double>>? RecallAsync = null);
}
