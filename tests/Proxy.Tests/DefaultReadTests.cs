using MiniMilvus.Contracts;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using static MiniMilvus.Proxy.Tests.Wire;

namespace MiniMilvus.Proxy.Tests;

/// <summary>A read that names no level sees what its proxy has acknowledged (Q1). The fake node stays at the guarantee it gets.</summary>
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
        var written = await InsertAsync(world);
        var search = SearchOf("c", [1, 2], 3);
        (search.ConsistencyLevel, search.GuaranteeTimestamp, search.UseDefaultConsistency) = (level, timestamp, useDefault);

        Ok((await world.Service.Search(search, world.Call())).Status);

        Assert.Equal(isFresh, world.Node.Searches[^1].Point.Timestamp >= written);
    }

    [Theory, InlineData("query"), InlineData("count"), InlineData("query iterator"), InlineData("search iterator"), InlineData("hybrid")]
    public async Task Every_kind_of_read_covers_the_last_write(string kind)
    {
        await using var world = await StartAsync(shards: 2);
        var written = await InsertAsync(world);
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
        Assert.Equal(written, guarantees.Min());
    }

    [Theory, InlineData("upsert"), InlineData("delete"), InlineData("partly applied")]
    public async Task Every_kind_of_write_is_covered(string kind)
    {
        await using var world = await StartAsync(shards: 2);
        if (kind == "upsert")
        {
            Ok((await world.Service.Upsert(UpsertOf("c", 1, Longs("id", 1), Vectors("vector", 2, 1, 2)), world.Call())).Status);
        }
        else if (kind == "delete")
        {
            Ok((await world.Service.Delete(new() { CollectionName = "c", Expr = "id in [1]" }, world.Call())).Status);
        }
        else
        {
            var failing = (await world.Coordinator.FindAsync("default", "c")).Channels[0];
            world.Log.Fate = shard => shard == failing ? MiniMilvusException.Unavailable("no owner") : null;
            Assert.Contains("partly applied", (await world.Service.Insert(Rows("c", 1, 20), world.Call())).Status.Reason);
        }

        Assert.Equal(Assert.Single(world.Log.Appends).Tick, await SearchAsync(world));
    }

    [Fact]
    public async Task Repeat_covers_a_first_attempt_whose_reply_was_lost()
    {
        await using var world = await StartAsync(shards: 1);
        var call = world.Call();
        call.RequestHeaders.Add(IdempotencyHeaders.Key, "k");
        world.Log.LosesReply = _ => true;
        Assert.NotEqual(0, (await world.Service.Insert(Rows("c", 1, 1), call)).Status.Code);
        world.Log.LosesReply = _ => false;

        Ok((await world.Service.Insert(Rows("c", 1, 1), call)).Status);

        Assert.Equal(Assert.Single(world.Log.Appends).Tick, await SearchAsync(world));
    }

    [Fact]
    public async Task First_read_covers_the_writes_from_before_the_proxy_started()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c"));
        var writtenEarlier = world.Coordinator.Now();

        Assert.True(await SearchAsync(world) > writtenEarlier);
    }

    [Fact]
    public async Task Read_of_one_shard_asks_no_owner_and_ignores_the_writes_of_other_collections()
    {
        await using var world = await StartAsync(shards: 1);
        await world.LoadedAsync(Create("other", shards: 2));
        var written = await InsertAsync(world);
        Assert.Equal(written, await SearchAsync(world));
        Ok((await world.Service.Insert(Rows("other", 1, 20), world.Call())).Status);

        Assert.Equal(written, await SearchAsync(world));
        Assert.Empty(world.Log.Signals);
    }

    [Fact]
    public async Task Read_stops_short_of_a_pending_write_on_another_log()
    {
        await using var world = await StartAsync(shards: 2);
        var confirmed = world.Coordinator.Now();
        var written = await InsertAsync(world);
        world.Log.Confirm = (_, _) => new(confirmed);

        await SearchAsync(world);

        var (first, writtenShard) = (world.Node.Searches[0], Assert.Single(world.Log.Appends).Channel);
        Assert.Equal(written, first.Point.Cut.At(writtenShard, first.Point.Timestamp));
        Assert.Equal(confirmed, Assert.Single(first.Point.Cut.Confirmed).Value);
    }

    /// <summary>The proxy has read once, so that only its record of writes can raise a later read.</summary>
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

    private static async Task<Timestamp> InsertAsync(Harness world) =>
        new((await world.Service.Insert(Rows("c", 1, 1), world.Call())).Timestamp);

    private static async Task<Timestamp> SearchAsync(Harness world, params (string Key, string Value)[] parameters)
    {
        var search = SearchOf("c", [1, 2], 3, parameters);
        search.UseDefaultConsistency = true;
        Ok((await world.Service.Search(search, world.Call())).Status);
        return world.Node.Searches[^1].Point.Timestamp;
    }
}
