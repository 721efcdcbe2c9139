using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Schema;
using MiniMilvus.DataNode.Tests.Support;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.DataNode.Tests;

/// <summary>Work that finds no memory ends no node, and is done when there is some again, though nothing else happens.</summary>
public sealed class OutOfMemoryTests
{
    private static readonly CollectionId Collection = new(10);
    private int _failuresLeft = 3;

    [Fact]
    public async Task Flush_is_tried_again()
    {
        await using var world = new World { OnCompute = FailAtFirst };
        await using var node = world.Start();
        await WriteAsync(world, await world.CreateCollectionAsync(10), 1, 2, 3);

        Assert.Equal(3, Assert.Single(Flushed(await world.UntilAsync(s => Flushed(s).Count > 0))).Rows);
        AssertSurvived(node);
    }

    [Fact]
    public async Task Index_is_built_later()
    {
        await using var world = new World();
        await using var node = world.Start();
        await WriteAsync(world, await world.CreateCollectionAsync(10), 1, 2, 3);
        world.OnCompute = FailAtFirst;
        var index = new IndexRecord { Id = 9, Name = "v", Field = FakeLog.Vector, IndexType = "HNSW", Metric = MetricType.L2 };
        var record = world.View.Current.FindCollection(Collection)!;
        await world.Coordinator.PutAsync(CatalogKeys.Collection(Collection), CatalogCodec.Encode(record with { Indexes = [index] }));

        await world.UntilAsync(s => Flushed(s) is [{ Indexes.Length: 1 }]);
        AssertSurvived(node);
    }

    [Fact]
    public async Task Segments_are_merged_later()
    {
        await using var world = new World();
        await using (world.Start())
        {
            var shard = await world.CreateCollectionAsync(10);
            await WriteAsync(world, shard, 1, 2, 3);
            await WriteAsync(world, shard, 4, 5, 6);
        }

        world.OnCompute = FailAtFirst;
        world.Options = world.Options with
        {
            Compaction = new CompactionOptions { TriggerInterval = TimeSpan.FromMilliseconds(10), SegmentsMin = 2 },
        };
        await using var node = world.Start();

        await world.UntilAsync(s => Flushed(s) is [{ Rows: 6 }]);
        AssertSurvived(node);
    }

    private static List<SegmentRecord> Flushed(CatalogSnapshot snapshot) =>
        [.. snapshot.SegmentsOf(Collection).Values.Where(s => s.State == SegmentState.Flushed)];

    private static async Task WriteAsync(World world, VChannel shard, params long[] keys)
    {
        var segment = await world.CreateSegmentAsync(shard);
        world.Log.Append(shard, World.Insert(shard, segment, keys));
        await world.ManualFlushAsync(shard, segment);
    }

    private void FailAtFirst()
    {
        if (Interlocked.Decrement(ref _failuresLeft) >= 0)
        {
            throw new InsufficientMemoryException();
        }
    }

    private void AssertSurvived(Node node)
    {
        Assert.True(_failuresLeft < 0, "expected work behind the last failure, found none");
        Assert.False(node.Ended.IsCompleted);
    }
}
