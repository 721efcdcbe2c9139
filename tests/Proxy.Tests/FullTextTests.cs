using Google.Protobuf;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using static MiniMilvus.Proxy.Tests.Wire;

namespace MiniMilvus.Proxy.Tests;

public sealed class FullTextTests
{
    [Fact]
    public async Task A_function_makes_vectors_of_texts_and_of_queries_alike()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create(), "BM25", "sparse");
        var described = await world.Service.DescribeCollection(new DescribeCollectionRequest { CollectionName = "c" }, world.Call());
        Assert.Equal(("bm25", "text", "sparse"), described.Schema.Functions.Select(
            f => (f.Name, f.InputFieldNames.Single(), f.OutputFieldNames.Single())).Single());
        Assert.True(described.Schema.Fields.Single(f => f.Name == "sparse").IsFunctionOutput);

        Ok((await world.Service.Insert(InsertOf("c", 1, Longs("id", 1), Texts("text", "To be, or not to be")), world.Call())).Status);
        var vectors = Assert.IsType<InsertBody>(Assert.Single(world.Log.Bodies)).Rows.Columns.OfType<SparseVectorColumn>().Single();
        Assert.Equal(4, SparseVector.CountOf(vectors.Values.Span[0].Span));

        await world.Service.Search(Search("not TO be to be or"), world.Call());
        var sent = Assert.Single(world.Node.Searches);
        Assert.Equal(Core.Schema.MetricType.BM25, sent.Metric);
        Assert.True(sent.ByteQueries.Single().Span.SequenceEqual(vectors.Values.Span[0].Span));
    }

    [Theory]
    [InlineData(1, "search")]
    [InlineData(2, "count, search with 7 documents, 50 tokens and 3 matches")]
    public async Task Statistics_are_summed_only_if_the_shards_are_on_several_nodes(int lastNode, string requests)
    {
        await using var nodes = await StartClusterAsync(lastNode);
        nodes[1].Statistics = new(3, 20, [1]) { Weights = default };
        nodes[2].Statistics = new(4, 30, [2]) { Weights = default };

        await SearchClusterAsync(nodes);

        Assert.Equal(requests, string.Join(", ", nodes[1].Searches.Select(s => s.CountsTerms ? "count"
            : s.Statistics is var (documents, length, terms) ? $"search with {documents} documents, {length} tokens and {terms[0]} matches"
            : "search")));
    }

    /// <summary>Q20.</summary>
    [Fact]
    public async Task Iterator_outlasts_its_snapshot_with_the_statistics_in_its_token()
    {
        await using var nodes = await StartClusterAsync(lastNode: 1);
        var (node, page) = (nodes[1], Search("be"));
        node.Statistics = new(3, 20, [1]) { Weights = new(2, 0.5) };
        var token = (await SearchClusterAsync(nodes, Pair("search_iter_v2", "true"))).SearchIteratorV2Results.Token;
        (node.Statistics, page.CollectionName) = (new(9, 90, [9]) { Weights = default }, "texts");
        node.BeforeAnswer = _ =>
            node.Searches[^1].Point.IsExact ? throw MiniMilvusException.Unavailable(ErrorReason.RowsPurged, "purged") : Task.CompletedTask;
        page.SearchParams.Add([Pair("search_iter_v2", "true"), Pair("search_iter_id", token)]);

        Ok((await nodes.World.Service.Search(page, nodes.World.Call())).Status);
        var sent = node.Searches[^1].Statistics!;
        Assert.Equal((3L, 20.0, 1L, 2.0), (sent.Documents, sent.Length, sent.DocumentFrequencies.Single(), sent.Weights.K1));
    }

    [Fact]
    public async Task A_key_may_be_the_text()
    {
        await using var world = new Harness();
        var create = Create();
        var schema = CollectionSchema.Parser.ParseFrom(create.Schema);
        schema.Fields.RemoveAt(0);
        schema.Fields[0].IsPrimaryKey = true;
        create.Schema = schema.ToByteString();
        await world.LoadedAsync(create, "BM25", "sparse");
        Ok((await world.Service.Insert(InsertOf("c", 1, Texts("text", "a red fox")), world.Call())).Status);
        var update = new UpsertRequest { CollectionName = "c", NumRows = 1, PartialUpdate = true };
        update.FieldsData.Add(Texts("text", "a red fox"));
        Ok((await world.Service.Upsert(update, world.Call())).Status);
        var inserts = world.Log.Bodies.OfType<InsertBody>().ToList();
        Assert.Equal(2, inserts.Count);
        Assert.All(inserts, insert => Assert.Equal(
            3, SparseVector.CountOf(insert.Rows.Columns.OfType<SparseVectorColumn>().Single().Values.Span[0].Span)));
    }

    [Fact]
    public async Task What_a_function_makes_is_neither_given_nor_returned()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create(), "BM25", "sparse");
        var row = InsertOf("c", 1, Longs("id", 1), Texts("text", "a"));
        Ok((await world.Service.Insert(row, world.Call())).Status);
        var all = await world.Service.Query(QueryOf("c", "id > 0", "*"), world.Call());
        Assert.Equal(["id", "text"], all.FieldsData.Select(f => f.FieldName));
        Refused((await world.Service.Query(QueryOf("c", "id > 0", "sparse"), world.Call())).Status, 1100, ErrorCode.UnexpectedError,
            "not allowed to retrieve raw data of field sparse");
        row.FieldsData.Add(new FieldData { FieldName = "sparse", Type = DataType.SparseFloatVector });
        Refused((await world.Service.Insert(row, world.Call())).Status, 1100, ErrorCode.IllegalArgument, "'sparse'", "'bm25'");
    }

    [Fact]
    public async Task A_text_matches_by_any_of_its_tokens()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create(), "BM25", "sparse");
        Ok((await world.Service.Insert(
            InsertOf("c", 3, Longs("id", 1, 2, 3), Texts("text", "Red fox", "red.herring", "Redfox")), world.Call())).Status);
        Assert.Equal([1, 2], await FindAsync("text_match(text, 'RED')"));
        Assert.Equal([1, 3], await FindAsync("TEXT_MATCH(text, 'fox redfox')"));
        Assert.Equal([3], await FindAsync("not text_match(text, 'red')"));
        Assert.Equal([1], await FindAsync("text_match(text, 'a red fox', minimum_should_match=2)"));
        Assert.Equal([2], await FindAsync("phrase_match(text, 'red herring')"));
        Assert.Equal([2], await FindAsync("phrase_match(text, 'herring red', 2)"));
        Refused((await world.Service.Query(QueryOf("c", "text_match(id, 'a')", "id"), world.Call())).Status, 1100,
            ErrorCode.IllegalArgument, "enable_match");

        async Task<IEnumerable<long>> FindAsync(string filter)
        {
            var found = await world.Service.Query(QueryOf("c", filter, "id"), world.Call());
            Ok(found.Status);
            return found.FieldsData.Single().Scalars.LongData.Data;
        }
    }

    [Fact]
    public async Task A_function_that_does_not_fit_its_fields_is_refused()
    {
        await using var world = new Harness();
        await RefusedAsync(s => s.Fields.Single(f => f.Name == "text").TypeParams.Clear(), "enable_analyzer");
        await RefusedAsync(s => s.Functions[0].InputFieldNames[0] = "id", "VARCHAR");
        await RefusedAsync(s => s.Functions[0].InputFieldNames.Add("id"), "one input");
        await RefusedAsync(s => s.Fields.Single(f => f.Name == "text").AutoID = true, "found an auto-id field");
        await RefusedAsync(s => s.Functions[0].OutputFieldNames[0] = "other", "output field not found: other");
        await RefusedAsync(s => s.Functions[0].OutputFieldNames.Clear(), "'bm25'", "one output");

        async Task RefusedAsync(Action<CollectionSchema> change, params string[] words)
        {
            var create = Create();
            var schema = CollectionSchema.Parser.ParseFrom(create.Schema);
            change(schema);
            create.Schema = schema.ToByteString();
            Refused(await world.Service.CreateCollection(create, world.Call()), 1100, ErrorCode.IllegalArgument, words);
        }
    }

    private static async Task<ReplicaTests.Nodes> StartClusterAsync(int lastNode)
    {
        var nodes = await ReplicaTests.Nodes.StartAsync(2);
        var world = nodes.World;
        await world.LoadedAsync(Create("texts", shards: 2), "BM25", "sparse");
        Ok((await world.Service.Insert(InsertOf("texts", 1, Longs("id", 1), Texts("text", "to be")), world.Call())).Status);
        var channels = world.Catalog.Current.FindCollection("default", "texts")!.Channels;
        await nodes.AssignAsync(channels[0], (1, Core.Catalog.ReplicaState.Ready));
        await nodes.AssignAsync(channels[1], (lastNode, Core.Catalog.ReplicaState.Ready));
        return nodes;
    }

    private static async Task<SearchResultData> SearchClusterAsync(
        ReplicaTests.Nodes nodes, params Contracts.Wire.Common.KeyValuePair[] parameters)
    {
        var search = Search("be");
        search.CollectionName = "texts";
        search.SearchParams.Add(parameters);
        var found = await nodes.World.Service.Search(search, nodes.World.Call());
        Ok(found.Status);
        return found.Results;
    }

    private static SearchRequest Search(string text)
    {
        var request = SearchOf("c", [], 3, ("anns_field", "sparse"));
        var value = new PlaceholderValue { Tag = "$0", Type = PlaceholderType.VarChar, Values = { ByteString.CopyFromUtf8(text) } };
        request.PlaceholderGroup = new PlaceholderGroup { Placeholders = { value } }.ToByteString();
        return request;
    }

    private static CreateCollectionRequest Create(string name = "c", int shards = 1)
    {
        var text = VarChar("text", 100);
        text.TypeParams.Add([Pair("enable_analyzer", "true"), Pair("enable_match", "true")]);
        var sparse = new FieldSchema { Name = "sparse", DataType = DataType.SparseFloatVector };
        var request = Wire.Create(name, shards: shards, fields: [Int64Key(), text, sparse]);
        var schema = CollectionSchema.Parser.ParseFrom(request.Schema);
        schema.Functions.Add(new FunctionSchema
        {
            Name = "bm25", Type = FunctionType.Bm25, InputFieldNames = { "text" }, OutputFieldNames = { "sparse" },
        });
        request.Schema = schema.ToByteString();
        return request;
    }
}
