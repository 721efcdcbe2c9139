using System.Text.Json.Nodes;

namespace MiniMilvus.Host.Tests;

/// <summary>The three forms of <c>collections/create</c>. The bodies use ' for ".</summary>
public sealed class RestCreationTests(RestServer server) : IClassFixture<RestServer>
{
    private const string Fields = """
        'fields': [{'fieldName': 'k', 'dataType': 'Int64', 'isPrimary': true},
          {'fieldName': 'v', 'dataType': 'FloatVector', 'elementTypeParams': {'dim': 2}}]
        """;

    private const string Everything = """
        'description': 'all types', 'properties': {'timezone': 'Asia/Tokyo', 'mine': ''},
        'params': {'shardsNum': 2, 'consistencyLevel': 'Session', 'ttlSeconds': 900, 'partitionsNum': 8, 'partitionKeyIsolation': true},
        'schema': {'autoID': true, 'enableDynamicField': true, 'fields': [
          {'fieldName': 'id', 'dataType': 'VarChar', 'isPrimary': true, 'description': 'key', 'elementTypeParams': {'max_length': 40}},
          {'fieldName': 'tenant', 'dataType': 'Int64', 'isPartitionKey': true, 'defaultValue': 9007199254740993},
          {'fieldName': 'b', 'dataType': 'Bool', 'defaultValue': false}, {'fieldName': 'i8', 'dataType': 'Int8', 'defaultValue': -1},
          {'fieldName': 'i16', 'dataType': 'Int16', 'nullable': true}, {'fieldName': 'i32', 'dataType': 'Int32', 'isClusteringKey': true},
          {'fieldName': 'f', 'dataType': 'Float', 'defaultValue': 0.1}, {'fieldName': 'd', 'dataType': 'Double', 'defaultValue': 1e300},
          {'fieldName': 's', 'dataType': 'VarChar', 'nullable': true, 'defaultValue': '', 'elementTypeParams': {'max_length': 9}},
          {'fieldName': 'text', 'dataType': 'VarChar', 'elementTypeParams': {'max_length': 99, 'enable_analyzer': true,
            'enable_match': true, 'analyzer_version': 2, 'analyzer_params': {'tokenizer': 'standard', 'filter': ['lowercase']}}},
          {'fieldName': 'doc', 'dataType': 'JSON', 'nullable': true},
          {'fieldName': 'at', 'dataType': 'Timestamptz', 'defaultValue': '2026-01-01T00:00:00.000001Z'},
          {'fieldName': 'place', 'dataType': 'Geometry', 'defaultValue': 'POINT (1 2)'},
          {'fieldName': 'tags', 'dataType': 'Array', 'elementDataType': 'VarChar',
            'elementTypeParams': {'max_capacity': 3, 'max_length': 9}},
          {'fieldName': 'v', 'dataType': 'FloatVector', 'elementTypeParams': {'dim': 4}},
          {'fieldName': 'half', 'dataType': 'Float16Vector', 'nullable': true, 'elementTypeParams': {'dim': 2}},
          {'fieldName': 'brain', 'dataType': 'BFloat16Vector', 'elementTypeParams': {'dim': 2}},
          {'fieldName': 'bytes', 'dataType': 'Int8Vector', 'elementTypeParams': {'dim': 2}},
          {'fieldName': 'bits', 'dataType': 'BinaryVector', 'elementTypeParams': {'dim': 8}},
          {'fieldName': 'sparse', 'dataType': 'SparseFloatVector'}, {'fieldName': 'terms', 'dataType': 'SparseFloatVector'}],
          'structArrayFields': [{'name': 'parts', 'description': 'pages', 'nullable': true, 'typeParams': {'max_capacity': 4}, 'fields': [
            {'fieldName': 'page', 'dataType': 'Int32'}, {'fieldName': 'e', 'dataType': 'FloatVector', 'elementTypeParams': {'dim': 2}}]}],
          'functions': [{'name': 'bm25', 'description': 'f', 'type': 'BM25', 'inputFieldNames': ['text'], 'outputFieldNames': ['terms']}]},
        'indexParams': [{'fieldName': 'v', 'indexName': 'graph', 'indexType': 'HNSW_PQ', 'metricType': 'IP', 'params': {'M': 8, 'm': 2}},
          {'fieldName': 'half', 'params': {'index_type': 'IVF_FLAT', 'nlist': 7}}, {'fieldName': 'brain'}, {'fieldName': 'bytes'},
          {'fieldName': 'bits', 'metricType': 'JACCARD'}, {'fieldName': 'sparse'}, {'fieldName': 'terms', 'params': {'bm25_k1': 1.5}},
          {'fieldName': 'parts[e]', 'metricType': 'MAX_SIM_IP'}, {'fieldName': 'parts[page]'}, {'fieldName': 'place'},
          {'fieldName': 's', 'indexType': 'NGRAM', 'params': {'min_gram': 2, 'max_gram': 3}},
          {'fieldName': 'doc', 'params': {'json_path': 'doc[\'a\']', 'json_cast_type': 'double'}},
          {'fieldName': 'extra', 'indexType': 'INVERTED', 'params': {'json_cast_type': 'varchar'}}]
        """;

