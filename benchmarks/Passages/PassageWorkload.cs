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
    }

    /// <summary>Replaced when the server restarts.</summary>
    public required MilvusClient Client { get; set; }

    public MilvusCollection Collection => Client.GetCollection(Name);

    /// <summary>Retries after backpressure, and while a restarted server loads the collection.</summary>
    public static async Task RetryAsync(Func<Task> call)
    {
        for (var failures = 0; ; failures++)
        {
            try
            {
                await call();
                return;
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
        await RetryAsync(() => Collection.InsertAsync(columns));
    }

    public async Task<bool> IsIndexedAsync() =>
        (await Collection.DescribeIndexAsync("vector")).All(index => index.State == IndexState.Finished);

    public Task HybridAsync(int query, ConsistencyLevel level) => Collection.HybridSearchAsync(
        [
            new VectorAnnSearchRequest<float>("vector", [_queries[query]], SimilarityMetricType.Cosine, HybridCandidates),
            new TextAnnSearchRequest("sparse", [_questions[query]], HybridCandidates),
        ],
        new RrfReranker(), K, new HybridSearchParameters { OutputFields = { "text", "metadata" }, ConsistencyLevel = level });

    public Task<SearchResults> DenseAsync(int query) => Collection.SearchAsync<float>(
        "vector", [_queries[query]], SimilarityMetricType.Cosine, K,
        new SearchParameters { OutputFields = { "text", "metadata" }, ConsistencyLevel = ConsistencyLevel.BoundedStaleness });

    public async Task<double> RecallAsync()
    {
        var found = 0.0;
        foreach (var (query, similarities) in _similarities.Index())
        {
            var exact = Enumerable.Range(0, similarities.Length).OrderByDescending(row => similarities[row]).Take(K).Select(KeyOf);
            found += exact.Intersect((await DenseAsync(query)).Ids.StringIds ?? []).Count();
        }

        return found / (Queries * K);
    }
}
