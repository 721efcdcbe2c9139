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

    public MessageRoomTests() => _room = new MessageRoom(180 * MiB, _time) { CallBytesMax = 400 * MiB };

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
        await stream.ReserveInAdvanceAsync(6 * MiB, presentBytes: 0, default);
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

    [Fact]
    public async Task Call_that_could_never_fit_is_rejected_without_waiting_and_for_good()
    {
        var (call, _) = Reserve(100 * MiB);
        await call.ReserveAsync(99 * MiB, presentBytes: 0, default);
        AssertTooLarge(() => _ = call.ReserveAsync(2 * MiB, presentBytes: 0, default).AsTask());
        AssertTooLarge(() => Reserve(134 * MiB));
        Assert.False(_room.Messages.IsWaitedFor);
    }

    [Fact]
    public async Task Reservations_that_wait_together_count_together()
    {
        Reserve(20 * MiB);
        var (call, waiting) = Reserve(100 * MiB);
        AssertTooLarge(() => _ = call.ReserveMessageAsync(100 * MiB, default).AsTask());
        _time.Advance(MessageRoom.WaitMax);
        await AssertRejectedAsync(waiting);
    }

    [Fact]
    public async Task Estimate_above_the_limit_is_cut_down_and_rejects_nothing()
    {
        var call = Begin();
        await call.ReserveInAdvanceAsync(1000 * MiB, presentBytes: 0, default);
        await call.ReserveAsync(399 * MiB, presentBytes: 0, default);
        Assert.Equal(400 * MiB, _room.ReservedBytes);
    }

    [Fact]
    public async Task Request_that_has_been_read_does_not_wait_for_the_copies_of_its_rows()
    {
        var call = Begin();
        await call.ReserveRequestAsync(5 * MiB, presentBytes: 0, default);
        Assert.False(Reserve(10 * MiB).Reserved.IsCompleted);
        Assert.True(call.ReserveMessageAsync(5 * MiB, default).AsTask().IsCompletedSuccessfully);
    }

    [Fact]
    public void Step_is_stopped_as_it_outgrows_the_limit_or_the_free_memory()
    {
        var first = new ScratchMemory(Begin());
        first.GrowTo(55 * MiB);
        var second = new ScratchMemory(Begin());
        second.GrowTo(8 * MiB);
        Assert.True(Assert.Throws<MiniMilvusException>(() => second.Add(MiB)).IsRetriable);
        first.GrowTo(399 * MiB);
        AssertTooLarge(() => first.Add(9 * MiB));
    }

    [Fact]
    public async Task Steps_of_one_call_reuse_their_memory()
    {
        var step = new ScratchMemory(Begin());
        for (var i = 0; i < 3; i++)
        {
            step.GrowTo(300 * MiB);
            step.Add(MiB);
            await step.SettleAsync(default);
            step.Release();
        }

        Assert.Equal(301 * MiB, _room.Messages.Used);
    }

    private static void AssertTooLarge(Action reserve)
    {
        var error = Assert.Throws<MiniMilvusException>(reserve);
        Assert.Equal((false, ErrorReason.MessageTooLarge), (error.IsRetriable, error.Reason));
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