    [Fact]
    public async Task Description_with_every_type_creates_an_equal_collection()
    {
        await DoAsync("collections/create", "all", Everything);
        var description = await RequireEqualCopyAsync("all");
        Assert.Equal("""{"fieldName":"v","indexName":"graph","metricType":"IP","indexType":"HNSW_PQ","params":{"M":"8","m":"2"}}""",
            description["indexes"]![0]!.ToJsonString());
        var original = await server.Grpc.DescribeCollectionAsync(new() { CollectionName = "all" });
        original.Schema.Name = "all_copy";
        Assert.Equal(original.Schema, (await server.Grpc.DescribeCollectionAsync(new() { CollectionName = "all_copy" })).Schema);
    }

    [Fact]
    public async Task Description_of_an_altered_collection_creates_an_equal_one_without_its_aliases()
    {
        await DoAsync("collections/create", "altered", "'dimension': 2");
        foreach (var (route, members) in new[]
        {
            ("partitions/create", "'partitionName': 'p'"), ("aliases/create", "'aliasName': 'live'"),
            ("collections/fields/add", "'schema': {'fieldName': 'n', 'dataType': 'Int32', 'nullable': true, 'defaultValue': 0}"),
            ("collections/alter_properties", "'properties': {'consistency_level': 'Bounded', 'collection.description': 'new'}"),
            ("indexes/alter_properties", "'indexName': 'vector', 'properties': {'mmap.enabled': true}"),
            ("collections/release", "'dbName': 'default'"),
        })
        {
            await DoAsync(route, "altered", members);
        }

        Assert.Equal("""["_default","p"]""", (await RequireEqualCopyAsync("altered"))["partitionNames"]!.ToJsonString());
        Assert.Equal("[]", await server.TextAsync("aliases/list", """{"collectionName": "altered_copy"}"""));
    }

