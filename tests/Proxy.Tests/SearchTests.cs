using System.Collections.Immutable;
using Google.Protobuf;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Reading;
using MiniMilvus.Proxy.Search;
using static MiniMilvus.Proxy.Tests.Wire;
using FieldId = MiniMilvus.Core.FieldId;
using SearchRequest = MiniMilvus.Contracts.Wire.Milvus.SearchRequest;

namespace MiniMilvus.Proxy.Tests;

public sealed class SearchTests
{
    [Fact]
    public async Task Search_returns_ids_scores_and_the_requested_columns()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c"));
        await world.Service.Insert(Rows("c", 1, 10), world.Call());
        var request = SearchOf("c", [3, 1], 2);
        request.OutputFields.Add("id");
        var result = await world.Service.Search(request, world.Call());
        Ok(result.Status);
        Assert.Equal([3L], result.Results.Ids.IntId.Data.Take(1));
        Assert.Equal([0f, 1f], result.Results.Scores);
        Assert.Equal([2L], result.Results.Topks);
        Assert.Equal((1L, 2L), (result.Results.NumQueries, result.Results.TopK));
        Assert.Equal("id", result.Results.PrimaryFieldName);
        Assert.Equal(["id"], result.Results.FieldsData.Select(f => f.FieldName));
        Assert.Equal(result.Results.Ids.IntId.Data, result.Results.FieldsData[0].Scalars.LongData.Data);
        Assert.Equal("c", result.CollectionName);
        Assert.True(result.SessionTs > 0);
        Assert.Null(result.Results.SearchIteratorV2Results);
    }

    [Fact]
    public async Task Output_fields_default_to_none_and_a_star_selects_all()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c", dynamic: true));
        await world.Service.Insert(Rows("c", 1, 3), world.Call());
        Assert.Empty((await world.Service.Search(SearchOf("c", [3, 1], 2), world.Call())).Results.FieldsData);
        var request = SearchOf("c", [3, 1], 2);
        request.OutputFields.Add("*");
        var results = (await world.Service.Search(request, world.Call())).Results;
        Assert.Equal(["id", "vector", "$meta"], results.FieldsData.Select(f => f.FieldName));
        Assert.Equal(["id", "vector", "$meta"], results.OutputFields);
        Assert.True(results.FieldsData[2].IsDynamic);
        Assert.Equal(4, results.FieldsData[1].Vectors.FloatVector.Data.Count);
        Assert.Equal(2, results.FieldsData[1].Vectors.Dim);
    }

    [Fact]
    public async Task Dynamic_key_returns_only_that_key_of_the_dynamic_column()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c", dynamic: true));
        var insert = Rows("c", 1, 1);
        insert.FieldsData.Add(Json("$meta", true, """{"color":"red","size":4,"shape":"round"}"""));
        Ok((await world.Service.Insert(insert, world.Call())).Status);
        var request = SearchOf("c", [3, 1], 2);
        request.OutputFields.Add(["color", "$meta[\"size\"]"]);
        var results = (await world.Service.Search(request, world.Call())).Results;
        var meta = Assert.Single(results.FieldsData);
        Assert.Equal(("$meta", true), (meta.FieldName, meta.IsDynamic));
        Assert.Equal("""{"color":"red","size":4}""", meta.Scalars.JsonData.Data[0].ToStringUtf8());
        Assert.Equal(["color", "size"], results.OutputFields);
    }

    [Fact]
    public async Task Unknown_output_field_without_a_dynamic_field_is_an_error()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c"));
        var request = SearchOf("c", [3, 1], 2);
        request.OutputFields.Add("color");
        Refused((await world.Service.Search(request, world.Call())).Status, 1700, ErrorCode.UnexpectedError, "field color not exist");
    }

    [Fact]
    public async Task Empty_result_has_typed_columns_and_no_ids()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c", fields: [VarCharKey(), Vector(), Scalar("n", Contracts.Wire.Schema.DataType.Int32)]));
        var request = SearchOf("c", [3, 1], 2);
        request.OutputFields.Add("*");
        var result = await world.Service.Search(request, world.Call());
        Assert.Equal([0L], result.Results.Topks);
        Assert.Null(result.Results.Ids);
        Assert.Equal(ScalarField.DataOneofCase.StringData, result.Results.FieldsData[0].Scalars.DataCase);
        Assert.Equal(VectorField.DataOneofCase.FloatVector, result.Results.FieldsData[1].Vectors.DataCase);
        Assert.Equal(ScalarField.DataOneofCase.IntData, result.Results.FieldsData[2].Scalars.DataCase);
        Assert.Equal(2, result.Results.FieldsData[1].Vectors.Dim);
    }

    [Fact]
    public async Task Search_parameters_reach_the_query_node()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c"), metric: "COSINE");
        await world.Service.Insert(Rows("c", 1, 10), world.Call());
        var request = SearchOf("c", [3, 1], 5, ("params", """{"ef": "99", "radius": 0.2, "range_filter": 0.9}"""), ("offset", "3"),
            ("ignore_growing", "True"), ("metric_type", ""), ("round_decimal", "2"));
        request.Dsl = "id in {keys}";
        request.ExprTemplateValues["keys"] =
            new TemplateValue { ArrayVal = new TemplateArrayValue { LongData = new LongArray { Data = { 1, 2, 3, 4, 5 } } } };
        var result = await world.Service.Search(request, world.Call());
        Ok(result.Status);
        var sent = world.Node.Searches[0];
        Assert.Equal(
            (5, 99, 0.2f, 0.9f, true),
            (sent.TopK, sent.Options.Ef, sent.Options.Radius, sent.Options.RangeFilter, sent.Options.IgnoreGrowing));
        Assert.Contains("[1, 2, 3, 4, 5]", sent.Where.Expression!.ToText(), StringComparison.Ordinal);
        Assert.Equal([2L], result.Results.Topks);
        Assert.All(result.Results.Scores, s => Assert.Equal(MathF.Round(s, 2), s));
    }

    [Fact]
    public async Task A_list_of_several_types_comes_as_JSON_and_keeps_its_integers()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c", dynamic: true));
        var request = SearchOf("c", [3, 1], 5);
        request.Dsl = "other in {list}";
        var list = new JSONArray { Data = { ByteString.CopyFromUtf8("1234567890123456789"), ByteString.CopyFromUtf8("\"x\"") } };
        request.ExprTemplateValues["list"] = new TemplateValue { ArrayVal = new TemplateArrayValue { JsonData = list } };
        Ok((await world.Service.Search(request, world.Call())).Status);
        var sent = Assert.Single(world.Node.Searches).Where.Expression!;
        Assert.Contains("[1234567890123456789, 'x']", sent.ToText(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("HNSW", 9, 10), InlineData("HNSW_SQ", 1, 10), InlineData("HNSW", 11, 11), InlineData("AUTOINDEX", 9, 10)]
    public async Task Ef_is_raised_to_the_number_of_results(string type, int ef, int expected)
    {
        await using var world = new Harness();
        Ok(await world.Service.CreateCollection(Create("c"), world.Call()));
        Ok(await world.Service.CreateIndex(
            new CreateIndexRequest
            {
                CollectionName = "c", FieldName = "vector", ExtraParams = { Pair("metric_type", "L2"), Pair("index_type", type) }
            }, world.Call()));
        Ok(await world.Service.LoadCollection(new LoadCollectionRequest { CollectionName = "c" }, world.Call()));
        var result = await world.Service.Search(
            SearchOf("c", [3, 1], 10, ("params", $$"""{"ef": {{ef}}, "refine_k": 2.5, "nprobe": 8}""")), world.Call());
        Ok(result.Status);
        var sent = world.Node.Searches.Single();
        Assert.Equal((expected, 8), (sent.Options.Ef, sent.Options.Probes));
    }

    [Fact]
    public async Task Several_query_vectors_are_answered_in_order()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c", shards: 2));
        await world.Service.Insert(Rows("c", 1, 10), world.Call());
        var request = SearchOf("c", [3, 1], 2);
        request.PlaceholderGroup = Placeholder(vectors: [[3, 1], [9, 1]]);
        var result = await world.Service.Search(request, world.Call());
        Assert.Equal([2L, 2L], result.Results.Topks);
        Assert.Equal(3L, result.Results.Ids.IntId.Data[0]);
        Assert.Equal(9L, result.Results.Ids.IntId.Data[2]);
    }

    [Fact]
    public async Task Search_of_an_unloaded_collection_is_refused_with_code_101()
    {
        await using var world = new Harness();
        await world.Service.CreateCollection(Create("c"), world.Call());
        Refused((await world.Service.Search(SearchOf("c", [3, 1], 2), world.Call())).Status, 101, ErrorCode.UnexpectedError, "not loaded");
        Refused((await world.Service.Query(QueryOf("c", "id in [1]"), world.Call())).Status, 101, ErrorCode.UnexpectedError, "not loaded");
    }

    [Fact]
    public async Task Vector_field_must_be_named_if_there_are_several()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c", fields: [Int64Key(), Vector("a"), Vector("b")]), "L2", "a", "b");
        Refused((await world.Service.Search(SearchOf("c", [3, 1], 2), world.Call())).Status, 1100, ErrorCode.IllegalArgument, "anns_field",
            "a, b");
        Ok((await world.Service.Search(SearchOf("c", [3, 1], 2, ("anns_field", "b")), world.Call())).Status);
    }

    [Fact]
    public async Task Search_is_retriable_if_no_node_serves_a_shard()
    {
        await using var world = new Harness(router: w => new HalfRouter(w.Node));
        await world.LoadedAsync(Create("c", shards: 2));
        var result = await world.Service.Search(SearchOf("c", [3, 1], 2), world.Call());
        Refused(result.Status, 1, ErrorCode.NotReadyServe, "shards");
        Assert.True(result.Status.Retriable);
    }

    [Fact]
    public async Task Results_of_two_nodes_are_merged_best_first_with_offset()
    {
        await using var world = new Harness(router: w => new SplitRouter(w.Node));
        await world.LoadedAsync(Create("c", shards: 2));
        await world.Service.Insert(Rows("c", 0, 100), world.Call());
        var request = SearchOf("c", [50, 1], 4, ("offset", "1"));
        request.OutputFields.Add("*");
        var result = await world.Service.Search(request, world.Call());
        Ok(result.Status);
        Assert.Equal([4, 4, 16, 16], world.Node.Searches.Select(s => s.TopK));
        Assert.Equal([1f, 1f, 4f, 4f], result.Results.Scores);
        Assert.Equal([49L, 51L, 48L, 52L], result.Results.Ids.IntId.Data);
        Assert.Equal(result.Results.Ids.IntId.Data, result.Results.FieldsData[0].Scalars.LongData.Data);
        Assert.Equal(49f, result.Results.FieldsData[1].Vectors.FloatVector.Data[0]);
    }

    [Fact]
    public void Key_found_by_two_nodes_is_returned_once_and_ties_break_by_key()
    {
        var a = Result([1, 3], [0.9f, 0.5f]);
        var b = Result([3, 2], [0.9f, 0.9f]);
        var merged = ResultReducer.Reduce([a, b], 1, MetricType.IP, 10);
        Assert.Equal([1L, 3L, 2L], ((ScalarColumn<long>)merged.Keys).Values.ToArray());
        var swapped = ResultReducer.Reduce([b, a], 1, MetricType.IP, 10);
        Assert.Equal([1L, 3L, 2L], ((ScalarColumn<long>)swapped.Keys).Values.ToArray());
    }

    [Fact]
    public void Result_with_inconsistent_counts_is_an_internal_error()
    {
        var broken = Result([1, 3], [0.9f, 0.5f]) with { Counts = [1] };
        Assert.Equal(
            ErrorKind.Internal, Assert.Throws<MiniMilvusException>(() => ResultReducer.Reduce([broken], 1, MetricType.IP, 10)).Kind);
    }

    [Fact]
    public async Task Hybrid_search_ranks_by_reciprocal_rank()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c", fields: [Int64Key(), Vector("a"), Vector("b")]), "L2", "a", "b");
        await world.Service.Insert(
            InsertOf("c", 3, Longs("id", 1, 2, 3), Vectors("a", 2, 0, 0, 1, 0, 5, 0), Vectors("b", 2, 9, 0, 1, 0, 0, 0)), world.Call());
        var request = new HybridSearchRequest { CollectionName = "c", OutputFields = { "id" } };
        request.Requests.Add(SearchOf("c", [0, 0], 3, ("anns_field", "a")));
        request.Requests.Add(SearchOf("c", [0, 0], 3, ("anns_field", "b")));
        request.RankParams.Add([Pair("strategy", "rrf"), Pair("params", """{"k":60}"""), Pair("limit", "2")]);
        var result = await world.Service.HybridSearch(request, world.Call());
        Ok(result.Status);
        // Ranks: 1 → 1 and 3, 2 → 2 and 2, 3 → 3 and 1; 1 and 3 tie above 2 and the smaller key leads.
        Assert.Equal([1L, 3L], result.Results.Ids.IntId.Data);
        Assert.Equal((1f / 61) + (1f / 63), result.Results.Scores[0], 6);
        Assert.Equal([1L, 3L], result.Results.FieldsData[0].Scalars.LongData.Data);
        Assert.Equal([(world.Node.Searches[0].Point.Timestamp, false), (new Timestamp(result.SessionTs), true)],
            world.Node.Searches.Select(s => (s.Point.Timestamp, s.Point.IsExact)));
    }

    [Fact]
    public async Task Hybrid_search_weighs_normalised_scores()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c", fields: [Int64Key(), Vector("a"), Vector("b")]), "COSINE", "a", "b");
        await world.Service.Insert(
            InsertOf("c", 2, Longs("id", 1, 2), Vectors("a", 2, 1, 0, 0, 1), Vectors("b", 2, 0, 1, 1, 0)), world.Call());
        var request = new HybridSearchRequest { CollectionName = "c" };
        request.Requests.Add(SearchOf("c", [1, 0], 2, ("anns_field", "a")));
        request.Requests.Add(SearchOf("c", [1, 0], 2, ("anns_field", "b")));
        request.RankParams.Add(
            [Pair("strategy", "weighted"), Pair("params", """{"weights":[0.2, 0.8], "norm_score":true}"""), Pair("limit", "2")]);
        var result = await world.Service.HybridSearch(request, world.Call());
        Assert.Equal([2L, 1L], result.Results.Ids.IntId.Data);
        Assert.Equal(0.9f, result.Results.Scores[0], 5);
        request.RankParams[1].Value = """{"weights":[0.2]}""";
        Refused((await world.Service.HybridSearch(request, world.Call())).Status, 1100, ErrorCode.IllegalArgument, "2 weights");
    }

    [Theory]
    [InlineData("gauss", 0.0625, 0.5)] // At half the scale the square root of the square root.
    [InlineData("exp", 0.25, 0.5)]
    [InlineData("linear", 0.5, 0.75)]
    public async Task Hits_decay_with_the_distance_of_a_number(string curve, double decay, double atHalfTheScale)
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c", fields: [Int64Key(), Vector(), Scalar("time", Contracts.Wire.Schema.DataType.Int64)]), "IP");
        await world.Service.Insert(InsertOf("c", 3, Longs("id", 1, 2, 3), Vectors("vector", 2, 4, 0, 3, 0, 1, 0),
            Longs("time", 1_700_000_000, 1_700_000_105, 1_700_000_110)), world.Call());
        var function = new FunctionSchema { Name = "recent", Type = FunctionType.Rerank, InputFieldNames = { "time" } };
        function.Params.Add([Pair("reranker", "decay"), Pair("function", curve), Pair("origin", "1700000110"), Pair("offset", "10"),
            Pair("scale", "100"), Pair("decay", decay.ToString(System.Globalization.CultureInfo.InvariantCulture))]);
        var request = SearchOf("c", [1, 0], 2);
        request.FunctionScore = new FunctionScore { Functions = { function } };
        var result = (await world.Service.Search(request, world.Call())).Results;
        Assert.Equal([2L, 1L], result.Ids.IntId.Data); // The third is no hit of two.
        Assert.Equal([3f, (float)(4 * decay)], result.Scores);

        function.Params[2].Value = "1700000060"; // The first is 60 away.
        request.SearchParams[0].Value = "1";
        result = (await world.Service.Search(request, world.Call())).Results;
        Assert.Equal([(float)(4 * atHalfTheScale)], result.Scores);
        function.Params.Add(Pair("norm_score", "true"));
        result = (await world.Service.Search(request, world.Call())).Results;
        Assert.Equal([(float)((0.5 + (Math.Atan(4) / Math.PI)) * atHalfTheScale)], result.Scores);
        request.SearchParams.Add(Pair("offset", "1"));
        Assert.Single((await world.Service.Search(request, world.Call())).Results.Scores);
        function.Params[4].Value = "0";
        Refused((await world.Service.Search(request, world.Call())).Status, 1100, ErrorCode.IllegalArgument, "scale");
    }

    [Fact]
    public async Task Reranker_may_come_as_a_function()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c", fields: [Int64Key(), Vector("a"), Vector("b")]), "COSINE", "a", "b");
        await world.Service.Insert(
            InsertOf("c", 2, Longs("id", 1, 2), Vectors("a", 2, 1, 0, 0, 1), Vectors("b", 2, 0, 1, 1, 0)), world.Call());
        var function = new FunctionSchema { Name = "weigh", Type = FunctionType.Rerank };
        function.Params.Add([Pair("reranker", "weighted"), Pair("weights", "[0.2, 0.8]"), Pair("norm_score", "true")]);
        var request = new HybridSearchRequest { CollectionName = "c", FunctionScore = new FunctionScore { Functions = { function } } };
        request.Requests.Add(SearchOf("c", [1, 0], 2, ("anns_field", "a")));
        request.Requests.Add(SearchOf("c", [1, 0], 2, ("anns_field", "b")));
        request.RankParams.Add(Pair("limit", "2"));
        var result = await world.Service.HybridSearch(request, world.Call());
        Ok(result.Status);
        Assert.Equal([2L, 1L], result.Results.Ids.IntId.Data);
        Assert.Equal(0.9f, result.Results.Scores[0], 5);
        function.Params[0].Value = "model";
        Refused((await world.Service.HybridSearch(request, world.Call())).Status, 3000, ErrorCode.UnexpectedError, "'model'");
    }

    [Fact]
    public async Task Hybrid_search_by_plain_distances_leads_with_the_nearest()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c", fields: [Int64Key(), Vector("a"), Vector("b")]), "L2", "a", "b");
        await world.Service.Insert(
            InsertOf("c", 3, Longs("id", 1, 2, 3), Vectors("a", 2, 0, 0, 1, 0, 5, 0), Vectors("b", 2, 9, 0, 1, 0, 0, 0)), world.Call());
        var request = new HybridSearchRequest { CollectionName = "c" };
        request.Requests.Add(SearchOf("c", [0, 0], 3, ("anns_field", "a")));
        request.Requests.Add(SearchOf("c", [0, 0], 3, ("anns_field", "b")));
        request.RankParams.Add([Pair("strategy", "weighted"), Pair("params", """{"weights":[0.5, 0.5]}"""), Pair("limit", "2")]);
        var result = await world.Service.HybridSearch(request, world.Call());
        Ok(result.Status);
        Assert.Equal([2L, 3L], result.Results.Ids.IntId.Data); // (1 + 1) / 2, (25 + 0) / 2, (0 + 81) / 2
        Assert.Equal([1f, 12.5f], result.Results.Scores);
    }

    private static SearchResult Result(long[] keys, float[] scores) =>
        new([keys.Length], new ScalarColumn<long>(new FieldId(100), Core.Schema.DataType.Int64, keys), [.. scores], [], new Timestamp(9),
            default);

    private sealed class SplitRouter(IQueryNode node) : IQueryRouter
    {
        public IReadOnlyList<QueryTarget> For(Core.Catalog.CollectionRecord collection, IReadOnlySet<Core.Query.IQueryNode> without) =>
            [.. collection.Channels.Select(c => new QueryTarget(node, [c]))];

        public ValueTask<bool> MayChangeAsync(CancellationToken ct) => ValueTask.FromResult(false);
    }

    private sealed class HalfRouter(IQueryNode node) : IQueryRouter
    {
        public IReadOnlyList<QueryTarget> For(Core.Catalog.CollectionRecord collection, IReadOnlySet<Core.Query.IQueryNode> without) =>
            [new QueryTarget(node, [collection.Channels[0]])];

        public ValueTask<bool> MayChangeAsync(CancellationToken ct) => ValueTask.FromResult(false);
    }
}
