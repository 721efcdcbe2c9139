using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.DataNode.Tests.Support;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Quantized;
using MiniMilvus.Index.Quantized.Building;
using MiniMilvus.Index.Vectors;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.DataNode.Tests;

public sealed partial class CompactionTests
{
    [Theory]
    [InlineData("is whole", 900), InlineData("has lost a row", 899)]
    [InlineData("has a damaged index", 300), InlineData("has no index", 900)]
    [Trait("Speed", "Slow")]
    public async Task Index_of_an_output_goes_on_from_the_graphs_of_its_inputs(string first, int linked)
    {
        const int dim = 64;
        var graphs = new GrownGraphs();
        await using var world = new World { Dim = dim, Graphs = graphs };
        world.Options = world.Options with { Compaction = Eager with { DropTolerance = TimeSpan.FromHours(1) } };
        await using var node = world.Start();
        var index = new IndexRecord { Id = 9, Name = "v", Field = FakeLog.Vector, IndexType = "HNSW", Metric = MetricType.L2 };
        var shard = await world.CreateCollectionAsync(10, index);
        var schema = (await world.UntilAsync(s => s.FindCollection(Collection) is not null)).FindCollection(Collection)!.Schema;
        var options = HnswOptions.Of(IndexKind.Of(schema.Find(index.Field)!, index));
        long[] keys = [.. Enumerable.Range(1, 900).Select(k => (long)k)];
        var olderLinks = await WriteAsync(keys[..600], getsIndex: first != "has no index");
        var expected = new MergedLinks(Vectors(first == "has lost a row" ? keys[1..] : keys), options);
        if (first == "has no index")
        {
            expected.Add(olderLinks, Vectors(keys[..600]));
        }
        else if (await IndexOfAsync(rows: 600) is var file && first == "has a damaged index")
        {
            await world.Objects.PutAsync(file.Path, new(new byte[100]), PutCondition.Always, default);
        }
        else
        {
            using var graph = QuantizedGraph.Open(await ReadAsync(file), Vectors(keys[..600]));
            expected.Add(graph);
        }

        if (first == "has lost a row")
        {
            world.Log.Append(shard, World.Delete(shard, 1));
            await world.ManualFlushAsync(shard);
        }

        expected.Add(await WriteAsync(keys[600..], getsIndex: false), Vectors(keys[600..]));
        Assert.Equal(linked, expected.Rows);
        var found = await ReadAsync(await IndexOfAsync(first == "has lost a row" ? 899 : 900));
        Assert.Equal((await QuantizedGraphBuilder.MergeAsync(expected, world, 1, default))!.Value.ToArray(), found.ToArray());

        static ContiguousVectors Vectors(long[] of) =>
            new(new VectorSpace(MetricType.L2, dim), ((FloatVectorColumn)FakeLog.Rows(dim, of).Find(FakeLog.Vector)!).Values);

        async Task<ReadOnlyMemory<byte>> ReadAsync(SegmentIndexRecord of) =>
            IndexFile.Decode(await world.Objects.GetAsync(of.Path, default), index.Id, of.Path);

        async Task<SegmentIndexRecord> IndexOfAsync(int rows) =>
            Flushed(await world.UntilAsync(s => Flushed(s) is [{ Indexes.IsEmpty: false } only] && only.Rows == rows))[0].Indexes[0];

        async Task<LinkedRows> WriteAsync(long[] more, bool getsIndex)
        {
            var segment = await world.CreateSegmentAsync(shard);
            var links = graphs.Grow(segment, Vectors(more), options);
            var before = node.Life.Hold;
            node.Life.Hold = step => !getsIndex && step.Contains($"/{segment}/index/", StringComparison.Ordinal)
                ? world.UntilAsync(s => s.FindSegment(Collection, segment)!.State == SegmentState.Compacted)
                : before?.Invoke(step) ?? Task.CompletedTask;
            world.Log.Append(shard, new InsertBody(Collection, new PartitionId(1), segment, 1, FakeLog.Rows(dim, more)));
            await world.ManualFlushAsync(shard, segment);
            return links;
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
