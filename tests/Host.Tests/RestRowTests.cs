using System.Text.Json;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;

namespace MiniMilvus.Host.Tests;

/// <summary>What goes in as JSON comes out over gRPC as it was, and the other way round.</summary>
public sealed class RestRowTests(RestServer server) : IClassFixture<RestServer>
{
    private const long Large = 9_007_199_254_740_993; // One more than a double can hold: 2^53 + 1.

    private const string Schema = """
        {"enableDynamicField": true, "fields": [
            {"fieldName": "key", "dataType": "Int64", "isPrimary": true},
            {"fieldName": "flag", "dataType": "Bool", "nullable": true},
            {"fieldName": "tiny", "dataType": "Int8", "nullable": true},
            {"fieldName": "large", "dataType": "Int64", "nullable": true},
            {"fieldName": "ratio", "dataType": "Float", "nullable": true},
            {"fieldName": "exact", "dataType": "Double", "nullable": true},
            {"fieldName": "text", "dataType": "VarChar", "nullable": true, "elementTypeParams": {"max_length": 100}},
            {"fieldName": "document", "dataType": "JSON", "nullable": true},
            {"fieldName": "tags", "dataType": "Array", "elementDataType": "VarChar", "nullable": true,
                "elementTypeParams": {"max_capacity": 5, "max_length": 20}},
            {"fieldName": "numbers", "dataType": "Array", "elementDataType": "Int64", "nullable": true,
                "elementTypeParams": {"max_capacity": 5}},
            {"fieldName": "dense", "dataType": "FloatVector", "elementTypeParams": {"dim": 2}},
            {"fieldName": "half", "dataType": "Float16Vector", "elementTypeParams": {"dim": 2}},
            {"fieldName": "brain", "dataType": "BFloat16Vector", "elementTypeParams": {"dim": 2}},
            {"fieldName": "bytes", "dataType": "Int8Vector", "elementTypeParams": {"dim": 2}},
            {"fieldName": "bits", "dataType": "BinaryVector", "elementTypeParams": {"dim": 16}},
            {"fieldName": "sparse", "dataType": "SparseFloatVector"}
        ]}
        """;

    private const string Indexes = """
        [
            {"fieldName": "dense", "metricType": "L2", "indexType": "FLAT"}, {"fieldName": "half", "metricType": "L2", "indexType": "FLAT"},
            {"fieldName": "brain", "metricType": "L2", "indexType": "FLAT"},
            {"fieldName": "bytes", "metricType": "L2", "indexType": "FLAT"},
            {"fieldName": "bits", "metricType": "HAMMING", "indexType": "BIN_FLAT"},
            {"fieldName": "sparse", "metricType": "IP", "indexType": "SPARSE_INVERTED_INDEX"}
        ]
        """;

    private const string Rows = """
        [
            {
                "key": "9007199254740993", "flag": true, "tiny": -128, "large": 9007199254740993, "ratio": 0.1, "exact": 0.1,
                "text": "\"Zürich\" 😀 \u0000", "document": {"a": [1, {"b": null}], "n": 9007199254740993}, "tags": ["x", ""],
                "numbers": [9007199254740993], "dense": [0.1, -2], "half": [1, 0.5], "brain": [1, 3], "bytes": [-128, 127],
                "bits": [255, 1],
                "sparse": {"7": 0.5, "4000000000": 2}, "own": 9007199254740993, "ünï": "007", "none": null
            },
            {
                "key": 2, "flag": null, "dense": [1, 1], "half": "ADwAOA==", "brain": "gD9AQA==", "bytes": "gH8=", "bits": "/wE=",
                "sparse": {"indices": [4000000000, 7], "values": [2, 0.5]}
            }
        ]
        """;

    [Fact]
    public async Task Every_type_is_the_same_over_gRPC()
    {
        var (first, second) = await InsertAsync("types", Rows);
        var texts = first("text").Scalars.StringData.Data;
        Assert.Equal("\"Zürich\" 😀 \0", texts[0]);
        Assert.Equal((Large, 2), (first("key").Scalars.LongData.Data[0], second("key").Scalars.LongData.Data[0]));
        Assert.Equal(Large, first("large").Scalars.LongData.Data[0]);
        Assert.Equal((0.1f, 0.1), (first("ratio").Scalars.FloatData.Data[0], first("exact").Scalars.DoubleData.Data[0]));
        Assert.Equal((true, -128), (first("flag").Scalars.BoolData.Data[0], first("tiny").Scalars.IntData.Data[0]));
        Assert.Equal("""{"a": [1, {"b": null}], "n": 9007199254740993}""", first("document").Scalars.JsonData.Data[0].ToStringUtf8());
        Assert.Equal(["x", ""], first("tags").Scalars.ArrayData.Data[0].StringData.Data);
        Assert.Equal([Large], first("numbers").Scalars.ArrayData.Data[0].LongData.Data);
        Assert.Equal("""{"own":9007199254740993,"ünï":"007","none":null}""", first("$meta").Scalars.JsonData.Data[0].ToStringUtf8());
        foreach (var nullable in new[] { "flag", "tiny", "large", "ratio", "exact", "text", "document", "tags", "numbers" })
        {
            Assert.Equal([true], first(nullable).ValidData);
            Assert.Equal([false], second(nullable).ValidData);
        }

        // The second row has its vectors in their other forms.
        foreach (var vector in new[] { "half", "brain", "bytes", "bits", "sparse" })
        {
            Assert.Equal(first(vector).Vectors, second(vector).Vectors);
        }

        Assert.Equal([0.1f, -2f], first("dense").Vectors.FloatVector.Data);
        Assert.Equal(new byte[] { 0x00, 0x3C, 0x00, 0x38 }, first("half").Vectors.Float16Vector.ToByteArray());
        Assert.Equal(new byte[] { 0x80, 0x3F, 0x40, 0x40 }, first("brain").Vectors.Bfloat16Vector.ToByteArray());
    }

