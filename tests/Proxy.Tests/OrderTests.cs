using MiniMilvus.Contracts;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Proxy.Reading;
using static MiniMilvus.Proxy.Tests.Wire;
using IQueryNode = MiniMilvus.Core.Query.IQueryNode;

namespace MiniMilvus.Proxy.Tests;

/// <summary>Queries and searches whose rows come in an order of one's own.</summary>
public sealed class OrderTests
{
    /// <summary>Rows 1 … 6 with a number and a text; 3 and 5 have no number.</summary>
    private static async Task<Harness> RowsAsync()
    {
        var world = new Harness();
        await world.LoadedAsync(Create("c", fields: [Int64Key(), Vector(), Scalar("n", DataType.Int32, nullable: true), VarChar("t")]));
        var numbers = Ints("n", DataType.Int32, 5, 1, 1, 9).WithValid(true, true, false, true, false, true);
        var rows = InsertOf("c", 6, Longs("id", 1, 2, 3, 4, 5, 6), Vectors("vector", 2, 0, 1, 0, 2, 0, 3, 0, 4, 0, 5, 0, 6), numbers,
            Texts("t", "a", "b", "c", "～", "😀", "f"));
        Ok((await world.Service.Insert(rows, world.Call())).Status);
        return world;
    }

    [Theory]
    [InlineData("n", "", "", "2 4 1 6 3 5")]
    [InlineData("n:desc,t:desc", "", "", "5 3 6 1 4 2")]
    [InlineData("n:desc:nulls_last,id:desc", "", "", "6 1 4 2 5 3")]
    [InlineData("t:desc", "2", "1", "4 6")]
    [InlineData("n:asc", "9", "4", "3 5")]
    public async Task A_query_is_ordered_before_its_window_is_taken(string order, string limit, string offset, string expected)
    {
        await using var world = await RowsAsync();
        var request = QueryOf("c", "id > 0", "vector");
        request.QueryParams.Add([Pair("order_by_fields", order), Pair("limit", limit), Pair("offset", offset)]);
        var result = await world.Service.Query(request, world.Call());
        Ok(result.Status);
        Assert.Equal(["id", "vector"], result.FieldsData.Select(f => f.FieldName).Order());
        var ids = result.FieldsData.Single(f => f.FieldName == "id").Scalars.LongData.Data;
        Assert.Equal(expected, string.Join(' ', ids));
        Assert.Equal(ids.Select(id => (float)id),
            result.FieldsData.Single(f => f.FieldName == "vector").Vectors.FloatVector.Data.Where((_, i) => i % 2 == 1));
    }

    [Theory, InlineData(false, 1), InlineData(true, 3)]
    public async Task Window_is_the_same_on_several_nodes(bool isSplit, int reads)
    {
        var options = new ProxyOptions { UnlimitedRowsMax = 5 };
        await using var world = new Harness(options, isSplit ? harness => new NodePerShard(harness.Node) : null);
        await world.LoadedAsync(Create("c", shards: 3, fields: [Int64Key(), Vector(), Scalar("n", DataType.Int32)]));
        int[] ids = [.. Enumerable.Range(0, 40)];
        var rows = InsertOf("c", 40, Longs("id", [.. ids.Select(id => (long)id)]), Vectors("vector", 2, new float[80]),
            Ints("n", DataType.Int32, [.. ids.Select(id => id % 7)]));
        Ok((await world.Service.Insert(rows, world.Call())).Status);

        world.Node.Retrieves.Clear();
        var request = QueryOf("c", "");
        request.QueryParams.Add([Pair("order_by_fields", "n:desc"), Pair("limit", "4"), Pair("offset", "3")]);
        var result = await world.Service.Query(request, world.Call());
        Ok(result.Status);
        Assert.Equal([27, 34, 5, 12], result.FieldsData.Single(f => f.FieldName == "id").Scalars.LongData.Data);
        Assert.Equal(reads, world.Node.Retrieves.Count);
    }

    [Theory, InlineData("p"), InlineData("_default")]
    public async Task A_row_that_does_not_pass_the_filter_takes_nobodys_place(string partition)
    {
        await using var world = await RowsAsync();
        Ok(await world.Service.CreatePartition(new CreatePartitionRequest { CollectionName = "c", PartitionName = "p" }, world.Call()));
        var rows = InsertOf("c", 1, Longs("id", 1), Vectors("vector", 2, 0, 7), Ints("n", DataType.Int32, 0), Texts("t", "newer"));
        rows.PartitionName = partition;
        rows.Base = RestoredRows.Mark();
        Ok((await world.Service.Insert(rows, world.Call())).Status);
        var request = QueryOf("c", "n == 5", "t");
        request.QueryParams.Add([Pair("order_by_fields", "n"), Pair("limit", "3")]);
        var result = await world.Service.Query(request, world.Call());
        Ok(result.Status);
        Assert.Equal(["a"], result.FieldsData.Single(f => f.FieldName == "t").Scalars.StringData.Data);
    }

    [Fact]
    public async Task A_search_returns_its_best_hits_in_the_order()
    {
        await using var world = await RowsAsync();
        var request = SearchOf("c", [0, 0], 4, ("order_by_fields", "n:desc"));
        request.OutputFields.Add("t");
        var results = (await world.Service.Search(request, world.Call())).Results;
        Assert.Equal([3L, 1, 2, 4], results.Ids.IntId.Data);
        Assert.Equal([9f, 1, 4, 16], results.Scores);
        Assert.Equal(["c", "a", "b", "～"], results.FieldsData.Single().Scalars.StringData.Data);
    }

    [Theory]
    [InlineData("nope", 1700)]
    [InlineData("vector", 1100)]
    [InlineData("n:up", 1100)]
    [InlineData("n:asc:first", 1100)]
    public async Task What_is_no_order_is_refused(string order, int code)
    {
        await using var world = await RowsAsync();
        var result = await world.Service.Search(SearchOf("c", [0, 0], 4, ("order_by_fields", order)), world.Call());
        Refused(result.Status, code, code == 1700 ? ErrorCode.UnexpectedError : ErrorCode.IllegalArgument, "order_by_fields");
    }

    private sealed class NodePerShard(IQueryNode node) : IQueryRouter
    {
        public IReadOnlyList<QueryTarget> For(CollectionRecord collection, IReadOnlySet<IQueryNode> without) =>
            [.. collection.Channels.Select(channel => new QueryTarget(node, [channel]))];

        public ValueTask<bool> MayChangeAsync(CancellationToken ct) => new(false);
    }
}
