using System.Runtime.InteropServices;
using Google.Protobuf;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using static MiniMilvus.Host.Tests.Compatibility.SampleRequests;

namespace MiniMilvus.Host.Tests.Budgets;

/// <summary>
/// Synthetic rows of about 1,650 bytes: a 384-dimensional vector, text indexed for BM25, and JSON metadata. The text is short, because
/// postings are built in the background, in batches whose size depends on timing.
/// </summary>
internal static class Documents
{
    public const string Collection = "documents";

    public const string Schema = """
        'schema': {
            'fields': [
                {'fieldName': 'id', 'dataType': 'Int64', 'isPrimary': true},
                {'fieldName': 'vector', 'dataType': 'FloatVector', 'elementTypeParams': {'dim': 384}},
                {'fieldName': 'text', 'dataType': 'VarChar', 'elementTypeParams': {'max_length': 400, 'enable_analyzer': true}},
                {'fieldName': 'meta', 'dataType': 'JSON'},
                {'fieldName': 'words', 'dataType': 'SparseFloatVector'}],
            'functions': [{'name': 'bm25', 'type': 'BM25', 'inputFieldNames': ['text'], 'outputFieldNames': ['words']}]},
        'indexParams': [
            {'fieldName': 'vector', 'metricType': 'L2', 'indexType': 'HNSW', 'params': {'M': 8, 'efConstruction': 16}},
            {'fieldName': 'words', 'metricType': 'BM25', 'indexType': 'AUTOINDEX'}]
        """;

    public static SearchRequest VectorSearch => Search("vector", PlaceholderType.FloatVector, QueryVector);

    public static (string Kind, SearchRequest Request)[] Searches =>
    [
        ("vector", VectorSearch),
        ("filtered", Search("vector", PlaceholderType.FloatVector, QueryVector, "id >= 3000")),
        ("metadata", Search("vector", PlaceholderType.FloatVector, QueryVector, "meta['source'] like 'manual/page-12%'")),
        ("text", Search("words", PlaceholderType.VarChar, "word100 word200 word300"u8)),
    ];

    /// <summary>Fuses 30 candidates of each kind into ten hits.</summary>
    public static HybridSearchRequest HybridSearch => new()
    {
        CollectionName = Collection,
        ConsistencyLevel = ConsistencyLevel.Strong,
        OutputFields = { "text", "meta", "vector" },
        RankParams = { Pair("strategy", "rrf"), Pair("params", """{"k": 60}"""), Pair("limit", "10") },
        Requests =
        {
            Search("vector", PlaceholderType.FloatVector, QueryVector, limit: 30),
            Search("words", PlaceholderType.VarChar, "word100 word200 word300"u8, limit: 30),
        },
    };

    private static ReadOnlySpan<byte> QueryVector => MemoryMarshal.AsBytes<float>(Vectors(new Random(1), 1));

    public static FieldData[] Rows(int first, int count)
    {
        var (random, ids) = (new Random(first), Enumerable.Range(first, count).Select(id => (long)id));
        var vectors = new FloatArray { Data = { Vectors(random, count) } };
        var texts = ids.Select(_ => string.Join(' ', Enumerable.Range(0, 8).Select(_ => $"word{random.Next(100, 1000)}")));
        var metadata = ids.Select(id => ByteString.CopyFromUtf8($$"""{"source": "manual/page-{{id}}.md", "year": {{2000 + (id % 20)}}}"""));
        return
        [
            new() { FieldName = "id", Type = DataType.Int64, Scalars = new() { LongData = new() { Data = { ids } } } },
            new() { FieldName = "vector", Type = DataType.FloatVector, Vectors = new() { Dim = 384, FloatVector = vectors } },
            new() { FieldName = "text", Type = DataType.VarChar, Scalars = new() { StringData = new() { Data = { texts } } } },
            new() { FieldName = "meta", Type = DataType.Json, Scalars = new() { JsonData = new() { Data = { metadata } } } },
        ];
    }

    private static float[] Vectors(Random random, int count) => [.. Enumerable.Range(0, 384 * count).Select(_ => random.NextSingle())];

    private static SearchRequest Search(
        string field, PlaceholderType type, ReadOnlySpan<byte> query, string filter = "", int limit = 10) => new()
        {
            CollectionName = Collection,
            Dsl = filter,
            ConsistencyLevel = ConsistencyLevel.Strong,
            OutputFields = { "text", "meta" },
            SearchParams = { Pair("topk", $"{limit}"), Pair("anns_field", field) },
            PlaceholderGroup = new PlaceholderGroup
            {
                Placeholders = { new PlaceholderValue { Type = type, Values = { ByteString.CopyFrom(query) } } },
            }.ToByteString(),
        };
}
