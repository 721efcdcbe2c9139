using System.Text.Json;

namespace MiniMilvus.Host.Tests;

/// <summary>The requests of Milvus's documentation, in the forms that its pages have, and their answers.</summary>
public sealed class RestTests(RestServer server) : IClassFixture<RestServer>
{
    [Fact]
    public async Task A_collection_made_from_a_dimension_can_be_filled_searched_read_and_emptied()
    {
        Assert.Equal("{}", await server.TextAsync("collections/create", """{"collectionName": "quick_setup", "dimension": 3}"""));
        Assert.Equal("""{"insertCount":3,"insertIds":[0,1,2]}""", await server.TextAsync("entities/insert", """
            {
                "collectionName": "quick_setup",
                "data": [
                    {"id": 0, "vector": [1, 0, 0], "color": "pink_8682"},
                    {"id": 1, "vector": [0, 1, 0], "color": "red_7025"},
                    {"id": 2, "vector": [0, 0.5, 0.5], "color": "orange_6781", "grade": 2}
                ]
            }
            """));

        var found = await server.AskAsync("entities/search", """
            {
                "collectionName": "quick_setup", "data": [[0, 1, 0]], "annsField": "vector", "limit": 1, "outputFields": ["color"],
                "consistencyLevel": "Strong"
            }
            """);
        Assert.Equal("""{"code":0,"data":[{"color":"red_7025","id":1,"distance":1}],"cost":0,"topks":[1]}""", found.GetRawText());
        Assert.Equal("""[{"color":"orange_6781","id":2}]""", await server.TextAsync("entities/query", """
            {"collectionName": "quick_setup", "filter": "color like \"orange%\"", "outputFields": ["color"]}
            """));
        Assert.Equal("""[{"id":2,"vector":[0,0.5,0.5],"color":"orange_6781","grade":2}]""", await server.TextAsync(
            "entities/get", """{"collectionName": "quick_setup", "id": 2}"""));
        Assert.Equal("""[{"count(*)":3}]""", await server.TextAsync(
            "entities/query", """{"collectionName": "quick_setup", "filter": "", "outputFields": ["count(*)"]}"""));

        Assert.Equal("""{"upsertCount":1,"upsertIds":[1]}""", await server.TextAsync(
            "entities/upsert", """{"collectionName": "quick_setup", "data": [{"id": 1, "vector": [0, 0, 1]}]}"""));
        Assert.Equal("""{"deleteCount":2}""", await server.TextAsync(
            "entities/delete", """{"collectionName": "quick_setup", "filter": "id in [0, 1]"}"""));
        Assert.Equal("""[{"id":2}]""", await server.TextAsync("entities/query", """
            {"collectionName": "quick_setup", "filter": "id >= 0", "outputFields": ["id"], "consistencyLevel": "Strong"}
            """));
    }

