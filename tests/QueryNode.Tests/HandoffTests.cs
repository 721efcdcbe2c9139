using MiniMilvus.Core;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>What a segment takes with it when its sealed form is shown: Q3, S6, S7.</summary>
public sealed class HandoffTests
{
    /// <summary>S6: a delete that is applied late, from the buffer or from a file, spares the rows that came after it.</summary>
    [Fact]
    public async Task Reinserted_row_survives_a_delete_applied_later()
    {
        await using var world = await World.ReadyAsync();
        world.Insert(10, [1, 2, 3]);
        world.Delete(20, [1, 2]);
        world.Insert(30, [1], version: 1);
        // An upsert: both at one tick, the delete first.
        world.Delete(40, [3], begin: 35);
        world.Insert(40, [3], version: 1, begin: 35);
        world.Tick(41);
        Assert.Equal([1, 3], await world.KeysAsync(41));

        await world.FlushAsync(1);
        await world.Journal.WaitAsync(6003);
        Assert.Equal([1, 3], await world.KeysAsync(41));

        await world.DeleteFileAsync(1, [(1, 20), (2, 20), (3, 40)], world.Log.End);
        await world.CheckpointAsync(world.Log.End, 41);
        using var second = world.NewNode();
        _ = world.RunNode(second);
        await world.Journal.WaitAsync(6001);
        Assert.Equal([1, 3], await world.KeysAsync(41, node: second));
        Assert.Equal(0f, (await world.SearchAsync(41, World.VectorOf(1, 1), 1, node: second)).Scores[0]);
    }

    /// <summary>An expression matched the row of 10; another client replaced it before the delete came into the log.</summary>
    [Fact]
    public async Task Delete_by_expression_spares_rows_inserted_after_its_match()
    {
        await using var world = await World.ReadyAsync();
        world.Insert(10, [1, 2]);
        world.Delete(20, [1], begin: 15);
        world.Insert(20, [1], version: 1, begin: 15);
        world.Log.Append(world.Channels[0], world.Base + 30,
            new DeleteBody(World.Collection, PartitionId.All,
                new ScalarColumn<long>(World.Id, DataType.Int64, new long[] { 1, 2 })) { MatchedAt = new Timestamp(world.Base + 12) });
        world.Tick(31);
        Assert.Equal([1], await world.KeysAsync(31));
        Assert.Equal(0f, (await world.SearchAsync(31, World.VectorOf(1, 1), 1)).Scores[0]);
        Assert.Equal([1, 2], await AtAsync(29)); // gone from its own tick on, not from the time of the match
        await world.FlushAsync(1);
        await world.Journal.WaitAsync(6003);
        Assert.Equal([1], await world.KeysAsync(31));
        Assert.Equal([1, 2], await AtAsync(29));

        async Task<IEnumerable<long>> AtAsync(ulong tick) =>
            World.Keys((await world.SearchAsync(tick, World.VectorOf(1), change: r => r.Exact())).Keys).Order();
    }

    /// <summary>Q3: between the last look at the buffer and the step that shows the segment, the log goes on.</summary>
    [Fact]
    public void Delete_during_a_handoff_is_applied_before_the_segment_is_visible()
    {
        var log = new FakeLog();
        var channel = VChannel.Of(new PChannel("p"), World.Collection, 0);
        var parts = BareShard.PartsOf(new QueryNodeOptions());
        var shard = BareShard.Of(channel, parts);
        var segment = parts.Resident(World.Rows([1, 2, 3]), new long[] { 10, 10, 10 });
        void Delete(ulong tick, long key) =>
            shard.Apply(
                log.Append(channel, tick,
                    new DeleteBody(World.Collection, PartitionId.All, new ScalarColumn<long>(World.Id, DataType.Int64, new[] { key }))),
                parts.Growing.Charge());

        Delete(20, 1);
        var buffered = shard.Buffered;
        Assert.Equal(1, buffered.Length);
        segment.Delete(buffered.Span, default);
        Delete(30, 2);
        shard.Publish(segment, buffered);

        var shown = Assert.Single(shard.Snapshot.Sealed);
        Assert.Equal([true, true, false], Enumerable.Range(0, 3).Select(row => shown.Deletes.IsDeleted(row, new Timestamp(30))));
    }
}
