using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Time;
using static MiniMilvus.Proxy.Tests.Wire;

namespace MiniMilvus.Proxy.Tests;

/// <summary>A read that names no level sees what any proxy has acknowledged (Q1). The fake node stays at the guarantee it gets.</summary>
public sealed class DefaultReadTests
{
    [Theory]
    [InlineData(ConsistencyLevel.Bounded, ConsistencyLevel.Strong, 1UL, true, true)] // pymilvus and the C# SDK
    [InlineData(ConsistencyLevel.Bounded, ConsistencyLevel.Bounded, 0UL, true, true)] // REST
    [InlineData(ConsistencyLevel.Bounded, ConsistencyLevel.Bounded, 0UL, false, true)] // the Node SDK
    [InlineData(ConsistencyLevel.Session, ConsistencyLevel.Strong, 1UL, true, true)] // a client that has not written
    [InlineData(ConsistencyLevel.Bounded, ConsistencyLevel.Bounded, 2UL, false, false)]
    [InlineData(ConsistencyLevel.Bounded, ConsistencyLevel.Eventually, 1UL, false, false)]
    [InlineData(ConsistencyLevel.Session, ConsistencyLevel.Session, 1UL, false, false)]
    [InlineData(ConsistencyLevel.Strong, ConsistencyLevel.Bounded, 0UL, false, false)]
    [InlineData(ConsistencyLevel.Eventually, ConsistencyLevel.Strong, 1UL, true, false)]
    [InlineData(ConsistencyLevel.Eventually, ConsistencyLevel.Eventually, 0UL, false, false)]
    public async Task Read_covers_the_last_write_unless_it_names_a_level_or_the_collection_is_Eventually(
        ConsistencyLevel ofCollection, ConsistencyLevel level, ulong timestamp, bool useDefault, bool isFresh)
    {
        await using var world = await StartAsync(shards: 1, ofCollection);
        var written = WriteElsewhere(world);
        var search = SearchOf("c", [1, 2], 3);
        (search.ConsistencyLevel, search.GuaranteeTimestamp, search.UseDefaultConsistency) = (level, timestamp, useDefault);

        Ok((await world.Service.Search(search, world.Call())).Status);

        Assert.Equal(isFresh, world.Node.Searches[^1].Point.Timestamp >= written);
    }

    [Theory, InlineData("query"), InlineData("count"), InlineData("query iterator"), InlineData("search iterator"), InlineData("hybrid")]
    public async Task Every_kind_of_read_covers_the_last_write(string kind)
    {
        await using var world = await StartAsync(shards: 2);
        var written = WriteElsewhere(world);
        if (kind == "hybrid")
        {
            var hybrid = new HybridSearchRequest { CollectionName = "c", UseDefaultConsistency = true };
            hybrid.RankParams.Add(Pair("limit", "3"));
            hybrid.Requests.Add([SearchOf("c", [1, 2], 3), SearchOf("c", [3, 4], 3)]);
            Ok((await world.Service.HybridSearch(hybrid, world.Call())).Status);
        }
        else if (kind == "search iterator")
        {
            await SearchAsync(world, ("iterator", "true"), ("search_iter_v2", "true"), ("search_iter_batch_size", "2"));
        }
        else
        {
            var query = QueryOf("c", "id > 0", kind == "count" ? "count(*)" : "id");
            query.UseDefaultConsistency = true;
            query.QueryParams.Add(Pair("iterator", kind == "query iterator" ? "true" : "false"));
            Ok((await world.Service.Query(query, world.Call())).Status);
        }

        var guarantees = world.Node.Searches.Select(s => s.Point.Timestamp).Concat(world.Node.Retrieves.Select(r => r.Point.Timestamp));
        Assert.True(guarantees.Min() >= written);
    }

    [Fact]
    public async Task Read_stops_short_of_pending_writes()
    {
        await using var world = await StartAsync(shards: 2);
        var confirmed = WriteElsewhere(world);
        world.Log.Confirm = (_, _) => new(confirmed);

        await SearchAsync(world);

        Assert.Equal([confirmed, confirmed], world.Node.Searches[0].Point.Cut.Confirmed.Values);
    }

    /// <summary>The proxy has read once, so it has a timestamp that is recent enough for a Bounded read.</summary>
    private static async Task<Harness> StartAsync(int shards, ConsistencyLevel level = ConsistencyLevel.Bounded)
    {
        var world = new Harness();
        var create = Create("c", shards);
        create.ConsistencyLevel = level;
        await world.LoadedAsync(create);
        var search = SearchOf("c", [1, 2], 3);
        (search.ConsistencyLevel, search.GuaranteeTimestamp) = (ConsistencyLevel.Bounded, 2);
        Ok((await world.Service.Search(search, world.Call())).Status);
        world.Node.Searches.Clear();
        world.Log.Signals.Clear();
        return world;
    }

    /// <summary>The tick of a write through another proxy.</summary>
    private static Timestamp WriteElsewhere(Harness world) => world.Coordinator.Now();

    private static async Task<Timestamp> SearchAsync(Harness world, params (string Key, string Value)[] parameters)
    {
        var search = SearchOf("c", [1, 2], 3, parameters);
        search.UseDefaultConsistency = true;
        Ok((await world.Service.Search(search, world.Call())).Status);
        return world.Node.Searches[^1].Point.Timestamp;
    }
}
