using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Coordinator.Tests;

public sealed class TimestampOracleTests
{
    [Fact]
    public async Task Granted_timestamps_increase_and_never_overlap()
    {
        using var world = new World();
        var role = await world.StartAsync();
        var last = Timestamp.Zero;
        for (var i = 1; i <= 1000; i++)
        {
            var range = await role.AllocateTimestampsAsync(i, default);
            Assert.True(range.First > last, $"grant {i}: {range.First} after {last} (T8)");
            last = range.Last;
        }
    }

    [Fact]
    public async Task Timestamps_after_a_restart_are_above_every_grant_even_if_the_clock_went_back()
    {
        using var world = new World();
        var before = await (await world.StartAsync()).AllocateTimestampsAsync(10, default);
        world.Time.WallStep -= TimeSpan.FromHours(1);
        var after = await (await world.StartAsync()).AllocateTimestampsAsync(1, default);
        Assert.True(after.First > before.Last, $"{after.First} must be above {before.Last} (T6)");
    }

    /// <summary>Ages that are measured in timestamps go on, and the oracle comes back to the clock.</summary>
    [Fact]
    public async Task Timestamps_run_at_half_speed_while_the_clock_is_behind_them()
    {
        using var world = new World();
        var role = await world.StartAsync();
        var before = (await role.AllocateTimestampsAsync(1, default)).First;
        world.Time.WallStep -= TimeSpan.FromHours(1);
        for (var minute = 0; minute < 60; minute++)
        {
            world.Time.Advance(TimeSpan.FromMinutes(1));
            var now = (await role.AllocateTimestampsAsync(1, default)).First;
            Assert.Equal((minute + 1) * 30_000, now.UnixMilliseconds - before.UnixMilliseconds);
        }

        world.Time.Advance(TimeSpan.FromHours(1) + TimeSpan.FromSeconds(1));
        Assert.Equal(
            world.Time.GetUtcNow().ToUnixTimeMilliseconds(), (await role.AllocateTimestampsAsync(1, default)).First.UnixMilliseconds);
    }

    [Fact]
    public async Task Timestamps_ahead_of_the_clock_cost_one_write_per_window()
    {
        using var world = new World();
        var role = await world.StartAsync();
        await role.AllocateTimestampsAsync(1, default);
        world.Time.WallStep -= TimeSpan.FromHours(1);
        var writes = world.Meta.Writes;
        for (var second = 0; second < 600; second++)
        {
            world.Time.Advance(TimeSpan.FromSeconds(1));
            await role.AllocateTimestampsAsync(1, default);
        }

        // 300 s of timestamps; the window is 10 s, and the first writes reach less far.
        Assert.InRange(world.Meta.Writes - writes, 1, 45);
    }

    [Fact]
    public async Task Repeated_restarts_do_not_move_timestamps_ahead_of_the_clock()
    {
        using var world = new World();
        var last = Timestamp.Zero;
        for (var i = 0; i < 20; i++)
        {
            var first = (await (await world.StartAsync()).AllocateTimestampsAsync(1, default)).First;
            Assert.True(first > last, $"{first} after {last} (T6)");
            last = first;
        }

        // Each restart begins at the limit of the one before it; the window is 10 s.
        Assert.InRange(last.UnixMilliseconds - world.Time.GetUtcNow().ToUnixTimeMilliseconds(), 0, 12_000);
    }

    [Fact]
    public async Task Grants_within_a_window_write_nothing()
    {
        using var world = new World();
        var role = await world.StartAsync();
        await role.AllocateTimestampsAsync(1, default);
        var writes = world.Meta.Writes;
        for (var i = 0; i < 100; i++)
        {
            await role.AllocateTimestampsAsync(100, default);
        }

        Assert.Equal(writes, world.Meta.Writes);
        world.Time.WallStep += TimeSpan.FromSeconds(30);
        await role.AllocateTimestampsAsync(1, default);
        Assert.Equal(writes + 1, world.Meta.Writes);
    }

    [Fact]
    public async Task Burst_larger_than_the_counter_continues_in_later_milliseconds()
    {
        using var world = new World();
        var role = await world.StartAsync();
        var last = Timestamp.Zero;
        for (var i = 0; i < 20; i++)
        {
            var range = await role.AllocateTimestampsAsync(60_000, default);
            Assert.True(range.First > last);
            last = range.Last;
        }

        Assert.True(last.UnixMilliseconds > world.Time.GetUtcNow().ToUnixTimeMilliseconds());
    }

    [Fact]
    public async Task Lost_reply_of_a_window_write_does_not_stop_the_oracle()
    {
        using var world = new World();
        var role = await world.StartAsync();
        world.Time.WallStep += TimeSpan.FromMinutes(1);
        world.Meta.LoseNextReply = true;
        await Assert.ThrowsAsync<MiniMilvusException>(async () => await role.AllocateTimestampsAsync(1, default));
        var range = await role.AllocateTimestampsAsync(1, default);
        Assert.True(range.First > Timestamp.Zero);
    }

    [Fact]
    public async Task Replaced_oracle_stops_granting()
    {
        using var world = new World();
        var old = await world.StartAsync();
        await old.AllocateTimestampsAsync(1, default);
        var young = await world.StartAsync();
        await young.AllocateTimestampsAsync(1, default);
        world.Time.WallStep += TimeSpan.FromMinutes(1);
        await young.AllocateTimestampsAsync(1, default);
        var e = await Assert.ThrowsAsync<MiniMilvusException>(async () => await old.AllocateTimestampsAsync(1, default));
        Assert.Equal(ErrorKind.Fenced, e.Kind);
    }

    /// <summary>It has persisted timestamps ahead, and they are below those of its successor (T8).</summary>
    [Fact]
    public async Task Coordinator_whose_ownership_may_have_ended_grants_none_of_the_timestamps_that_it_has_left()
    {
        using var world = new World();
        var old = await world.StartAsync();
        await old.RegisterAsync("streamingnode", "a", world.Stop);
        await old.AllocateTimestampsAsync(1, default);
        var claim = world.Claim;
        await (await world.StartAsync()).AllocateTimestampsAsync(1, default);
        claim.IsHeld = false;
        var read = await Assert.ThrowsAsync<MiniMilvusException>(async () => await old.AllocateTimestampsAsync(1, default));
        var tick = await Assert.ThrowsAsync<MiniMilvusException>(
            async () => await old.AllocateTicksAsync(old.PChannels[0], new Term(1), 1, default));
        Assert.Equal((ErrorKind.Unavailable, ErrorKind.Unavailable), (read.Kind, tick.Kind));
    }

    [Fact]
    public async Task Ticks_are_refused_to_a_stale_term()
    {
        using var world = new World();
        var role = await world.StartAsync();
        await role.RegisterAsync("streamingnode", "a", world.Stop);
        var channel = role.PChannels[0];
        var range = await role.AllocateTicksAsync(channel, new Term(1), 1, default);
        Assert.True(range.First > Timestamp.Zero);
        var newest = await role.ReportErrorAsync(new(channel, new Term(1), 0, "a"), default);
        Assert.Equal(new Term(2), newest.Term);
        var e = await Assert.ThrowsAsync<MiniMilvusException>(async () => await role.AllocateTicksAsync(channel, new Term(1), 1, default));
        Assert.Equal(ErrorKind.Fenced, e.Kind);
    }
}
