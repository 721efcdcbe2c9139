using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.StreamingNode.Append;

namespace MiniMilvus.StreamingNode.Tests;

/// <summary>
/// An append that is sent again because its reply was lost is applied once, by the owner that has it and by the next one (W14).
/// </summary>
public sealed class RepeatedAppendTests
{
    private static readonly AppendId s_id = new(77, 1);

    public static TheoryData<MessageBody[]> Appends => [new([OwnerWorld.Rows(0, 2)]), new([OwnerWorld.Delete(0), OwnerWorld.Rows(0, 1)])];

    [Theory]
    [MemberData(nameof(Appends))]
    public async Task Repeated_append_gets_its_first_answer_and_is_written_once(MessageBody[] bodies)
    {
        await using var world = new OwnerWorld();
        var owner = await world.OpenAsync();
        var first = await AppendAsync(owner, bodies);
        var before = world.Log.Count;
        var again = await AppendAsync(owner, bodies, first.Tick);
        Assert.Equal((first.Tick, first.Position), (again.Tick, again.Position));
        Assert.Equal(before, world.Log.Count);
        Assert.True((await AppendAsync(owner, bodies, id: new AppendId(77, 2))).Tick > first.Tick, "another append is another append");
    }

    [Fact]
    public async Task Repeated_append_waits_for_the_first_one_to_be_durable()
    {
        await using var world = new OwnerWorld();
        var owner = await world.OpenAsync();
        await AppendAsync(owner, [OwnerWorld.Rows(9, 1)], id: new AppendId(77, 9));
        world.Log.IsInstant = false;
        var first = AppendAsync(owner, [OwnerWorld.Rows(0, 1)]);
        var again = AppendAsync(owner, [OwnerWorld.Rows(0, 1)], new Timestamp(1));
        while (world.Log.Count == world.Log.Durable)
        {
            await Task.Yield();
        }

        Assert.False(first.IsCompleted || again.IsCompleted);
        world.Log.Release(1);
        Assert.Equal((await first).Position, (await again).Position);
        Assert.Equal(world.Log.Durable, world.Log.Count);
    }

    [Theory]
    [MemberData(nameof(Appends))]
    public async Task Next_owner_recognises_a_repeated_append_from_the_log(MessageBody[] bodies)
    {
        await using var world = new OwnerWorld();
        var first = await AppendAsync(await world.OpenAsync(), bodies);
        var next = await world.OpenAsync(term: 2, withCollection: false);
        var before = world.Log.Count;
        Assert.Equal((first.Tick, first.Position),
            await AppendAsync(next, bodies, new Timestamp(1)) is var again ? (again.Tick, again.Position) : default);
        Assert.Equal(before, world.Log.Count);
    }

    [Fact]
    public async Task Next_owner_applies_a_repeated_transaction_that_its_predecessor_did_not_finish()
    {
        await using var world = new OwnerWorld();
        MessageBody[] bodies = [OwnerWorld.Delete(0), OwnerWorld.Rows(0, 1)];
        await AppendAsync(await world.OpenAsync(), bodies);
        world.Log.CutTo(world.Log.Count - 1);
        var next = await world.OpenAsync(term: 2, withCollection: false);
        await AppendAsync(next, bodies, new Timestamp(1));
        Assert.Single(await world.StoredAsync(), m => m.Body is CommitTransactionBody);
    }

    /// <summary>The log takes a batch whole, also when nobody waits for it any more.</summary>
    [Fact]
    public async Task Append_that_a_stopping_owner_leaves_to_the_log_is_unknown_and_not_written_again()
    {
        await using var world = new OwnerWorld();
        var owner = await world.OpenAsync();
        MessageBody[] bodies = [OwnerWorld.Delete(0), OwnerWorld.Rows(0, 1)];
        var before = world.Log.Count;
        world.Log.Told = new TaskCompletionSource().Task;
        var first = AppendAsync(owner, bodies);
        while (world.Log.Count == before)
        {
            await Task.Yield();
        }

        await world.StopAsync(owner);
        Assert.Equal(ErrorKind.OutcomeUnknown, (await Assert.ThrowsAsync<MiniMilvusException>(() => first)).Kind);
        world.Log.Told = Task.CompletedTask;
        await AppendAsync(await world.OpenAsync(term: 2, withCollection: false), bodies, new Timestamp(1));
        Assert.Single(await world.StoredAsync(), m => m.Body is CommitTransactionBody);
    }

    [Fact]
    public async Task Repeated_flush_names_the_segments_that_it_sealed()
    {
        await using var world = new OwnerWorld();
        var owner = await world.OpenAsync();
        await AppendAsync(owner, [OwnerWorld.Rows(0, 1)], id: new AppendId(77, 9));
        MessageBody[] flush = [new ManualFlushBody(OwnerWorld.Collection, [])];
        var first = await AppendAsync(owner, flush);
        var next = await world.OpenAsync(term: 2, withCollection: false);
        Assert.Equal([Assert.Single(first.Sealed)], (await AppendAsync(next, flush, new Timestamp(1))).Sealed.ToArray());
    }

    [Fact]
    public async Task Repeated_append_older_than_the_remembered_ones_is_refused_as_unknown()
    {
        await using var world = new OwnerWorld { Options = new StreamingNodeOptions { RecentAppendsMax = 2 } };
        var owner = await world.OpenAsync();
        var forgotten = await AppendAsync(owner, [OwnerWorld.Rows(0, 1)]);
        var last = forgotten;
        for (var i = 2; i <= 4; i++)
        {
            last = await AppendAsync(owner, [OwnerWorld.Rows(i, 1)], id: new AppendId(77, i));
        }

        var before = world.Log.Count;
        var refused = await Assert.ThrowsAsync<MiniMilvusException>(
            () => AppendAsync(owner, [OwnerWorld.Rows(0, 1)], new Timestamp(forgotten.Tick.Value - 1)));
        Assert.Equal((ErrorKind.OutcomeUnknown, ErrorReason.CannotDeduplicate, false), (refused.Kind, refused.Reason, refused.IsRetriable));
        Assert.Equal(before, world.Log.Count);
        Assert.True((await AppendAsync(owner, [OwnerWorld.Rows(9, 1)], last.Tick, new AppendId(77, 5))).Tick > last.Tick);
    }

    [Fact]
    public async Task Owner_of_a_truncated_log_reports_earlier_appends_as_unknown()
    {
        await using var world = new OwnerWorld();
        var first = await AppendAsync(await world.OpenAsync(), [OwnerWorld.Rows(0, 1)]);
        await world.Log.TruncateAsync("", first.Position.Next, default);
        var next = await world.OpenAsync(term: 2);
        var refused = await Assert.ThrowsAsync<MiniMilvusException>(() => AppendAsync(next, [OwnerWorld.Rows(0, 1)], new Timestamp(1)));
        Assert.Equal(ErrorKind.OutcomeUnknown, refused.Kind);
    }

    private static Task<Written> AppendAsync(ChannelOwner owner, MessageBody[] bodies, Timestamp? since = null, AppendId? id = null) =>
        owner.AppendAsync(OwnerWorld.Channel, [.. bodies], new AppendAttempt(id ?? s_id, since), default).AsWrittenAsync();
}
