using System.Text.Json;
using MiniMilvus.Core;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Time;
using MiniMilvus.LiveView.Events;

namespace MiniMilvus.Host.Tests;

/// <summary>What viewers are told, and that they cost the server no more than its bounds.</summary>
public sealed class EventHubTests
{
    private readonly FakePipeline _pipeline = new();

    [Fact]
    public async Task Hub_listens_only_while_somebody_watches()
    {
        Assert.False(_pipeline.Hub.IsEnabled);
        var viewer = _pipeline.Hub.Join()!;
        Assert.True(_pipeline.Hub.IsEnabled);
        await _pipeline.FrameAsync();
        viewer.Dispose();
        _pipeline.Time.Advance(Bounds.FrameInterval);
        await _pipeline.Hub.CloseAsync(); // Returns when the hub has come to rest.
        Assert.False(_pipeline.Hub.IsEnabled);
    }

    [Fact]
    public async Task New_viewer_first_gets_a_snapshot_with_what_was_there_before()
    {
        _pipeline.Recent.Add((FakePipeline.InsertOf(3, "x"), 100));
        _pipeline.Readers = [new ReaderView("query node", FakePipeline.Log, new LogPosition(0, 4))];
        await using var watcher = new Watcher(_pipeline.Hub.Join()!);
        var (name, data) = Assert.Single((await watcher.NextAsync())!.Value);
        Assert.Equal("snapshot", name);
        Assert.Equal(StationTable.All.Length, data.GetProperty("stations").GetArrayLength());
        var log = Assert.Single(data.GetProperty("logs").EnumerateArray().ToArray());
        Assert.Equal("0/3", Assert.Single(log.GetProperty("entries").EnumerateArray().ToArray()).GetProperty("position").GetString());
        Assert.Equal("0/4", log.GetProperty("readers").GetProperty("query node").GetString());
        Assert.Equal("docs", log.GetProperty("shards")[0].GetProperty("collection").GetString());
    }

    [Fact]
    public async Task Log_that_opens_after_a_viewer_has_joined_shows_its_replayed_entries()
    {
        var open = _pipeline.State;
        _pipeline.State = new([open.Logs[0] with { IsOwned = false }]);
        await using var watcher = await WatchAsync();
        _pipeline.Insert(5);
        await _pipeline.FrameAsync();
        await watcher.NextAsync();

        _pipeline.Recent.AddRange([(FakePipeline.InsertOf(3, "x"), 100), (FakePipeline.InsertOf(4, "x"), 100)]);
        _pipeline.State = open;
        await LookAgainAsync();
        var (name, log) = (await watcher.NextAsync())!.Value[0];
        Assert.Equal("log", name);
        Assert.Equal(["0/3", "0/4"], PositionsOf(log));

        await using var later = new Watcher(_pipeline.Hub.Join()!);
        await _pipeline.FrameAsync();
        Assert.Equal(["0/3", "0/4", "0/5"], PositionsOf((await later.NextAsync())!.Value[0].Data.GetProperty("logs")[0]));

        static IEnumerable<string?> PositionsOf(JsonElement log) => Entries(log).Select(e => e.GetProperty("position").GetString());
    }

    [Fact]
    public async Task Timings_outlive_the_last_viewer()
    {
        await using (await WatchAsync())
        {
            _pipeline.Insert(5);
            await _pipeline.FrameAsync();
        }

        _pipeline.Time.Advance(Bounds.FrameInterval);
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        while (_pipeline.Hub.IsEnabled)
        {
            deadline.Token.ThrowIfCancellationRequested();
            await Task.Yield();
        }

        _pipeline.Recent.Add((FakePipeline.InsertOf(5, "x"), 100));

        await using var reloaded = new Watcher(_pipeline.Hub.Join()!);
        var entry = Assert.Single(Entries((await reloaded.NextAsync())!.Value[0].Data.GetProperty("logs")[0]));
        Assert.True(entry.GetProperty("stations").TryGetProperty("durable", out _));
    }

