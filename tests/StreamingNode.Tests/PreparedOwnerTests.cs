using MiniMilvus.Core;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.StreamingNode.Append;
using MiniMilvus.StreamingNode.Recovery;

namespace MiniMilvus.StreamingNode.Tests;

/// <summary>A node that takes a channel over has read its log while the old owner still worked.</summary>
public sealed class PreparedOwnerTests
{
    [Fact]
    public async Task New_owner_reads_only_what_came_after_it_prepared_and_knows_all_appends()
    {
        await using var world = new OwnerWorld();
        var old = await world.OpenAsync();
        var early = await AppendAsync(old, 1);
        var (prepared, until) = await PrepareAsync(world);
        var late = await AppendAsync(old, 2);
        var next = await world.OpenAsync(term: 2, withCollection: false, prepared);
        Assert.Equal(until, world.Log.LastReadFrom);
        Assert.Equal(late.Position, (await AppendAsync(next, 2, early.Tick)).Position);
        Assert.Equal(early.Position, (await AppendAsync(next, 1, new Timestamp(1))).Position);
    }

    [Fact]
    public async Task New_owner_begins_anew_where_the_log_was_truncated_beyond_what_it_had_read()
    {
        await using var world = new OwnerWorld();
        var old = await world.OpenAsync();
        var (prepared, _) = await PrepareAsync(world);
        await AppendAsync(old, 1);
        var late = await AppendAsync(old, 2);
        await world.Log.TruncateAsync("", late.Position, default);
        var next = await world.OpenAsync(term: 2, withCollection: true, prepared);
        Assert.Equal(LogPosition.Beginning, world.Log.LastReadFrom);
        Assert.Equal(late.Position, (await AppendAsync(next, 2, late.Tick)).Position);
    }

    private static async Task<(ChannelRecovery Recovery, LogPosition Until)> PrepareAsync(OwnerWorld world)
    {
        var (recovery, until) = (new ChannelRecovery(OwnerWorld.PChannel, [], world.Options), new LogPosition(0, world.Log.Durable));
        await recovery.ReplayAsync(world.Log, until, default);
        return (recovery, until);
    }

    private static Task<Written> AppendAsync(ChannelOwner owner, long number, Timestamp? since = null) => owner.AppendAsync(
        OwnerWorld.Channel, [OwnerWorld.Rows((int)number, 1)], new AppendAttempt(new AppendId(77, number), since), default)
        .AsWrittenAsync();
}
