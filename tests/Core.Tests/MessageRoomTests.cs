using MiniMilvus.Core.Memory;

namespace MiniMilvus.Core.Tests;

public sealed class MessageRoomTests : IDisposable
{
    private const long Large = 10 << 20;

    private MessageRoom.Share? _call;

    public void Dispose() => _call?.Dispose();

    [Fact]
    public async Task Large_messages_wait_in_turn_until_there_is_room_with_their_copies()
    {
        var room = new MessageRoom(bytesMax: 6 * Large, () => _call);
        var (first, second, third) = (Enter(room, Large), Enter(room, Large), Enter(room, Large));
        Assert.True(first.Entered.IsCompletedSuccessfully && second.Entered.IsCompletedSuccessfully);
        Assert.False(third.Entered.IsCompleted);
        var fourth = Enter(room, Large / 2);
        first.Share.Dispose();
        await third.Entered;
        Assert.False(fourth.Entered.IsCompleted);
        second.Share.Dispose();
        await fourth.Entered;
    }

    [Fact]
    public async Task A_message_that_is_larger_than_all_the_room_goes_alone()
    {
        var room = new MessageRoom(bytesMax: Large, () => _call);
        var (first, second) = (Enter(room, 2 * Large), Enter(room, 2 * Large));
        Assert.True(first.Entered.IsCompletedSuccessfully);
        Assert.False(second.Entered.IsCompleted);
        first.Share.Dispose();
        await second.Entered;
    }

    [Fact]
    public async Task A_call_that_holds_room_never_waits_for_itself()
    {
        var room = new MessageRoom(bytesMax: 3 * Large, () => _call);
        var (first, other) = (Enter(room, Large), Enter(room, Large));
        Assert.False(other.Entered.IsCompleted);
        _call = first.Share;
        await room.EnterAsync(Large, CancellationToken.None);
        first.Share.Dispose();
        await other.Entered;
    }

    [Fact]
    public async Task A_call_that_gives_up_makes_way_for_those_behind_it()
    {
        var room = new MessageRoom(bytesMax: 6 * Large, () => _call);
        var first = Enter(room, Large);
        using var patience = new CancellationTokenSource();
        var tooLarge = Enter(room, 3 * Large, patience.Token);
        var behind = Enter(room, Large);
        Assert.False(behind.Entered.IsCompleted);
        await patience.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => tooLarge.Entered);
        await behind.Entered;
        first.Share.Dispose();
    }

    [Fact]
    public void Small_messages_and_those_of_no_call_need_no_room()
    {
        var room = new MessageRoom(bytesMax: 1, () => _call);
        Assert.True(Enter(room, 2 * Large).Entered.IsCompletedSuccessfully);
        Assert.True(Enter(room, MessageRoom.SmallBytes).Entered.IsCompletedSuccessfully);
        _call = null;
        var outside = room.EnterAsync(Large, CancellationToken.None).AsTask();
        Assert.True(outside.IsCompletedSuccessfully);
    }

    [Fact]
    public async Task Messages_of_one_call_are_admitted_together_and_a_call_that_ended_holds_nothing()
    {
        var room = new MessageRoom(bytesMax: 3 * Large, () => _call);
        var budget = new MemoryBudget(1, () => 0) { Messages = room };
        var (first, ended, waiting) = (Enter(room, Large), Enter(room, Large), Enter(room, Large));
        var again = room.EnterAsync(Large, CancellationToken.None).AsTask();
        ended.Share.Dispose();
        first.Share.Dispose();
        await Task.WhenAll(ended.Entered, waiting.Entered, again).WaitAsync(TimeSpan.FromMinutes(1));
        Assert.Equal(6 * Large, budget.ReservedBytes);
        room.Leave();
        Assert.Equal(0, budget.ReservedBytes);
    }

    private (MessageRoom.Share Share, Task Entered) Enter(MessageRoom room, long bytes, CancellationToken ct = default)
    {
        _call = new MessageRoom.Share(room);
        return (_call, room.EnterAsync(bytes, ct).AsTask());
    }
}