    [Theory]
    [InlineData("a", "'dimension': 2, 'consistencyLevel': 'Bounded'", "'consistencyLevel':'Bounded'")]
    [InlineData("b", "'dimension': 2, 'metricType': 'IP', 'indexParams': [{'fieldName': 'vector', 'indexType': 'FLAT'}]",
        "'indexes':[{'fieldName':'vector','indexName':'vector','metricType':'IP','indexType':'FLAT'}]")]
    [InlineData("c", "'dimension': 2, 'metric_type': 'L2', 'indexParams': [{'fieldName': 'id'}]", "'L2'},{'fieldName':'id'")]
    [InlineData("d", "'dimension': 2, 'shardsNum': 2, 'ttlSeconds': 5", "'collection.ttl.seconds','value':'5'")]
    [InlineData("e", "'schema': {'enabledDynamicField': true, " + Fields + "}", "'enableDynamicField':true")]
    [InlineData("f", "'schema': {" + Fields + "}, 'params': {'enableDynamicField': true}", "'enableDynamicField':true")]
    [InlineData("g", "'schema': {" + Fields + "}, 'autoID': true, 'dimension': 2, 'primaryFieldName': 'k'", "'autoId':true")]
    [InlineData("h", "'schema': {" + Fields + "}, 'indexParams': [{'fieldName': 'v', 'indexConfig': {'index_type': 'FLAT'}}]", "'FLAT'")]
    [InlineData("i", "'dimension': 2, 'params': {'shards_num': 2}", "'shardsNum':2")]
    [InlineData("j", "'dimension': 2, 'index_params': [{'field_name': 'vector', 'index_type': 'HNSW', 'params': {'ef_construction': 99}}]",
        "'indexType':'HNSW','params':{'efConstruction':'99'}")]
    [InlineData("k", "'dimension': 2, 'properties': {'consistencyLevel': 'Bounded', 'my_key': 1}", "'consistency_level','value':'Bounded'")]
    [InlineData("l", "'schema': {'name': 'l', " + Fields + "}, 'primaryField': 'k', 'vectorField': 'v'", "'collectionName':'l'")]
    public async Task Setting_is_applied(string name, string members, string described)
    {
        await DoAsync("collections/create", name, members);
        Assert.Contains(described.Replace('\'', '"'), (await DescribeAsync(name)).ToJsonString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("'dimension': 2, 'params': {'num_shards': 2}", "did you mean params.shardsNum?")]
    [InlineData("'dimension': 2, 'params': {'partitionsNum': 8}", "expected a partition key")]
    [InlineData("'dimension': 2, 'params': {'consistencyLevel': 'Strong'}, 'consistencyLevel': 'Bounded'", "different values")]
    [InlineData("'dimension': 2, 'properties': {'consistency_level': 'Strong'}, 'consistencyLevel': 'Bounded'", "different values")]
    [InlineData("'dimension': 2, 'metricType': 'HAMMING'", "metric type: HAMMING")]
    [InlineData("'dimension': 2, 'indexParams': [{'fieldName': 'vectro'}]", "expected one of id, vector")]
    [InlineData("'schema': {'name': 'other', " + Fields + "}", "'schema.name'")]
    [InlineData("'dimension': 2, 'aliases': ['a']", "'aliases'")]
    [InlineData("'schema': {" + Fields + "}, 'dimension': 3", "'dimension'")]
    [InlineData("'schema': {" + Fields + "}, 'metricType': 'L2'", "'metricType'")]
    [InlineData("'schema': {" + Fields + "}, 'indexParams': [{'fieldName': 'k'}]", "no vector index on field: [v]")]
    public async Task Setting_is_rejected_and_nothing_is_created(string members, string words)
    {
        var answer = await server.AskAsync("collections/create", Body("rejected", members));
        Assert.Contains(words, answer.GetProperty("message").GetString(), StringComparison.Ordinal);
        Assert.Equal("""{"has":false}""", await server.TextAsync("collections/has", """{"collectionName": "rejected"}"""));
    }

    [Theory]
    [InlineData("'consistencyLevel': 'Bounded'", "consistency_level"), InlineData("'ttlSeconds': 6", "collection.ttl.seconds")]
    public async Task Repeated_creation_with_another_setting_is_rejected(string members, string property)
    {
        await DoAsync("collections/create", "repeated", "'dimension': 2, 'consistencyLevel': 'Strong', 'ttlSeconds': 5");
        await DoAsync("collections/create", "repeated", "'dimension': 2");
        var answer = await server.AskAsync("collections/create", Body("repeated", $"'dimension': 2, {members}"));
        Assert.Contains($"another value of {property}", answer.GetProperty("message").GetString(), StringComparison.Ordinal);
    }

    private static string Body(string name, string members) => $"{{'collectionName': '{name}', {members}}}".Replace('\'', '"');

    private async Task DoAsync(string route, string name, string members) => await server.GetAsync(route, Body(name, members));

    private async Task<JsonObject> DescribeAsync(string name) =>
        JsonNode.Parse(await server.TextAsync("collections/describe", $$"""{"collectionName": "{{name}}"}"""))!.AsObject();

    private async Task<JsonObject> RequireEqualCopyAsync(string name)
    {
        var original = await DescribeAsync(name);
        original["collectionName"] = $"{name}_copy";
        await server.GetAsync("collections/create", original.ToJsonString());
        Assert.Equal(Comparable(original), Comparable(await DescribeAsync($"{name}_copy")));
        return original;

        static string Comparable(JsonObject description)
        {
            description.Remove("collectionID");
            description.Remove("aliases");
            foreach (var field in description["fields"]!.AsArray())
            {
                field!.AsObject().Remove("id"); // An added field has an id after that of the dynamic field.
            }

            return description.ToJsonString().Replace("LoadStateLoading", "LoadStateLoaded", StringComparison.Ordinal);
        }
    }
}
