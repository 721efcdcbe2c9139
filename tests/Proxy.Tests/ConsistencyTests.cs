using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using static MiniMilvus.Proxy.Tests.Wire;

namespace MiniMilvus.Proxy.Tests;

public sealed class ConsistencyTests
{
    private static Timestamp Now(Harness world) => Timestamp.FromUnixMilliseconds(world.Time.GetUtcNow().ToUnixTimeMilliseconds());

    private static async Task<Timestamp> GuaranteeOf(Harness world, ConsistencyLevel level, ulong timestamp, bool useDefault = false)
    {
        var request = SearchOf("c", [1, 2], 3);
        (request.ConsistencyLevel, request.GuaranteeTimestamp, request.UseDefaultConsistency) = (level, timestamp, useDefault);
        Ok((await world.Service.Search(request, world.Call())).Status);
        return world.Node.Searches[^1].Point.Timestamp;
    }

    [Fact]
    public async Task Each_consistency_level_has_its_guarantee_timestamp()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c"));
        var written = (await world.Service.Insert(Rows("c", 1, 1), world.Call())).Timestamp;
        Assert.Equal(Now(world).UnixMilliseconds - 2500, (await GuaranteeOf(world, ConsistencyLevel.Bounded, written)).UnixMilliseconds);
        Assert.True(await GuaranteeOf(world, ConsistencyLevel.Strong, 0) > new Timestamp(written));
        Assert.Equal(Timestamp.Eventually, await GuaranteeOf(world, ConsistencyLevel.Eventually, written));
        Assert.Equal(new Timestamp(written), await GuaranteeOf(world, ConsistencyLevel.Session, written));
        Assert.True(await GuaranteeOf(world, ConsistencyLevel.Session, 0) > new Timestamp(written));
        Assert.Equal(new Timestamp(written), await GuaranteeOf(world, ConsistencyLevel.Customized, written));
    }

    [Fact]
    public async Task Timestamp_without_a_level_selects_the_level()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c"));
        var written = (await world.Service.Insert(Rows("c", 1, 1), world.Call())).Timestamp;
        Assert.Equal(Timestamp.Eventually, await GuaranteeOf(world, ConsistencyLevel.Strong, 1));
        Assert.Equal(Now(world).UnixMilliseconds - 2500, (await GuaranteeOf(world, ConsistencyLevel.Strong, 2)).UnixMilliseconds);
        Assert.Equal(new Timestamp(written), await GuaranteeOf(world, ConsistencyLevel.Strong, written));
    }

    [Fact]
    public async Task Collection_consistency_level_is_used_if_requested()
    {
        await using var world = new Harness();
        var create = Create("c");
        create.ConsistencyLevel = ConsistencyLevel.Eventually;
        await world.LoadedAsync(create);
        Assert.Equal(Timestamp.Eventually, await GuaranteeOf(world, ConsistencyLevel.Strong, 0, useDefault: true));
    }

    [Fact]
    public async Task Iterator_pages_are_read_at_the_timestamp_of_the_first_while_it_is_retained()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c"));
        Ok((await world.Service.Insert(Rows("c", 1, 9), world.Call())).Status);
        var query = QueryOf("c", "id > 0", "id");
        query.QueryParams.Add([Pair("limit", "3"), Pair("iterator", "True")]);
        var first = await world.Service.Query(query, world.Call());
        Assert.False(world.Node.Retrieves[^1].Point.IsExact);
        query.GuaranteeTimestamp = first.SessionTs;
        Ok((await world.Service.Query(query, world.Call())).Status);
        Assert.Equal(Core.Query.ReadPoint.Exactly(new Timestamp(first.SessionTs)), world.Node.Retrieves[^1].Point);

        var search = SearchOf("c", [1, 2], 3, ("iterator", "True"));
        search.GuaranteeTimestamp = first.SessionTs;
        Ok((await world.Service.Search(search, world.Call())).Status);
        Assert.Equal(Core.Query.ReadPoint.Exactly(new Timestamp(first.SessionTs)), world.Node.Searches[^1].Point);

        world.Node.BeforeAnswer = _ => world.Node.Retrieves[^1].Point.IsExact
            ? throw MiniMilvusException.Unavailable(ErrorReason.RowsPurged, "gone")
            : Task.CompletedTask;
        Ok((await world.Service.Query(query, world.Call())).Status);
        Assert.False(world.Node.Retrieves[^1].Point.IsExact);
    }

    [Fact]
    public async Task Iterator_whose_timestamp_is_not_retained_sees_what_was_imported_since()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c"));
        var began = (await world.Service.Insert(Rows("c", 1, 9), world.Call())).Timestamp;
        var record = world.Catalog.Current.FindCollection("default", "c")!;
        var whole = record.Partitions[0];
        var part = whole with { Id = whole.Id.Part(1), CreatedAt = new Timestamp(began + 100) };
        var put = new MetaOperation.Put(CatalogKeys.Collection(record.Id), CatalogCodec.Encode(record with { Partitions = [whole, part] }));
        await world.Catalog.WaitForRevisionAsync((await world.Meta.TransactAsync([], [put], default)).Revision, default);

        world.Node.BeforeAnswer = _ => (world.Node.Retrieves.LastOrDefault()?.Point.IsExact ?? world.Node.Searches[^1].Point.IsExact)
            ? throw MiniMilvusException.Unavailable(ErrorReason.RowsPurged, "gone")
            : Task.CompletedTask;
        var search = SearchOf("c", [1, 2], 3, ("iterator", "True"));
        search.GuaranteeTimestamp = began;
        Ok((await world.Service.Search(search, world.Call())).Status);
        Assert.DoesNotContain(part.Id, world.Node.Searches[0].Partitions);
        Assert.Contains(part.Id, world.Node.Searches[^1].Partitions);
        Assert.Equal(part.CreatedAt, world.Node.Searches[^1].Point.Timestamp);

        var query = QueryOf("c", "id > 0", "id");
        query.QueryParams.Add([Pair("limit", "3"), Pair("iterator", "True")]);
        query.GuaranteeTimestamp = began;
        Ok((await world.Service.Query(query, world.Call())).Status);
        Assert.DoesNotContain(part.Id, world.Node.Retrieves[0].Partitions);
        Assert.Contains(part.Id, world.Node.Retrieves[^1].Partitions);
        Assert.Equal(part.CreatedAt, world.Node.Retrieves[^1].Point.Timestamp);
    }

    /// <summary>Its end has a timestamp already, and later pages would see its rows.</summary>
    [Theory, InlineData(true), InlineData(false)]
    public async Task First_page_of_an_iterator_sees_an_import_that_ends_while_it_is_read(bool endedBefore)
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c"));
        Ok((await world.Service.Insert(Rows("c", 1, 9), world.Call())).Status);
        var record = world.Catalog.Current.FindCollection("default", "c")!;
        var whole = record.Partitions[0];
        var part = whole with { Id = whole.Id.Part(1), State = DdlState.Importing };
        await SetAsync(part);
        var end = world.Coordinator.Now();
        world.Coordinator.ImportsEnd = c => c with
        {
            Partitions = [whole, part with { State = DdlState.Created, CreatedAt = endedBefore ? end : world.Coordinator.Now() }],
        };

        var query = QueryOf("c", "id > 0", "id");
        query.QueryParams.Add([Pair("limit", "3"), Pair("iterator", "True")]);
        var page = await world.Service.Query(query, world.Call());
        Ok(page.Status);
        var last = world.Node.Retrieves[^1];
        Assert.Equal((endedBefore ? 2 : 1, endedBefore), (world.Node.Retrieves.Count, last.Partitions.Contains(part.Id)));
        Assert.True(!endedBefore || (last.Point.IsExact && last.Point.Timestamp.Value == page.SessionTs));

        await SetAsync(part);
        Ok((await world.Service.Search(SearchOf("c", [1, 2], 3, ("search_iter_v2", "true")), world.Call())).Status);
        Assert.Equal(endedBefore, world.Node.Searches[^1].Partitions.Contains(part.Id));

        async Task SetAsync(PartitionRecord imported) => await world.Catalog.WaitForRevisionAsync((await world.Meta.TransactAsync([],
            [new MetaOperation.Put(CatalogKeys.Collection(record.Id), CatalogCodec.Encode(record with { Partitions = [whole, imported] }))],
            default)).Revision, default);
    }

    [Fact]
    public async Task First_page_of_an_iterator_sees_an_import_that_begins_and_ends_while_it_is_read()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c"));
        var record = world.Catalog.Current.FindCollection("default", "c")!;
        var whole = record.Partitions[0];
        var part = whole with { Id = whole.Id.Part(1), CreatedAt = world.Coordinator.Now() };
        world.Node.BeforeAnswer = async _ =>
        {
            world.Node.BeforeAnswer = _ => Task.CompletedTask;
            await world.Catalog.WaitForRevisionAsync((await world.Meta.TransactAsync([], [new MetaOperation.Put(
                CatalogKeys.Collection(record.Id), CatalogCodec.Encode(record with { Partitions = [whole, part] }))], default)).Revision,
                default);
        };
        Ok((await PageAsync(world)).Status);
        Assert.Equal((2, true), (world.Node.Retrieves.Count, world.Node.Retrieves[^1].Partitions.Contains(part.Id)));
    }

    [Fact]
    public async Task First_page_of_an_iterator_beside_an_import_waits_while_the_coordinator_starts_again()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c"));
        var record = world.Catalog.Current.FindCollection("default", "c")!;
        var part = record.Partitions[0] with { Id = record.Partitions[0].Id.Part(1), State = DdlState.Importing };
        await world.Catalog.WaitForRevisionAsync((await world.Meta.TransactAsync([], [new MetaOperation.Put(
            CatalogKeys.Collection(record.Id), CatalogCodec.Encode(record with { Partitions = [.. record.Partitions, part] }))],
            default)).Revision, default);
        world.Node.BeforeAnswer = _ =>
        {
            world.Coordinator.FailNext = MiniMilvusException.OutcomeUnknown("the coordinator has ended");
            return Task.CompletedTask;
        };
        var page = PageAsync(world);
        for (var step = 0; step < 100 && !page.IsCompleted; step++)
        {
            world.Time.Advance(TimeSpan.FromMilliseconds(100));
            await Task.Delay(10);
        }

        Ok((await page).Status);
    }

    private static Task<QueryResults> PageAsync(Harness world)
    {
        var query = QueryOf("c", "id > 0", "id");
        query.QueryParams.Add([Pair("limit", "3"), Pair("iterator", "True")]);
        return world.Service.Query(query, world.Call());
    }

    [Fact]
    public async Task Guarantee_timestamp_far_ahead_of_the_clock_is_refused()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c"));
        var request = SearchOf("c", [1, 2], 3);
        request.GuaranteeTimestamp = Timestamp.FromUnixMilliseconds(world.Time.GetUtcNow().ToUnixTimeMilliseconds() + 3_600_000).Value;
        Refused((await world.Service.Search(request, world.Call())).Status, 1100, ErrorCode.IllegalArgument, "ahead");
    }

    /// <summary>A client hands in the timestamp of its last write, which the oracle granted before the clock was set.</summary>
    [Theory, InlineData(-1), InlineData(1)]
    public async Task Session_and_bounded_reads_are_unaffected_by_the_wall_clock(int hours)
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c"));
        var written = (await world.Service.Insert(Rows("c", 1, 1), world.Call())).Timestamp;
        var granted = new Timestamp(written);
        world.Coordinator.Oracle = () => granted;
        world.Time.WallStep = TimeSpan.FromHours(hours);
        Assert.Equal(granted.UnixMilliseconds - 2500, (await GuaranteeOf(world, ConsistencyLevel.Bounded, 2)).UnixMilliseconds);
        Assert.Equal(granted, await GuaranteeOf(world, ConsistencyLevel.Session, written));
    }

    /// <summary>The oracle jumps ahead by its window of 3 s after ten seconds, and then runs at half speed (Q1).</summary>
    [Theory, InlineData(1), InlineData(7), InlineData(60)]
    public async Task Bounded_read_covers_the_writes_of_five_seconds_ago_across_a_coordinator_failover(int stepsPerRead)
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c"));
        var start = Now(world).UnixMilliseconds;
        for (var step = 0; step < 300; step += stepsPerRead)
        {
            world.Coordinator.Oracle = () => Timestamp.FromUnixMilliseconds(OracleAt(step));
            var floor = (await GuaranteeOf(world, ConsistencyLevel.Bounded, 2)).UnixMilliseconds;
            Assert.InRange(floor, OracleAt(step - 50), OracleAt(step) - 2000);
            world.Time.Advance(TimeSpan.FromMilliseconds(100 * stepsPerRead));
        }

        long OracleAt(int step) => start + Math.Max(100L * step, step < 100 ? long.MinValue : 13_000 + (50L * (step - 100)));
    }

    [Fact]
    public async Task Read_signals_each_pchannel_once_and_an_eventual_read_once_per_second()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c", shards: 4));
        var g = await GuaranteeOf(world, ConsistencyLevel.Strong, 0);
        Assert.Equal(["p0", "p1"], world.Log.Signals.Select(s => s.Channel.Name).Order());
        Assert.All(world.Log.Signals, s => Assert.Equal(g, s.AtLeast));
        world.Log.Signals.Clear();
        foreach (var signals in new[] { 2, 2, 4 })
        {
            await GuaranteeOf(world, ConsistencyLevel.Eventually, 0);
            Assert.Equal(signals, world.Log.Signals.Count);
            world.Time.Advance(TimeSpan.FromSeconds(0.5));
        }
    }

    [Theory, InlineData("0", 0), InlineData("60", 1)]
    public async Task Eventual_read_of_one_shard_requests_a_tick_only_if_rows_expire(string timeToLive, int signals)
    {
        await using var world = new Harness();
        var create = Create("c", shards: 1);
        create.Properties.Add(Pair(TimeToLive.Property, timeToLive));
        await world.LoadedAsync(create);
        await GuaranteeOf(world, ConsistencyLevel.Eventually, 0);
        Assert.Equal(signals, world.Log.Signals.Count);
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Eventual_read_succeeds_without_the_log_owners(bool hangs)
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c", shards: 2));
        world.Log.BeforeSignal = ct => hangs ? Task.Delay(Timeout.Infinite, ct) : throw MiniMilvusException.Unavailable("no owner");
        var (read, delay) = (GuaranteeOf(world, ConsistencyLevel.Eventually, 0), TimeSpan.FromMilliseconds(20));
        if (hangs)
        {
            await world.Time.ArmedAsync(delay);
            world.Time.Advance(delay);
        }

        Assert.Equal(Timestamp.Eventually, await read.WaitAsync(TimeSpan.FromMinutes(1)));
    }

    [Fact]
    public async Task Read_below_the_reached_timestamp_signals_only_if_its_answer_is_late()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c", shards: 4));
        var strong = await GuaranteeOf(world, ConsistencyLevel.Strong, 0);
        world.Log.Signals.Clear();
        Assert.Equal(strong, await GuaranteeOf(world, ConsistencyLevel.Bounded, 2));
        Assert.Empty(world.Log.Signals);

        // As after a restart of the query node: it waits for a tick for which nobody has asked.
        var signalled = new TaskCompletionSource();
        world.Log.BeforeSignal = _ =>
        {
            signalled.TrySetResult();
            return Task.CompletedTask;
        };
        world.Node.BeforeAnswer = signalled.Task.WaitAsync;
        var late = GuaranteeOf(world, ConsistencyLevel.Bounded, 2);
        for (var turn = 0; turn < 100 && !late.IsCompleted; turn++)
        {
            world.Time.Advance(TimeSpan.FromMilliseconds(20));
            await Task.Delay(10);
        }

        Assert.True(late.IsCompletedSuccessfully, "expected a signal 20 ms after a read that is not answered");
        Assert.Equal(["p0", "p1"], world.Log.Signals.Select(s => s.Channel.Name).Order());
    }

    [Fact]
    public async Task Search_does_not_wait_for_the_reply_to_its_signal()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c"));
        world.Log.BeforeSignal = ct => Task.Delay(Timeout.Infinite, ct);
        await GuaranteeOf(world, ConsistencyLevel.Bounded, 2);
        world.Log.BeforeSignal = _ => throw MiniMilvusException.Unavailable("no owner");
        await GuaranteeOf(world, ConsistencyLevel.Strong, 0);
        Assert.Contains(world.Lines.Lines, l => l.Text.Contains("no owner", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Stalled_query_node_ends_in_a_retriable_error()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c"));
        var asked = new TaskCompletionSource();
        world.Node.BeforeAnswer = ct =>
        {
            asked.SetResult();
            return Task.Delay(Timeout.Infinite, ct);
        };
        var search = world.Service.Search(SearchOf("c", [1, 2], 3), world.Call());
        await asked.Task;
        world.Time.Advance(TimeSpan.FromSeconds(31));
        var status = (await search).Status;
        Refused(status, 1, ErrorCode.NotReadyServe, "no answer");
        Assert.True(status.Retriable);
    }

    [Fact]
    public async Task Time_travel_beyond_retention_fails_instead_of_reading_the_present()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c"));
        var query = QueryOf("c", "id > 0");
        query.TravelTimestamp = (await world.Service.Insert(Rows("c", 1, 1), world.Call())).Timestamp;
        world.Node.BeforeAnswer = _ => world.Node.Retrieves[^1].Point.IsExact
            ? throw MiniMilvusException.Unavailable(ErrorReason.RowsPurged, "gone")
            : Task.CompletedTask;

        Refused((await world.Service.Query(query, world.Call())).Status, 1100, ErrorCode.IllegalArgument, "no longer retained");
    }
}