    [Fact]
    public async Task A_collection_made_from_a_schema_is_described_as_it_was_asked_for()
    {
        await server.GetAsync("collections/create", """
            {
                "collectionName": "customized",
                "schema": {
                    "autoId": false, "enableDynamicField": true,
                    "fields": [
                        {"fieldName": "my_id", "dataType": "Int64", "isPrimary": true},
                        {"fieldName": "my_vector", "dataType": "FloatVector", "elementTypeParams": {"dim": "5"}},
                        {"fieldName": "my_varchar", "dataType": "VarChar", "elementTypeParams": {"max_length": 512}, "nullable": true},
                        {"fieldName": "age", "dataType": "Int64", "defaultValue": 18}
                    ]
                },
                "indexParams": [
                    {"fieldName": "my_vector", "metricType": "COSINE", "indexName": "my_vector", "indexType": "AUTOINDEX"},
                    {"fieldName": "my_id", "indexName": "my_id", "indexType": "AUTOINDEX"}
                ],
                "params": {"shardsNum": 1, "consistencyLevel": "Strong", "ttlSeconds": 86400}
            }
            """);
        JsonElement seen;
        while ((seen = await server.GetAsync("collections/describe", """{"collectionName": "customized"}"""))
            .GetProperty("load").GetString() == "LoadStateLoading")
        {
            await Task.Delay(10);
        }

        Assert.Equal("LoadStateLoaded Strong True", $"{seen.GetProperty("load")} {seen.GetProperty("consistencyLevel")} "
            + seen.GetProperty("enableDynamicField"));
        Assert.Equal("""[{"key":"collection.ttl.seconds","value":"86400"}]""", seen.GetProperty("properties").GetRawText());
        Assert.Equal(["my_id Int64", "my_vector FloatVector", "my_varchar VarChar", "age Int64"],
            seen.GetProperty("fields").EnumerateArray().Select(f => $"{f.GetProperty("name")} {f.GetProperty("type")}"));
        Assert.Equal("""{"Data":{"LongData":18}}""", seen.GetProperty("fields")[3].GetProperty("defaultValue").GetRawText());
        Assert.Equal("""[{"key":"dim","value":"5"}]""", seen.GetProperty("fields")[1].GetProperty("params").GetRawText());
        Assert.Contains(seen.GetProperty("indexes").EnumerateArray(),
            i => i.GetRawText() == """{"fieldName":"my_vector","indexName":"my_vector","metricType":"COSINE"}""");
        Assert.Equal("""["my_id","my_vector"]""", Sorted(await server.GetAsync("indexes/list", """{"collectionName": "customized"}""")));
        var index = (await server.GetAsync("indexes/describe", """{"collectionName": "customized", "indexName": "my_vector"}"""))[0];
        Assert.Equal("AUTOINDEX Finished", $"{index.GetProperty("indexType")} {index.GetProperty("indexState")}");
        Assert.Equal("""{"loadState":"LoadStateLoaded","loadProgress":100}""", await server.TextAsync(
            "collections/get_load_state", """{"collectionName": "customized"}"""));
    }

    [Fact]
    public async Task A_hybrid_search_ranks_vectors_and_texts_together()
    {
        await server.GetAsync("collections/create", """
            {
                "collectionName": "hybrid",
                "schema": {
                    "fields": [
                        {"fieldName": "key", "dataType": "VarChar", "isPrimary": true, "elementTypeParams": {"max_length": 8}},
                        {"fieldName": "text", "dataType": "VarChar", "elementTypeParams": {"max_length": 1000, "enable_analyzer": true}},
                        {"fieldName": "sparse", "dataType": "SparseFloatVector"},
                        {"fieldName": "dense", "dataType": "FloatVector", "elementTypeParams": {"dim": 2}}
                    ],
                    "functions": [
                        {"name": "bm25", "type": "BM25", "inputFieldNames": ["text"], "outputFieldNames": ["sparse"], "params": {}}
                    ]
                },
                "indexParams": [
                    {"fieldName": "sparse", "metricType": "BM25", "indexType": "AUTOINDEX", "params": {"bm25_k1": 1.2, "bm25_b": 0.75}},
                    {"fieldName": "dense", "metricType": "L2", "indexType": "HNSW", "params": {"M": 16, "efConstruction": 100}}
                ]
            }
            """);
        await server.GetAsync("entities/insert", """
            {
                "collectionName": "hybrid",
                "data": [
                    {"key": "a", "text": "information retrieval is a field of study", "dense": [0, 0]},
                    {"key": "b", "text": "birds retrieve nothing", "dense": [1, 1]},
                    {"key": "c", "text": "the study of birds", "dense": [5, 5]}
                ]
            }
            """);
        var texts = await server.GetAsync("entities/search", """
            {
                "collectionName": "hybrid", "data": ["what is a field of study?"], "annsField": "sparse", "limit": 3,
                "outputFields": ["text"], "searchParams": {"params": {}}, "consistencyLevel": "Strong"
            }
            """);
        Assert.Equal(["a", "c"], texts.EnumerateArray().Select(h => h.GetProperty("key").GetString()));

        const string searches = """
            "search": [
                {"data": [[0.9, 1]], "annsField": "dense", "limit": 2, "params": {"params": {"ef": 20}}},
                {"data": ["birds"], "annsField": "sparse", "limit": 2}
            ], "limit": 3, "outputFields": ["key"], "consistencyLevel": "Strong"
            """;
        foreach (var (route, rerank) in new[]
        {
            ("hybrid_search", """{"strategy": "rrf", "params": {"k": 10}}"""),
            ("advanced_search", """{"strategy": "weighted", "params": {"weights": [0.8, 0.2]}}"""),
        })
        {
            var hits = await server.GetAsync(
                $"entities/{route}", $$"""{"collectionName": "hybrid", "rerank": {{rerank}}, {{searches}}}""");
            Assert.Equal("b", hits[0].GetProperty("key").GetString());
            Assert.Equal(3, hits.GetArrayLength());
        }
    }

