using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using static MiniMilvus.Proxy.Tests.Wire;

namespace MiniMilvus.Proxy.Tests;

public sealed class HybridFetchTests
{
    [Theory]
    [InlineData("nothing", 2)]
    [InlineData("compaction", 4)]
    [InlineData("purge", 4)]
    public async Task Fields_are_fetched_after_fusion_or_the_searches_are_repeated(string beforeFetch, int searches)
    {
        await using var world = new Harness();
        var node = world.Node;
        node.BeforeAnswer = _ =>
        {
            var isFetch = node is { Retrieves.Count: 1, Searches.Count: 2 };
            node.FirstSegment += isFetch && beforeFetch == "compaction" ? 100 : 0;
            return isFetch && beforeFetch == "purge"
                ? throw MiniMilvusException.Unavailable(ErrorReason.RowsPurged, "purged")
                : Task.CompletedTask;
        };
        await SearchAsync(world, candidates: 4000);
        Assert.Equal(searches, node.Searches.Count);
        Assert.All(node.Searches.Take(2), s => Assert.Equal<Core.FieldId>([RowAddress.SegmentField, RowAddress.RowField], s.OutputFields));
        var fetch = Assert.Single(node.Retrieves);
        Assert.Equal((2, node.Searches[1].Point.Timestamp, true), (fetch.Addresses.Length, fetch.Point.Timestamp, fetch.Point.IsExact));
    }

    [Fact]
    public async Task Small_searches_return_the_fields_at_once()
    {
        await using var world = new Harness();
        await SearchAsync(world, candidates: 10);
        Assert.Equal((2, 0), (world.Node.Searches.Count, world.Node.Retrieves.Count));
    }

    private static async Task SearchAsync(Harness world, int candidates)
    {
        await world.LoadedAsync(Create("c", fields: [Int64Key(), Vector("a")]), "L2", "a");
        await world.Service.Insert(InsertOf("c", 3, Longs("id", 1, 2, 3), Vectors("a", 2, 9, 0, 5, 0, 1, 0)), world.Call());
        var part = SearchOf("c", [0, 0], candidates, ("anns_field", "a"));
        var request = new HybridSearchRequest { CollectionName = "c", OutputFields = { "a" }, Requests = { part, part } };
        request.RankParams.Add(Pair("limit", "2"));
        var result = await world.Service.HybridSearch(request, world.Call());
        Ok(result.Status);
        Assert.Equal([3L, 2L], result.Results.Ids.IntId.Data);
        Assert.Equal([1f, 0, 5, 0], Assert.Single(result.Results.FieldsData).Vectors.FloatVector.Data);
    }
}