    [Fact]
    public async Task State_is_marked_as_outdated_while_it_cannot_be_looked_up()
    {
        await using var watcher = await WatchAsync();
        foreach (var isDown in new[] { true, false })
        {
            _pipeline.IsCatalogDown = isDown;
            await LookAgainAsync();
            var (name, data) = Assert.Single((await watcher.NextAsync())!.Value);
            Assert.Equal(("catalog", isDown), (name, data.GetProperty("outdated").GetBoolean()));
        }
    }

    [Fact]
    public async Task Entry_carries_its_stations_and_moves_the_marks()
    {
        await using var watcher = await WatchAsync();
        _pipeline.Insert(5);
        await _pipeline.FrameAsync();
        var (name, log) = Assert.Single((await watcher.NextAsync())!.Value);
        Assert.Equal("log", name);
        var entry = log.GetProperty("entries")[0];
        Assert.Equal(("insert", 1, 100),
            (entry.GetProperty("kind").GetString(), entry.GetProperty("rows").GetInt32(), entry.GetProperty("bytes").GetInt32()));
        Assert.Equal(["stamped", "in order", "in a group", "durable", "acknowledged"],
            entry.GetProperty("stations").EnumerateObject().Select(s => s.Name));
        Assert.Equal(("0/6", "0/6"),
            (log.GetProperty("marks").GetProperty("durable").GetString(), log.GetProperty("marks").GetProperty("confirmed").GetString()));
    }

    [Fact]
    public async Task Entry_that_reaches_another_station_is_told_again()
    {
        await using var watcher = await WatchAsync();
        _pipeline.Insert(5);
        await _pipeline.FrameAsync();
        await watcher.NextAsync();
        _pipeline.Hub.Emit(new StationEvent(Station.GrowingVisible, FakePipeline.Shard, Timestamp.Zero, new LogPosition(0, 5), 1));
        await _pipeline.FrameAsync();
        var entry = Entries((await watcher.NextAsync())!.Value[0].Data).Single();
        Assert.True(entry.GetProperty("stations").TryGetProperty("searchable", out _));
    }

    [Fact]
    public async Task Group_that_is_durable_before_its_entries_are_known_counts_for_them()
    {
        await using var watcher = await WatchAsync();
        _pipeline.Hub.Emit(new StationEvent(Station.Durable, FakePipeline.Log, Timestamp.Zero, new LogPosition(0, 8), 3));
        var message = FakePipeline.InsertOf(6, "x");
        _pipeline.Hub.Emit(
            new StationEvent(Station.TimeTickStage, FakePipeline.Log, message.TimeTick, message.Position, 1) { Message = message });
        await _pipeline.FrameAsync();
        var entry = Entries((await watcher.NextAsync())!.Value[0].Data).Single();
        Assert.True(entry.GetProperty("stations").TryGetProperty("durable", out _));
    }

    [Fact]
    public async Task Request_of_a_proxy_becomes_part_of_its_entrys_way()
    {
        await using var watcher = await WatchAsync();
        await RequestAsync();
        await _pipeline.FrameAsync();
        var entry = Entries((await watcher.NextAsync())!.Value[0].Data).Single();
        Assert.Equal(
            ["received", "routed", "sent", "stamped"], entry.GetProperty("stations").EnumerateObject().Select(s => s.Name).Take(4));

        async Task RequestAsync()
        {
            await Task.Yield();
            _pipeline.Hub.Emit(new StationEvent(Station.InsertHandler, FakePipeline.Shard, Timestamp.Zero, default, 1));
            _pipeline.Hub.Emit(new StationEvent(Station.RowRouter, FakePipeline.Shard, Timestamp.Zero, default, 1));
            _pipeline.Insert(5);
            _pipeline.Hub.Emit(new StationEvent(Station.ChannelAppender, FakePipeline.Shard, Timestamp.Zero, new LogPosition(0, 5), 1));
        }
    }

