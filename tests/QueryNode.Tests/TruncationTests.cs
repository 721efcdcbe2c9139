using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Time;
using MiniMilvus.QueryNode.Search;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>A truncation drops the partitions of a collection at once in the catalog, and one after the other in the logs.</summary>
public sealed class TruncationTests
{
    [Fact]
    public async Task Read_beside_a_truncation_finds_all_rows_or_none_in_all_shards_and_partitions()
    {
        await using var world = await World.ReadyAsync(shards: 2);
        world.Insert(10, [1, 2]);
        world.Insert(11, [3, 4], shard: 1, segment: 2);
        world.Insert(12, [5, 6], shard: 1, segment: 3, partition: World.Other);
        world.Tick(20);
        Assert.Equal([1, 2, 3, 4, 5, 6], await world.KeysAsync(20));

        // The catalog says so first, and the node hears of it from the log of one shard.
        var before = world.Record;
        var full = before.Partitions;
        PartitionRecord[] empty = [.. full.Select(p => p with { Id = new PartitionId(p.Id.Value + 100) })];
        await world.PutUnseenAsync(before with { Partitions = [.. empty, .. full.Select(p => p with { State = DdlState.Dropping })] });
        world.Log.Append(world.Channels[0], world.Base + 30, new DropPartitionBody(World.Collection, World.Partition));
        world.Tick(31);
        Assert.Empty(await world.KeysAsync(31));

        // The truncation is over, and a shard is behind.
        await world.PutAsync(before with { Partitions = [.. empty] });
        world.Insert(40, [7], shard: 1, segment: 4, partition: empty[0].Id);
        world.Insert(41, [8], segment: 5, partition: new PartitionId(999)); // The node has not heard of it.
        world.Tick(42);
        Assert.Equal([7, 8], await world.KeysAsync(42));
    }

    [Fact]
    public void Partitions_that_were_dropped_long_ago_cost_a_read_nothing()
    {
        var shard = BareShard.Of(VChannel.Of(new PChannel("p"), World.Collection, 0));
        for (var id = 1; id <= 5000; id++)
        {
            shard.DropPartition(new PartitionId(id));
        }

        var before = GC.GetAllocatedBytesForCurrentThread();
        ReadView.Of([shard], [], false, ReadPoint.Exactly(new(1)), World.Schema, filter: null,
            known: [new PartitionRecord(new PartitionId(9000), "_default", DdlState.Created, default)]).Dispose();
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 20_000);
    }
}
