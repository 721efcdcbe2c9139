using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core.Time;
using static MiniMilvus.Proxy.Tests.Wire;

namespace MiniMilvus.Proxy.Tests;

public sealed class SearchByIdsTests
{
    [Fact]
    public async Task Search_by_ids_searches_with_the_vectors_of_these_rows_in_their_order()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c"));
        await world.Service.Insert(Rows("c", 1, 10), world.Call());
        var request = ByIds(new IDs { IntId = new LongArray { Data = { 7, 3, 7 } } }, 1);
        request.Nq = 3;
        var result = await world.Service.Search(request, world.Call());
        Ok(result.Status);
        Assert.Equal([7L, 3, 7], result.Results.Ids.IntId.Data);
        Assert.Equal([0f, 0, 0], result.Results.Scores);
        Assert.Equal([1L, 1, 1], result.Results.Topks);
        // What is searched is the state that the vectors are from.
        var sent = Assert.Single(world.Node.Searches);
        Assert.True(sent.Point.IsExact);
        Assert.Equal(Timestamp.Later(world.Node.Retrieves.Single().Point.Timestamp, new Timestamp(7)), sent.Point.Timestamp);
    }

    [Fact]
    public async Task Search_by_ids_names_the_ids_that_no_row_has()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c", fields: [VarCharKey(), Vector()]));
        await world.Service.Insert(InsertOf("c", 2, Texts("id", "a", "b"), Vectors("vector", 2, 1, 0, 2, 0)), world.Call());
        var found = await world.Service.Search(ByIds(new IDs { StrId = new StringArray { Data = { "b" } } }, 1), world.Call());
        Assert.Equal(["b"], found.Results.Ids.StrId.Data);
        var missing = await world.Service.Search(ByIds(new IDs { StrId = new StringArray { Data = { "b", "x" } } }, 1), world.Call());
        Refused(missing.Status, 1100, ErrorCode.IllegalArgument, "1 of 2 ids do not exist", "x");
        var numbers = await world.Service.Search(ByIds(new IDs { IntId = new LongArray { Data = { 1 } } }, 1), world.Call());
        Refused(numbers.Status, 1100, ErrorCode.IllegalArgument, "VarChar", "IntId");
        Refused((await world.Service.Search(ByIds(new IDs(), 1), world.Call())).Status, 1100, ErrorCode.IllegalArgument, "found 0");
    }

    [Fact]
    public async Task A_search_of_a_hybrid_search_may_bring_ids()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c", fields: [Int64Key(), Vector("a"), Vector("b")]), "L2", "a", "b");
        await world.Service.Insert(InsertOf("c", 3, Longs("id", 1, 2, 3), Vectors("a", 2, 1, 0, 2, 0, 3, 0),
            Vectors("b", 2, 9, 0, 5, 0, 1, 0)), world.Call());
        var request = new HybridSearchRequest { CollectionName = "c", RankParams = { Pair("limit", "2") } };
        var (first, second) = (SearchOf("c", [3, 0], 1, ("anns_field", "a")), ByIds(new IDs { IntId = new LongArray { Data = { 2 } } }, 1));
        second.SearchParams.Add(Pair("anns_field", "b"));
        request.Requests.Add([first, second]);
        var result = await world.Service.HybridSearch(request, world.Call());
        Ok(result.Status);
        Assert.Equal([2L, 3], result.Results.Ids.IntId.Data);
        Assert.Single(world.Node.Searches.Select(s => (s.Point.Timestamp, s.Point.IsExact)).Distinct());
    }

    private static SearchRequest ByIds(IDs ids, int topK)
    {
        var request = SearchOf("c", [0, 0], topK);
        request.Ids = ids;
        return request;
    }
}