    [Fact]
    public async Task An_answer_can_be_inserted_again_and_then_is_the_same()
    {
        await InsertAsync("from", Rows);
        const string all = """ "filter": "key > 0", "consistencyLevel": "Strong" """;
        var read = await server.GetAsync("entities/query", $$"""{"collectionName": "from", {{all}} }""");
        var row = read.EnumerateArray().Single(r => r.GetProperty("key").GetRawText() == "9007199254740993");
        Assert.Equal("""{"Data":{"StringData":{"data":["x",""]}}}""", row.GetProperty("tags").GetRawText());
        Assert.Equal("""{"a": [1, {"b": null}], "n": 9007199254740993}""", row.GetProperty("document").GetString());
        Assert.Equal("""{"7":0.5,"4000000000":2}""", row.GetProperty("sparse").GetRawText());
        Assert.Contains("Zürich", row.GetRawText(), StringComparison.Ordinal);

        await InsertAsync("to", read.GetRawText());
        Assert.Equal(read.GetRawText(), await server.TextAsync("entities/query", $$"""{"collectionName": "to", {{all}} }"""));
    }

    [Fact]
    public async Task Large_keys_are_texts_for_a_client_that_would_round_them()
    {
        await server.GetAsync("collections/create", """{"collectionName": "keys", "dimension": 2}""");
        const string row = """{"collectionName": "keys", "data": [{"id": 9007199254740993, "vector": [1, 1]}]}""";
        Assert.Equal("""{"insertCount":1,"insertIds":[9007199254740993]}""", await server.TextAsync("entities/insert", row));
        Assert.Equal("""{"upsertCount":1,"upsertIds":["9007199254740993"]}""", await server.TextAsync(
            "entities/upsert", row, ("Accept-Type-Allow-Int64", "false")));
        var found = await server.GetAsync("entities/search", """
            {"collectionName": "keys", "data": [[1, 1]], "consistencyLevel": "Strong"}
            """, ("Accept-Type-Allow-Int64", "false"));
        Assert.Equal("\"9007199254740993\"", found[0].GetProperty("id").GetRawText());
        Assert.Equal(1, (await server.GetAsync(
            "entities/get", """{"collectionName": "keys", "id": ["9007199254740993", 9007199254740992]}""")).GetArrayLength());
    }

    [Fact]
    public async Task A_partial_update_keeps_what_the_rows_leave_out()
    {
        await server.GetAsync("collections/create", """{"collectionName": "partly", "dimension": 2}""");
        await server.GetAsync("entities/insert", """{"collectionName": "partly", "data": [{"id": 1, "vector": [1, 2], "a": 1, "b": 2}]}""");
        await server.GetAsync("entities/upsert", """{"collectionName": "partly", "partialUpdate": true, "data": [{"id": 1, "b": 3}]}""");
        Assert.Equal("""[{"id":1,"vector":[1,2],"a":1,"b":3}]""", await server.TextAsync(
            "entities/query", """{"collectionName": "partly", "filter": "id == 1", "consistencyLevel": "Strong"}"""));
    }

    /// <summary>Inserts over REST, and reads the two rows over gRPC.</summary>
    private async Task<(Func<string, FieldData> First, Func<string, FieldData> Second)> InsertAsync(string collection, string rows)
    {
        await server.GetAsync(
            "collections/create", $$"""{"collectionName": "{{collection}}", "schema": {{Schema}}, "indexParams": {{Indexes}} }""");
        await server.GetAsync("entities/insert", $$"""{"collectionName": "{{collection}}", "data": {{rows}} }""");
        return (await ReadAsync(Large), await ReadAsync(2));

        async Task<Func<string, FieldData>> ReadAsync(long key)
        {
            var found = await server.Grpc.QueryAsync(new QueryRequest
            {
                CollectionName = collection, Expr = $"key == {key}", OutputFields = { "*" }, ConsistencyLevel = ConsistencyLevel.Strong,
            });
            Assert.Equal(0, found.Status.Code);
            return name => found.FieldsData.Single(f => f.FieldName == name);
        }
    }
}