    [Fact]
    public async Task Filters_with_templates_groups_ranges_and_several_queries_do_what_they_do_over_gRPC()
    {
        await server.GetAsync("collections/create", """{"collectionName": "shop", "dimension": 2, "metricType": "L2"}""");
        await server.GetAsync("entities/insert", """
            {"collectionName": "shop", "data": [
                {"id": 1, "vector": [1, 0], "city": "北京", "age": 30},
                {"id": 2, "vector": [2, 0], "city": "上海", "age": 20},
                {"id": 3, "vector": [3, 0], "city": "北京", "age": 26}
            ]}
            """);
        Assert.Equal("""[{"id":1,"distance":1},{"id":3,"distance":9}]""", await server.TextAsync("entities/search", """
            {
                "collectionName": "shop", "data": [[0, 0]], "annsField": "vector", "consistencyLevel": "Strong",
                "filter": "age > {age} AND city IN {city}", "exprParams": {"age": 25, "city": ["北京", "上海"]}
            }
            """));
        Assert.Equal("""[{"id":2,"distance":4}]""", await server.TextAsync("entities/search", """
            {
                "collectionName": "shop", "data": [[0, 0]], "consistencyLevel": "Strong",
                "searchParams": {"metricType": "L2", "params": {"radius": 5, "range_filter": 2}}
            }
            """));
        var both = await server.AskAsync("entities/search", """
            {"collectionName": "shop", "data": [[0, 0], [3, 0]], "limit": 2, "offset": 1, "consistencyLevel": "Strong"}
            """);
        Assert.Equal("[2,2]", both.GetProperty("topks").GetRawText());
        Assert.Equal([2, 3, 2, 1], both.GetProperty("data").EnumerateArray().Select(h => h.GetProperty("id").GetInt32()));
    }

    [Fact]
    public async Task A_search_by_ids_takes_the_vectors_of_these_rows()
    {
        await server.GetAsync("collections/create", """
            {"collectionName": "named", "dimension": 2, "metricType": "L2", "idType": "VarChar", "params": {"max_length": 9} }
            """);
        await server.GetAsync("entities/insert", """
            {"collectionName": "named", "data": [{"id": "a", "vector": [1, 0]}, {"id": "b\"", "vector": [3, 0]}]}
            """);
        Assert.Equal("""[{"id":"b\"","distance":0},{"id":"a","distance":0}]""", await server.TextAsync(
            "entities/search", """{"collectionName": "named", "ids": ["b\"", "a"], "limit": 1, "consistencyLevel": "Strong"}"""));
        await server.GetAsync("collections/truncate", """{"collectionName": "named"}""");
        Assert.Equal("""[{"count(*)":0}]""", await server.TextAsync("entities/query", """
            {"collectionName": "named", "outputFields": ["count(*)"], "consistencyLevel": "Strong"}
            """));
    }

    [Fact]
    public async Task An_analyzer_shows_its_tokens_and_the_resource_group_its_collections()
    {
        Assert.Equal("""{"results":[{"tokens":[{"token":"Red"},{"token":"fox"}]},{"tokens":[]}]}""", await server.TextAsync(
            "common/run_analyzer", """{"text": ["Red fox", ""], "analyzerParams": "{\"tokenizer\": \"standard\"}"}"""));
        Assert.Equal(
            """{"results":[{"tokens":[{"token":"fox","startOffset":1,"endOffset":4,"position":0,"positionLength":1}]}]}""",
            await server.TextAsync("common/run_analyzer", """{"text": [" fox"], "withDetail": true}"""));

        await server.GetAsync("collections/create", """{"collectionName": "grouped", "dimension": 2}""");
        Assert.Equal("""["__default_resource_group"]""", await server.TextAsync("resource_groups/list", "{}"));
        var group = (await server.AskAsync("resource_groups/describe", """{"name": "__default_resource_group"}"""))
            .GetProperty("resource_group");
        Assert.Equal(1, group.GetProperty("num_loaded_replica").GetProperty("grouped").GetInt32());
    }