    [Fact]
    public async Task Of_many_entries_the_newest_are_shown_and_the_others_counted()
    {
        await using var watcher = await WatchAsync();
        const int Inserted = 1000;
        for (var i = 0; i < Inserted; i++)
        {
            _pipeline.Insert(i);
        }

        await _pipeline.FrameAsync();
        var log = (await watcher.NextAsync())!.Value[0].Data;
        var shown = Entries(log).ToList();
        Assert.Equal(
            Enumerable.Range(Inserted - Bounds.NewEntriesOfFrame, Bounds.NewEntriesOfFrame).Select(i => $"0/{i}"),
            shown.Select(e => e.GetProperty("position").GetString()));
        Assert.Equal(Inserted, shown.Count + log.GetProperty("left_out").GetProperty("entries").GetInt32());
        Assert.Equal($"0/{Inserted}", log.GetProperty("marks").GetProperty("durable").GetString());
    }

    [Fact]
    public async Task Slow_viewer_loses_events_is_told_how_many_and_sees_everything_anew()
    {
        await using var slow = await WatchAsync();
        await using var quick = new Watcher(_pipeline.Hub.Join()!);
        const int Frames = Bounds.QueuedFrames + 20;
        for (var i = 0; i < Frames; i++)
        {
            _pipeline.Insert(i);
            await _pipeline.FrameAsync();
            Assert.Equal(i == 0 ? "snapshot" : "log", (await quick.NextAsync())!.Value[0].Name);
        }

        for (var i = 0; i < Bounds.QueuedFrames; i++)
        {
            Assert.Equal("log", (await slow.NextAsync())!.Value[0].Name);
        }

        _pipeline.Insert(Frames);
        await _pipeline.FrameAsync();
        var (name, lost) = (await slow.NextAsync())!.Value[0];
        Assert.Equal(("lost", Frames + 1 - Bounds.QueuedFrames), (name, lost.GetProperty("events").GetInt32()));
        var (next, everything) = (await slow.NextAsync())!.Value[0];
        Assert.Equal("snapshot", next);
        Assert.Equal($"0/{Frames}", Entries(everything.GetProperty("logs")[0]).Last().GetProperty("position").GetString());
    }

    [Fact]
    public async Task Reports_that_nobody_fetches_take_bounded_memory_and_never_block()
    {
        await using var watcher = await WatchAsync();
        for (var i = 0; i < (Bounds.QueuedEvents / 5) + 1000; i++)
        {
            _pipeline.Insert(i);
        }

        await _pipeline.FrameAsync();
        var log = (await watcher.NextAsync())!.Value[0].Data;
        Assert.True(Entries(log).Count() + log.GetProperty("left_out").GetProperty("entries").GetInt32() <= Bounds.QueuedEvents / 5 + 1);
    }

    [Fact]
    public async Task Search_says_which_shard_it_waited_for()
    {
        await using var watcher = await WatchAsync();
        await SearchAsync();
        await _pipeline.FrameAsync();
        var (name, search) = (await watcher.NextAsync())!.Value[0];
        Assert.Equal("search", name);
        var shard = Assert.Single(search.GetProperty("shards").EnumerateArray().ToArray());
        Assert.True(shard.GetProperty("waited").GetBoolean());
        Assert.Equal((1900, 2000), (shard.GetProperty("had_applied_up_to").GetInt32(), search.GetProperty("up_to").GetInt32()));
        Assert.Equal(["received", "timestamp chosen", "sent", "caught up", "searched", "reduced"],
            search.GetProperty("stations").EnumerateObject().Select(s => s.Name));

        async Task SearchAsync()
        {
            await Task.Yield();
            Emit(Station.SearchRequested, default, 1);
            Emit(Station.ReadTimestampChosen, Timestamp.FromUnixMilliseconds(2000), 1);
            Emit(Station.SearchSent, default, 1);
            Emit(Station.SafeTimeReached, Timestamp.FromUnixMilliseconds(1900), 1);
            Emit(Station.SegmentsSearched, default, 3);
            Emit(Station.ResultReduced, default, 3);
        }

        void Emit(Station station, Timestamp tick, long count) =>
            _pipeline.Hub.Emit(new StationEvent(station, FakePipeline.Shard, tick, default, count));
    }

