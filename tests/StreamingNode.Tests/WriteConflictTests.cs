using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.StreamingNode.Append;
using static MiniMilvus.StreamingNode.Tests.OwnerWorld;

namespace MiniMilvus.StreamingNode.Tests;

/// <summary>S13: the owner rejects an append whose read is out of date.</summary>
public sealed class WriteConflictTests
{
    public static TheoryData<MessageBody[]> WritesOfKey1 => [new([Rows(1, 1)]), new([Delete(1)]), new([Delete(1), Rows(1, 1)])];

    [Theory]
    [MemberData(nameof(WritesOfKey1))]
    public async Task Partial_upsert_is_rejected_only_if_its_key_was_written_after_its_read(MessageBody[] write)
    {
        await using var world = new OwnerWorld();
        var owner = await world.OpenAsync();
        var tick = (await owner.AppendAsync(Channel, [.. write], default)).Tick;
        await owner.AppendAsync(Channel, [Rows(5, 2)], default);
        await AssertRejectedAsync(world, () => PartialUpsertAsync(owner, 1, new Timestamp(tick.Value - 1)));
        await PartialUpsertAsync(owner, 2, new Timestamp(tick.Value - 1));
        await PartialUpsertAsync(owner, 1, tick);
    }

    [Fact]
    public async Task Delete_by_expression_conflicts_with_a_partial_upsert_but_not_with_a_full_one()
    {
        await using var world = new OwnerWorld();
        var owner = await world.OpenAsync();
        var readAt = await owner.SignalAsync(default, default);
        await owner.AppendAsync(Channel, [Delete(1), Rows(1, 1)], default);
        await PartialUpsertAsync(owner, 2, readAt);
        await DeleteAsync(1);
        await AssertRejectedAsync(world, () => DeleteAsync(2));

        async Task DeleteAsync(long key) =>
            await owner.AppendAsync(Channel, [Delete(key) with { MatchedAt = readAt, IfUnchangedSince = readAt }], default);
    }

    [Fact]
    public async Task Read_from_before_a_takeover_is_a_conflict()
    {
        await using var world = new OwnerWorld();
        var readAt = await (await world.OpenAsync()).SignalAsync(default, default);
        var next = await world.OpenAsync(term: 2, withCollection: false);
        await AssertRejectedAsync(world, () => PartialUpsertAsync(next, 1, readAt));
        await PartialUpsertAsync(next, 1, await next.SignalAsync(default, default));
    }

    [Fact]
    public async Task Read_from_before_a_forgotten_write_is_a_conflict()
    {
        await using var world = new OwnerWorld { Options = new() { RecentKeysMax = 4 } };
        var owner = await world.OpenAsync();
        var readAt = await owner.SignalAsync(default, default);
        var forgotten = (await owner.AppendAsync(Channel, [Rows(1, 1)], default)).Tick;
        await owner.AppendAsync(Channel, [Rows(10, 4)], default);
        await AssertRejectedAsync(world, () => PartialUpsertAsync(owner, 1, readAt));
        await AssertRejectedAsync(world, () => PartialUpsertAsync(owner, 10, forgotten));
        await PartialUpsertAsync(owner, 1, forgotten);
    }

    /// <summary>W14. A conflict would make the proxy apply an array append twice.</summary>
    [Fact]
    public async Task Repeated_partial_upsert_gets_its_first_answer_and_no_conflict()
    {
        await using var world = new OwnerWorld();
        var owner = await world.OpenAsync();
        var (readAt, id) = (await owner.SignalAsync(default, default), new AppendId(77, 1));
        var first = await PartialUpsertAsync(owner, 1, readAt, new AppendAttempt(id));
        Assert.Equal(first, await PartialUpsertAsync(owner, 1, readAt, new AppendAttempt(id, readAt)));
        var next = await world.OpenAsync(term: 2, withCollection: false);
        Assert.Equal(first, await PartialUpsertAsync(next, 1, readAt, new AppendAttempt(id, readAt)));
    }

    [Fact]
    public void String_keys_conflict_only_if_text_and_collection_are_equal()
    {
        var keys = new RecentKeys(8, Timestamp.Zero);
        keys.Add(Collection, Key("ab"), new Timestamp(2));
        Assert.True(keys.MayContain(Collection, Key("ab"), new Timestamp(1)));
        Assert.False(keys.MayContain(Collection, Key("ba"), new Timestamp(1)));
        Assert.False(keys.MayContain(new Core.CollectionId(8), Key("ab"), new Timestamp(1)));

        static StringColumn Key(string text) => new(default, new[] { text });
    }

    private static async Task<Timestamp> PartialUpsertAsync(
        ChannelOwner owner, int key, Timestamp readAt, AppendAttempt attempt = default) =>
        (await owner.AppendAsync(Channel, [Delete(key) with { IfUnchangedSince = readAt }, Rows(key, 1)], attempt, default)).Tick;

    private static async Task AssertRejectedAsync(OwnerWorld world, Func<Task> append)
    {
        var entries = world.Log.Count;
        Assert.Equal(ErrorReason.WriteConflict, (await Assert.ThrowsAsync<MiniMilvusException>(append)).Reason);
        Assert.Equal(entries, world.Log.Count);
    }
}