    [Fact]
    public async Task Collections_partitions_aliases_and_databases_are_managed()
    {
        await server.GetAsync("databases/create", """{"dbName": "library", "properties": {"database.max.collections": 5}}""");
        Assert.Contains("library", await server.TextAsync("databases/list", "{}"), StringComparison.Ordinal);
        Assert.Equal("""[{"key":"database.max.collections","value":"5"}]""",
            (await server.GetAsync("databases/describe", """{"dbName": "library"}""")).GetProperty("properties").GetRawText());

        const string books = """ "dbName": "library", "collectionName": "books" """;
        await server.GetAsync("collections/create", $$"""
            { {{books}}, "dimension": 2, "idType": "VarChar", "params": {"max_length": 9} }
            """);
        Assert.Equal("""["books"]""", await server.TextAsync("collections/list", """{"dbName": "library"}"""));
        Assert.Equal("""["books"]""", await server.TextAsync("collections/list", "{}", ("DB-Name", "library")));
        Assert.Equal("""{"has":false}""", await server.TextAsync("collections/has", """{"collectionName": "books"}"""));

        await server.GetAsync("partitions/create", $$"""{ {{books}}, "partitionName": "novels"}""");
        Assert.Equal("""["_default","novels"]""", Sorted(await server.GetAsync("partitions/list", $$"""{ {{books}} }""")));
        Assert.Equal("""{"has":true}""", await server.TextAsync("partitions/has", $$"""{ {{books}}, "partitionName": "novels"}"""));
        await server.GetAsync(
            "entities/insert", $$"""{ {{books}}, "partitionName": "novels", "data": [{"id": "x", "vector": [1, 2]}]}""");
        Assert.Equal("""{"rowCount":1}""", await server.TextAsync("partitions/get_stats", $$"""{ {{books}}, "partitionName": "novels"}"""));
        await server.GetAsync("collections/flush", $$"""{ {{books}} }""");
        Assert.Equal("""{"rowCount":1}""", await server.TextAsync("collections/get_stats", $$"""{ {{books}} }"""));
        var compaction = (await server.GetAsync("collections/compact", $$"""{ {{books}} }""")).GetProperty("compactionID");
        Assert.Equal(compaction.GetRawText(), (await server.GetAsync(
            "collections/get_compaction_state", $$"""{"jobID": {{compaction.GetRawText()}} }""")).GetProperty("compactionID").GetRawText());

        await server.GetAsync("aliases/create", $$"""{ {{books}}, "aliasName": "stock"}""");
        Assert.Equal("""{"dbName":"library","collectionName":"books","aliasName":"stock"}""",
            await server.TextAsync("aliases/describe", """{"dbName": "library", "aliasName": "stock"}"""));
        await server.GetAsync("aliases/drop", """{"dbName": "library", "aliasName": "stock"}""");

        await server.GetAsync("collections/alter_properties", $$"""{ {{books}}, "properties": {"collection.ttl.seconds": 3600} }""");
        await server.GetAsync("collections/drop_properties", $$"""{ {{books}}, "propertyKeys": ["collection.ttl.seconds"]}""");
        await server.GetAsync("collections/fields/add", $$"""
            { {{books}}, "schema": {"fieldName": "year", "dataType": "Int32", "nullable": true} }
            """);
        await server.GetAsync("partitions/release", $$"""{ {{books}}, "partitionNames": ["novels"]}""");
        await server.GetAsync("partitions/load", $$"""{ {{books}}, "partitionNames": ["novels"]}""");
        await server.GetAsync("collections/release", $$"""{ {{books}} }""");
        Assert.Equal("""{"loadState":"LoadStateNotLoad"}""", await server.TextAsync("collections/get_load_state", $$"""{ {{books}} }"""));
        await server.GetAsync("indexes/drop", $$"""{ {{books}}, "indexName": "vector"}""");
        Assert.Equal("[]", await server.TextAsync("indexes/list", $$"""{ {{books}} }"""));
        await server.GetAsync("collections/rename", $$"""{ {{books}}, "newCollectionName": "texts"}""");
        await server.GetAsync("collections/drop", """{"dbName": "library", "collectionName": "texts"}""");
        await server.GetAsync("databases/drop", """{"dbName": "library"}""");
    }

    private static string Sorted(JsonElement names) =>
        JsonSerializer.Serialize(names.EnumerateArray().Select(n => n.GetString()).Order(StringComparer.Ordinal));
}
