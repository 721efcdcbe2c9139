using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;

namespace MiniMilvus.Core.Tests;

public sealed class MessageRoomTests
{
    private const long MiB = 1 << 20;

    private readonly ManualTime _time = new();
    private readonly List<CallMemory> _disconnected = [];

    /// <summary>Has 60 MiB for messages, which is 20 MiB with their copies, and 32 MiB in each other quota.</summary>
    private readonly MessageRoom _room;

    public MessageRoomTests() => _room = new MessageRoom(180 * MiB, _time);

    [Fact]
    public async Task Large_messages_wait_in_turn_until_there_is_room_with_their_copies()
    {
        var (first, second, third) = (Reserve(10 * MiB), Reserve(10 * MiB), Reserve(10 * MiB));
        Assert.True(first.Reserved.IsCompletedSuccessfully && second.Reserved.IsCompletedSuccessfully);
        Assert.False(third.Reserved.IsCompleted);
        var fourth = Reserve(5 * MiB);
        first.Call.Dispose();
        await third.Reserved;
        Assert.False(fourth.Reserved.IsCompleted);
        second.Call.Dispose();
        await fourth.Reserved;
    }

    [Fact]
    public async Task Message_larger_than_the_quota_runs_alone_and_never_waits_for_itself()
    {
        var (first, second) = (Reserve(50 * MiB), Reserve(50 * MiB));
        Assert.True(first.Reserved.IsCompletedSuccessfully);
        Assert.True(first.Call.ReserveMessageAsync(50 * MiB, default).AsTask().IsCompletedSuccessfully);
        Assert.False(second.Reserved.IsCompleted);
        first.Call.Dispose();
        await second.Reserved;
    }

    [Fact]
    public async Task Calls_that_hold_memory_and_need_more_neither_exceed_the_quota_nor_wait_for_each_other()
    {
        var (first, second) = (Reserve(5 * MiB).Call, Reserve(5 * MiB).Call);
        var firstResult = first.ReserveMessageAsync(12 * MiB, default).AsTask();
        var secondResult = second.ReserveMessageAsync(12 * MiB, default).AsTask();
        Assert.False(firstResult.IsCompleted);
        await secondResult;
        second.Dispose();
        await firstResult;

        Assert.Equal(51 * MiB, _room.Messages.Peak);
        first.Dispose();
        Assert.Equal(0, _room.ReservedBytes);
    }

    [Fact]
    public async Task Call_that_gives_up_makes_way_for_those_behind_it()
    {
        Reserve(10 * MiB);
        using var patience = new CancellationTokenSource();
        var tooLarge = Begin().ReserveMessageAsync(30 * MiB, patience.Token).AsTask();
        var behind = Reserve(10 * MiB);
        Assert.False(behind.Reserved.IsCompleted);
        await patience.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => tooLarge);
        await behind.Reserved;
    }

    [Fact]
    public async Task Wait_continues_while_other_calls_finish_and_otherwise_ends_with_the_retriable_error()
    {
        Reserve(10 * MiB);
        var finishing = Reserve(10 * MiB);
        var waiting = Reserve(15 * MiB);
        finishing.Call.Dispose();
        _time.Advance(MessageRoom.WaitMax);
        await _time.ArmedAsync(MessageRoom.WaitMax);
        Assert.True(_room.Messages.IsWaitedFor);

        _time.Advance(MessageRoom.WaitMax);
        await AssertRejectedAsync(waiting.Reserved);
    }

    [Fact]
    public async Task Call_is_rejected_at_once_if_the_waiting_calls_hold_too_much()
    {
        Reserve(20 * MiB);
        var waiting = Begin().ReserveMessageAsync(20 * MiB, presentBytes: 20 * MiB, default).AsTask();
        await AssertRejectedAsync(Begin().ReserveMessageAsync(20 * MiB, presentBytes: 20 * MiB, default).AsTask());
        Assert.False(waiting.IsCompleted);
    }

    [Fact]
    public void Small_messages_are_counted_but_do_not_wait_behind_large_ones()
    {
        Reserve(20 * MiB);
        Reserve(20 * MiB);
        var before = _room.ReservedBytes;
        Assert.True(Reserve(MessageRoom.SmallBytes).Reserved.IsCompletedSuccessfully);
        Assert.Equal(before + CallMemory.OverheadBytes + (3 * MessageRoom.SmallBytes), _room.ReservedBytes);
    }

    [Fact]
    public async Task Response_without_a_reservation_is_counted_until_it_is_sent_and_keeps_new_calls_out_if_it_does_not_fit()
    {
        Reserve(20 * MiB);
        var sent = new TaskCompletionSource();
        var sending = Begin().SendAsync(sent.Task, 20 * MiB);
        Assert.True(Assert.Throws<MiniMilvusException>(_room.RequireRoomForCall).IsRetriable);
        sent.SetResult();
        await sending;
        _room.RequireRoomForCall();
    }

    [Fact]
    public void Stalled_client_is_disconnected_only_when_its_memory_is_needed()
    {
        var never = new TaskCompletionSource().Task;
        var (stalled, slow) = (Reserve(MiB).Call, Reserve(15 * MiB).Call);
        _ = stalled.SendAsync(never, MiB);
        _ = slow.SendAsync(never, 15 * MiB);
        Begin();
        _ = _room.BeginStream().SendAsync(never, MiB);
        _time.Advance(TimeSpan.FromSeconds(15));
        Reserve(MiB);
        Assert.Empty(_disconnected);

        Reserve(10 * MiB);
        Assert.Equal([stalled], _disconnected);
    }

    [Fact]
    public async Task Stream_releases_each_page_and_counts_it_once()
    {
        Begin();
        var stream = _room.BeginStream();
        Assert.True(stream.TryAdd(MiB));
        await stream.ReserveInAdvanceAsync(2 * MiB, default);
        await _room.Current.ReserveMessageAsync(2 * MiB, default);
        Assert.Equal((7 * MiB, 0), (_room.Streams.Used, _room.Messages.Used));
        stream.ReleaseMessages();
        Assert.Equal(MiB, _room.Streams.Used);
    }

    [Fact]
    public async Task Call_that_has_ended_reserves_nothing()
    {
        var (first, ended) = (Reserve(20 * MiB), Reserve(20 * MiB));
        ended.Call.Dispose();
        first.Call.Dispose();
        await ended.Reserved;
        await ended.Call.ReserveMessageAsync(MiB, default);
        Assert.Equal(0, _room.ReservedBytes);
    }

    private static async Task AssertRejectedAsync(Task reserving)
    {
        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => reserving);
        Assert.Equal((true, ErrorReason.RateLimited), (error.IsRetriable, error.Reason));
    }

    private CallMemory Begin()
    {
        CallMemory call = null!;
        call = _room.BeginCall(() => _disconnected.Add(call));
        return call;
    }

    private (CallMemory Call, Task Reserved) Reserve(long bytes)
    {
        var call = Begin();
        return (call, call.ReserveMessageAsync(bytes, default).AsTask());
    }
}
