using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using static MiniMilvus.Proxy.Tests.Wire;

namespace MiniMilvus.Proxy.Tests;

/// <summary>When a Strong read keeps or falls back to a single timestamp (Q1).</summary>
public sealed class ReadCutTests
{
    [Fact]
    public async Task No_shard_is_read_above_the_fresh_timestamp()
    {
        await using var world = await StartAsync((wanted, _) => new(wanted.Plus(5)));
        await SearchAsync(world);
        Assert.True(Assert.Single(world.Node.Searches).Point.Cut.IsNone);
    }

    [Fact]
    public async Task Request_is_repeated_at_one_timestamp_if_a_compaction_has_passed_the_cut()
    {
        await using var world = await StartAsync(Pending);
        world.Node.BeforeAnswer = _ =>
            world.Node.Searches.Count == 1 ? throw MiniMilvusException.Unavailable(ErrorReason.RowsPurged, "purged") : Task.CompletedTask;
        await SearchAsync(world);
        Assert.Equal([2, 0], world.Node.Searches.Select(s => s.Point.Cut.Confirmed.Count));
        Assert.Contains(world.Log.Signals, s => s.AtLeast == world.Node.Searches[1].Point.Timestamp);
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Read_succeeds_without_an_answer_from_the_owner(bool hangs)
    {
        await using var world = await StartAsync(async (_, ct) =>
        {
            await Task.Delay(hangs ? Timeout.Infinite : 0, ct);
            throw MiniMilvusException.Unavailable("no route to the owner");
        });
        var (search, delay) = (SearchAsync(world), TimeSpan.FromMilliseconds(20));
        if (hangs)
        {
            await world.Time.ArmedAsync(delay);
            world.Time.Advance(delay);
        }

        await search.WaitAsync(TimeSpan.FromMinutes(1));
        Assert.True(Assert.Single(world.Node.Searches).Point.Cut.IsNone);
    }

    [Fact]
    public async Task Iterators_given_timestamps_and_reads_for_writes_have_no_cut()
    {
        await using var world = await StartAsync(Pending);
        var written = (await world.Service.Insert(Rows("c", 1, 4), world.Call())).Timestamp;
        await SearchAsync(world, ("iterator", "true"));
        await SearchAsync(world, ("iterator", "true"), ("search_iter_v2", "true"), ("search_iter_batch_size", "2"));
        var (page, guaranteed, past) = (QueryOf("c", "id > 0"), QueryOf("c", "id > 0"), QueryOf("c", "id > 0"));
        page.QueryParams.Add(Pair("iterator", "true"));
        (guaranteed.GuaranteeTimestamp, past.TravelTimestamp) = (written, written);
        foreach (var query in new[] { page, guaranteed, past })
        {
            Ok((await world.Service.Query(query, world.Call())).Status);
        }

        var update = UpsertOf("c", 1, Longs("id", 1));
        update.PartialUpdate = true;
        Ok((await world.Service.Upsert(update, world.Call())).Status);
        Ok((await world.Service.Delete(new() { CollectionName = "c", Expr = "id > 2" }, world.Call())).Status);
        Assert.All(world.Node.Searches, search => Assert.True(search.Point.Cut.IsNone));
        Assert.All(world.Node.Retrieves, query => Assert.True(query.Point.Cut.IsNone));
    }

    private static ValueTask<Timestamp> Pending(Timestamp wanted, CancellationToken _) => new(new Timestamp(wanted.Value - 1));

    private static async Task<Harness> StartAsync(Func<Timestamp, CancellationToken, ValueTask<Timestamp>> confirm)
    {
        var world = new Harness();
        await world.LoadedAsync(Create("c", shards: 2));
        world.Log.Confirm = confirm;
        return world;
    }

    private static async Task SearchAsync(Harness world, params (string Key, string Value)[] parameters) =>
        Ok((await world.Service.Search(SearchOf("c", [1, 2], 3, parameters), world.Call())).Status);
}
