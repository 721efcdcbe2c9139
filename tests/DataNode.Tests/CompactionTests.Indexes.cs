using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.DataNode.Indexing;
using MiniMilvus.DataNode.Tests.Support;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Quantized;
using MiniMilvus.Index.Quantized.Building;
using MiniMilvus.Index.Vectors;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.DataNode.Tests;

public sealed partial class CompactionTests
{
    [Theory, InlineData("whole"), InlineData("has lost a row"), InlineData("has a damaged index")]
    public async Task Index_of_an_output_goes_on_from_that_of_its_oldest_input(string oldest)
    {
        const int dim = 64;
        await using var world = new World { Dim = dim };
        world.Options = world.Options with { Compaction = Eager with { DropTolerance = TimeSpan.FromHours(1) } };
        await using var node = world.Start();
        var index = new IndexRecord { Id = 9, Name = "v", Field = FakeLog.Vector, IndexType = "HNSW", Metric = MetricType.L2 };
        var shard = await world.CreateCollectionAsync(10, index);
        long[] keys = [.. Enumerable.Range(1, 900).Select(k => (long)k)];
        var file = (await WriteAsync(keys[..600], rows: 600)).Indexes[0];
        using var first = QuantizedGraph.Open(await ReadAsync(file), Vectors(keys[..600]));
        if (oldest == "has lost a row")
        {
            world.Log.Append(shard, World.Delete(shard, 1));
            await world.ManualFlushAsync(shard);
            keys = keys[1..];
        }
        else if (oldest == "has a damaged index")
        {
            await world.Objects.PutAsync(file.Path, new(new byte[100]), PutCondition.Always, default);
        }

        var output = await WriteAsync(keys[^300..], keys.Length);
        var options = ((IndexPlan.Graph)IndexPlan.Of(world.View.Current.FindCollection(Collection)!.Schema, index)).Options;
        var found = await ReadAsync(output.Indexes[0]);
        Assert.Equal(oldest != "whole", await IsBuiltFromAsync(null));
        Assert.True(oldest != "whole" || await IsBuiltFromAsync(SealedLinks.Take(first, Vectors(keys), options)));

        async Task<bool> IsBuiltFromAsync(LinkedRows? links) =>
            await QuantizedGraphBuilder.BuildAsync(Vectors(keys), options, links, world, 1, default) is { } built
            && built.Span.SequenceEqual(found.Span);

        static ContiguousVectors Vectors(long[] of) =>
            new(new VectorSpace(MetricType.L2, dim), ((FloatVectorColumn)FakeLog.Rows(dim, of).Find(FakeLog.Vector)!).Values);

        async Task<ReadOnlyMemory<byte>> ReadAsync(SegmentIndexRecord of) =>
            IndexFile.Decode(await world.Objects.GetAsync(of.Path, default), index.Id, of.Path);

        async Task<SegmentRecord> WriteAsync(long[] more, int rows)
        {
            var segment = await world.CreateSegmentAsync(shard);
            world.Log.Append(shard, new InsertBody(Collection, new PartitionId(1), segment, 1, FakeLog.Rows(dim, more)));
            await world.ManualFlushAsync(shard, segment);
            return Flushed(await world.UntilAsync(s => Flushed(s) is [{ Indexes.IsEmpty: false } only] && only.Rows == rows))[0];
        }
    }

    /// <summary>Else, where rows are replaced steadily, a loaded collection never lets the first ones go.</summary>
    [Fact]
    public async Task Output_is_not_compacted_again_before_it_has_its_index()
    {
        await using var world = Compacting(Eager with { DeletedShare = 0.3 });
        var built = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var node = world.Start();
        node.Life.Hold = step => step.EndsWith(".idx", StringComparison.Ordinal) ? built.Task : Task.CompletedTask;
        var index = new IndexRecord { Id = 9, Name = "v", Field = FakeLog.Vector, IndexType = "HNSW", Metric = MetricType.L2 };
        var shard = await world.CreateCollectionAsync(10, index);
        var record = (await world.UntilAsync(s => s.FindCollection(Collection) is not null)).FindCollection(Collection)!;
        await world.Coordinator.PutAsync(CatalogKeys.Collection(Collection), CatalogCodec.Encode(record with { IsLoaded = true }));
        await MergeAsync(shard);
        var output = Assert.Single(Flushed(world.View.Current)).Id;

        world.Log.Append(shard, World.Delete(shard, 1, 2, 11, 12));
        await world.ManualFlushAsync(shard);
        await MergeAsync(await world.CreateCollectionAsync(20)); // which comes behind, each time that all are looked through
        Assert.Equal(SegmentState.Flushed, world.View.Current.FindSegment(Collection, output)!.State);

        built.SetResult();
        var snapshot = await world.UntilAsync(s => s.FindSegment(Collection, output)!.State == SegmentState.Compacted);
        Assert.Equal([2], Flushed(snapshot).Select(s => s.Rows));

        async Task MergeAsync(VChannel of)
        {
            var segments = new[] { await world.CreateSegmentAsync(of), await world.CreateSegmentAsync(of) };
            world.Log.Append(of, World.Insert(of, segments[0], 1, 2, 3));
            world.Log.Append(of, World.Insert(of, segments[1], 11, 12, 13));
            await world.ManualFlushAsync(of, segments);
            await world.UntilAsync(s => s.SegmentsOf(World.CollectionOf(of)).Values.Count(r => r.State == SegmentState.Compacted) == 2);
        }
    }
}
