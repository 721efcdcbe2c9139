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

        Task DeleteAsync(long key) => AppendAsync(owner, new(readAt, Against.PartialUpserts), Delete(key) with { MatchedAt = readAt });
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

    [Fact]
    public async Task Writes_of_other_shards_that_overflow_the_history_cause_no_conflict()
    {
        await using var world = new OwnerWorld { Options = new() { RecentKeysMax = 4 } };
        var owner = await world.OpenAsync();
        var other = Core.VChannel.Of(PChannel, Collection, 1);
        await owner.AppendAsync(other, [new CreateCollectionBody(Collection, Schema)], default);
        var readAt = await owner.SignalAsync(default, default);
        await owner.AppendAsync(other, [Rows(10, 8)], default);
        await PartialUpsertAsync(owner, 1, readAt);
    }

    [Fact]
    public async Task Younger_writes_yield_to_a_turn_until_it_ends_or_expires()
    {
        var time = new ManualTime();
        await using var world = new OwnerWorld { Time = time };
        var owner = await world.OpenAsync();
        var since = await owner.SignalAsync(default, default);
        var turn = new Turn(since, FilterFootprint.Of(Partition), TimeSpan.FromSeconds(5));
        owner.Turns.Reserve(Channel, turn);
        var older = new AppendCondition(await owner.SignalAsync(default, default), Against.PartialUpserts) { Filter = turn.Filter };

        Assert.Equal(StaleCause.Turn, await CauseAsync(older));
        Assert.Equal(StaleCause.Turn, await CauseAsync(new AppendCondition(older.ReadAt, Against.AllWrites)));
        for (var other = 0; other < 1100; other++) // More than the history of replacements holds.
        {
            var now = await owner.SignalAsync(default, default);
            Assert.Null(await CauseAsync(older with { ReadAt = now, Filter = FilterFootprint.Of(new Core.PartitionId(9)) }));
        }

        Assert.Null(await CauseAsync(older with { WaitsSince = since }));
        time.Advance(TimeSpan.FromSeconds(6));
        Assert.Equal(StaleCause.Rows, await CauseAsync(older));

        async Task<StaleCause?> CauseAsync(AppendCondition condition) =>
            (await owner.AppendAsync(Channel, [], new AppendAttempt { Condition = condition }, default) as Stale)?.Cause;
    }

    [Fact]
    public async Task Replacement_conflicts_with_an_import_into_its_partition()
    {
        await using var world = new OwnerWorld();
        var owner = await world.OpenAsync();
        var condition = new AppendCondition(await owner.SignalAsync(default, default), Against.PartialUpserts);
        await owner.AppendAsync(Channel, [Rows(1, 1) with { Partition = Partition.Part(1) }], default);
        await AssertRejectedAsync(world, () => AppendAsync(owner, condition with { Filter = FilterFootprint.Of(Partition) }));
        await AppendAsync(owner, condition with { Filter = FilterFootprint.Of(new Core.PartitionId(9)) });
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
        ChannelOwner owner, int key, Timestamp readAt, AppendAttempt attempt = default)
    {
        attempt = attempt with { Condition = new AppendCondition(readAt, Against.AllWrites) };
        return (await owner.AppendAsync(Channel, [Delete(key), Rows(key, 1)], attempt, default).AsWrittenAsync()).Tick;
    }

    private static Task<Written> AppendAsync(ChannelOwner owner, AppendCondition condition, params MessageBody[] bodies) =>
        owner.AppendAsync(Channel, [.. bodies], new AppendAttempt { Condition = condition }, default).AsWrittenAsync();

    private static async Task AssertRejectedAsync(OwnerWorld world, Func<Task> append)
    {
        var entries = world.Log.Count;
        Assert.Contains("may have changed", (await Assert.ThrowsAsync<MiniMilvusException>(append)).Message, StringComparison.Ordinal);
        Assert.Equal(entries, world.Log.Count);
    }
}