    [Theory]
    [InlineData(false, false, 1900)]
    [InlineData(true, false, 1900)]
    [InlineData(false, true, 1950)]
    public async Task Shard_that_a_search_checks_twice_is_listed_once(bool firstWaits, bool secondWaits, int applied)
    {
        await using var watcher = await WatchAsync();
        Emit(Station.SearchRequested, FakePipeline.Shard);
        Emit(Station.SafeTimeReached, FakePipeline.Shard, 1900, firstWaits);
        Emit(Station.SafeTimeReached, "other", 2000);
        Emit(Station.SafeTimeReached, FakePipeline.Shard, 1950, secondWaits);
        Emit(Station.ResultReduced, FakePipeline.Shard);
        await _pipeline.FrameAsync();
        var shards = (await watcher.NextAsync())!.Value[0].Data.GetProperty("shards").EnumerateArray().Select(s =>
            (s.GetProperty("shard").GetString(), s.GetProperty("waited").GetBoolean(), s.GetProperty("had_applied_up_to").GetInt32()));
        Assert.Equal([(FakePipeline.Shard, firstWaits || secondWaits, applied), ("other", false, 2000)], shards);

        void Emit(Station station, string shard, long tick = 0, bool waits = false) =>
            _pipeline.Hub.Emit(new StationEvent(station, shard, Timestamp.FromUnixMilliseconds(tick), default, waits ? 1 : 0));
    }

    [Fact]
    public async Task Stream_holds_nothing_of_a_row_and_beyond_loopback_no_name()
    {
        var open = new FakePipeline(showsNames: false);
        open.Recent.Add((FakePipeline.InsertOf(3, "a secret"), 100));
        await using var watcher = new Watcher(open.Hub.Join()!);
        await watcher.NextAsync();
        Assert.DoesNotContain("secret", watcher.Text, StringComparison.Ordinal);
        Assert.DoesNotContain("docs", watcher.Text, StringComparison.Ordinal);
        open.Insert(4, "a secret");
        await open.FrameAsync();
        await watcher.NextAsync();
        Assert.Contains("0/4", watcher.Text, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", watcher.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Closed_hub_ends_every_stream_and_takes_no_viewer()
    {
        await using var watcher = await WatchAsync();
        var closing = _pipeline.Hub.CloseAsync().AsTask();
        Assert.Null(await watcher.NextAsync());
        Assert.Null(_pipeline.Hub.Join());
        await _pipeline.Time.DueWithinAsync(Bounds.FrameInterval);
        _pipeline.Time.Advance(Bounds.FrameInterval);
        await closing;
    }

    [Fact]
    public void Only_so_many_may_watch()
    {
        var viewers = Enumerable.Range(0, Bounds.Viewers).Select(_ => _pipeline.Hub.Join()).ToList();
        Assert.DoesNotContain(null, viewers);
        Assert.Null(_pipeline.Hub.Join());
        viewers[0]!.Dispose();
        Assert.NotNull(_pipeline.Hub.Join());
    }

    private static IEnumerable<JsonElement> Entries(JsonElement log) => log.GetProperty("entries").EnumerateArray();

    private async Task LookAgainAsync()
    {
        _pipeline.Time.Advance(Bounds.StateInterval);
        await _pipeline.Time.DueWithinAsync(Bounds.FrameInterval);
    }

    private async Task<Watcher> WatchAsync()
    {
        var watcher = new Watcher(_pipeline.Hub.Join()!);
        Assert.Equal("snapshot", (await watcher.NextAsync())!.Value[0].Name);
        await _pipeline.Time.DueWithinAsync(Bounds.FrameInterval);
        return watcher;
    }
}
