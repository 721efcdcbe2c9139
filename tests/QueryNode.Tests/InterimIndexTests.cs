using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.QueryNode.Growing;
using MiniMilvus.QueryNode.Sealed;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>Between a segment's flush and its index nobody scans it: the graphs of its growing form answer for the flushed rows.</summary>
public sealed class InterimIndexTests
{
    private const int Rows = 2_048;
    private static readonly QueryNodeOptions s_options = new() { GraphStepRows = 64 };
    private static readonly long[] s_keys = [.. Enumerable.Range(0, Rows).Select(i => (long)i)];

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Flushed_segment_is_searched_by_its_growing_graphs_until_its_index_is_loaded()
    {
        await using var world = await FilledAsync(s_options);
        var whileGrowing = await world.SearchAsync(11, World.VectorOf(3), 5);
        Assert.InRange(whileGrowing.Cost.DistancesComputed, 5, Rows / 2);

        var record = await world.FlushAsync(1);
        await world.Journal.WaitAsync(6003);
        world.Delete(20, [3]);
        world.Tick(21);
        var flushed = await world.SearchAsync(21, World.VectorOf(3), 5);
        Assert.Equal((0, 1), (flushed.Cost.GrowingSegments, flushed.Cost.SealedSegments));
        Assert.InRange(flushed.Cost.DistancesComputed, 5, Rows / 2);
        Assert.DoesNotContain(3, World.Keys(flushed.Keys));
        Assert.Equal(World.Keys(whileGrowing.Keys).Skip(1), World.Keys(flushed.Keys).Take(4));
        Assert.InRange(world.Node.GrowingBytes, 0, 200); // of rows and graphs nothing; the delete until a file has it

        var withGraphs = world.Node.SealedBytes;
        await world.IndexAsync(record);
        await world.Journal.WaitAsync(6006);
        Assert.True(world.Node.SealedBytes < withGraphs,
            $"expected the growing form's {withGraphs} bytes to go when the index came, found {world.Node.SealedBytes}");
        Assert.Equal(World.Keys(flushed.Keys), World.Keys((await world.SearchAsync(21, World.VectorOf(3), 5)).Keys));
    }

    [Fact]
    public async Task Segment_that_is_flushed_without_a_graph_is_quantized_before_its_first_search()
    {
        await using var world = await World.ReadyAsync(options: new() { GraphStepRows = 10_000 });
        world.Insert(10, [.. Enumerable.Range(0, 5_000).Select(i => (long)i)]);
        world.Tick(11);
        await world.KeysAsync(11, "id == 0");

        await world.FlushAsync(1);
        await world.Journal.WaitAsync(6003);

        var before = world.Node.SignCodeBytes;
        Assert.True(before > 0);
        Assert.Equal([3], World.Keys((await world.SearchAsync(11, World.VectorOf(3), 1)).Keys));
        Assert.Equal(before, world.Node.SignCodeBytes);
    }

    [Fact]
    public async Task Interim_index_reads_the_flushed_rows_and_keeps_them_mapped_for_a_read_of_the_growing_form()
    {
        var growing = GrowingSegment.Create(
            new SegmentId(1), World.Partition, World.Schema, _ => new GrowingSearch(MetricType.L2, new()), s_options);
        growing.Append(World.Rows(s_keys[..40]), new Timestamp(10), 1);
        growing.Append(World.Rows(s_keys[40..64]), new Timestamp(11), 1);
        var vectors = growing.Vectors.Single();
        await using var world = await World.StartAsync(run: false);
        var (rows, file) = (World.Rows(s_keys[..64]), new WatchedMapping());
        var flushed = new SealedSegment(
            new SegmentId(1), World.Partition, rows, new long[64], [Storage.Disk.FileView.Of(file, isMapped: true)]);
        using var metrics = new QueryNodeMetrics();
        flushed.Interim = new InterimIndex(growing, [vectors.Field], metrics, new MemoryQuota(1).Charge());
        Assert.True(growing.TryAcquire());
        growing.Retire();

        flushed.ShareRowsWithInterim();
        flushed.Release();

        var parts = new List<VectorPart>();
        growing.AddVectors(vectors.Field, MetricType.L2, 64, parts);
        Assert.True(Assert.Single(parts).Source.Row(50) == ((FloatVectorColumn)rows.Find(vectors.Field)!).Row(50));
        Assert.Equal(new RowRun(rows.Columns, 0, 60), Assert.Single(growing.Runs(60)));
        Assert.Equal((new PrimaryKey(50), new Timestamp(11), 40), (growing.KeyOf(50), growing.TickOf(50), growing.RowsAt(new(10))));
        Assert.False(file.IsDisposed);
        growing.Release();
        Assert.True(file.IsDisposed);
    }

    [Theory, InlineData(55, true), InlineData(56, false)]
    [Trait("Speed", "Slow")]
    public async Task Interim_index_ends_when_an_eighth_of_the_rows_is_left(int deleted, bool isKept)
    {
        var growing = GrowingSegment.Create(
            new SegmentId(1), World.Partition, World.Schema, _ => new GrowingSearch(MetricType.L2, new()), s_options);
        var flushed = new SealedSegment(new SegmentId(1), World.Partition, World.Rows(s_keys[..64]), new long[64]);
        using var metrics = new QueryNodeMetrics();
        flushed.Interim = new InterimIndex(growing, [growing.Vectors.Single().Field], metrics, new MemoryQuota(1).Charge());
        var parts = BareShard.PartsOf(s_options);
        await using var world = await FilledAsync(s_options);
        var record = await world.FlushAsync(1);

        flushed.Delete(World.Rows(s_keys[..deleted]).PrimaryKeyColumn, new Timestamp(20), new Timestamp(20));
        await parts.Loader.LoadIndexesAsync(flushed, record, world.Record, default);

        Assert.Equal(isKept, flushed.Interim is not null);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Growing_graphs_are_dropped_and_rows_scanned_if_sealed_memory_is_full()
    {
        await using var probe = await FilledAsync(s_options);
        await probe.FlushAsync(1);
        await probe.Journal.WaitAsync(6003);
        var needed = probe.Node.SealedBytes;

        await using var world = await FilledAsync(s_options with { SealedBytesMax = (2 * needed) - 2 });
        await world.FlushAsync(1);
        await world.Journal.WaitAsync(6003);
        Assert.InRange((await world.SearchAsync(11, World.VectorOf(3), 5)).Cost.DistancesComputed, Rows, 2 * Rows);
        Assert.InRange(world.Node.SealedBytes, 1, needed / 2);
    }

    [Fact]
    public async Task Growing_graphs_are_kept_where_inverted_indexes_fill_the_sealed_memory()
    {
        var growing = GrowingSegment.Create(
            new SegmentId(1), World.Partition, World.Schema, _ => new GrowingSearch(MetricType.L2, new()), s_options);
        growing.Append(World.Rows(s_keys[..64]), new Timestamp(10), 1);
        await growing.Vectors.Single().ExtendAsync(new TestPool(), 1, default);
        var parts = BareShard.PartsOf(s_options);
        using var postings = parts.Sealed.Postings.Charge(s_options.SealedBytesMax);
        var flushed = new SealedSegment(new SegmentId(1), World.Partition, World.Rows(s_keys[..64]), new long[64]);
        await using var world = await World.StartAsync(run: false);
        flushed.Interim = InterimIndex.TryCreate(flushed, growing, world.Record, parts.Sealed, parts.Metrics);
        Assert.NotNull(flushed.Interim);
    }

    /// <summary>Rows that wait at the flush, nearly all of them where inserts are quick, are linked behind it.</summary>
    [Fact]
    public async Task Growing_graph_that_grows_after_the_flush_counts_as_sealed_memory()
    {
        const int Dim = 32, Step = 256;
        await using var world = await World.StartAsync(run: false);
        var (random, keys) = (new Random(1), s_keys[..(2 * Step)]);
        float[] values = [.. Enumerable.Range(0, keys.Length * Dim).Select(_ => random.NextSingle())];
        var vectors = new GrowingVectors(World.Vector, new VectorSpace(MetricType.L2, Dim),
            new GrowingSearch(MetricType.L2, new HnswOptions { EfConstruction = 40 }), Step);
        var growing = new GrowingSegment(new SegmentId(1), World.Partition, [vectors]);
        growing.Append(new RowBatch(World.Id,
        [
            new ScalarColumn<long>(World.Id, DataType.Int64, keys),
            new FloatVectorColumn(World.Vector, Dim, values),
        ]), new Timestamp(10), 1);
        await vectors.ExtendAsync(new TestPool(), 1, default);

        var parts = BareShard.PartsOf(s_options);
        var flushed = new SealedSegment(new SegmentId(1), World.Partition, World.Rows(keys), keys.Select(_ => 10L).ToArray());
        flushed.Interim = InterimIndex.TryCreate(flushed, growing, world.Record, parts.Sealed, parts.Metrics);
        growing.Retire();
        var (atFlush, graph) = (parts.Sealed.Used, vectors.IndexBytes);
        await vectors.ExtendAsync(new TestPool(), 1, default);
        growing.ChargeGraphs();
        Assert.InRange(vectors.IndexBytes, graph + (Step * Dim), long.MaxValue);
        Assert.Equal(atFlush + vectors.IndexBytes - graph, parts.Sealed.Used);
        flushed.Release();
        Assert.Equal(0, parts.Sealed.Used);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Compacted_segment_without_an_index_does_not_replace_inputs_with_graphs()
    {
        await using var world = await FilledAsync(s_options);
        var input = await world.FlushAsync(1);
        await world.Journal.WaitAsync(6003);
        var output = await world.WriteCompactedAsync(10, [1]);
        await world.FlipAsync(output, input);
        world.Tick(12);
        Assert.InRange((await world.SearchAsync(12, World.VectorOf(3), 5)).Cost.DistancesComputed, 5, Rows / 2);
        await world.IndexAsync(output);
        await world.Journal.WaitAsync(6003, 2);
        Assert.Equal(10, Assert.Single((await world.Node.GetLoadStatusAsync(World.Collection, default)).Segments).Id.Value);
    }

    [Theory]
    [InlineData(new long[] { 1, 2, 3 }, 10, true)]
    [InlineData(new long[] { 1, 2 }, 10, false)]
    [InlineData(new long[] { 1, 3, 2 }, 10, false)]
    [InlineData(new long[] { 1, 2, 3 }, 11, false)]
    public void Growing_graph_answers_only_for_exactly_its_own_rows(long[] keys, long tick, bool expected)
    {
        var growing = GrowingSegment.Create(
            new SegmentId(1), World.Partition, World.Schema, _ => new GrowingSearch(MetricType.L2, new()), s_options);
        growing.Append(World.Rows([1]), new Timestamp(10), 1);
        growing.Append(World.Rows([2, 3]), new Timestamp(10), 1);
        var flushed = new SealedSegment(new SegmentId(1), World.Partition, World.Rows(keys), keys.Select(_ => tick).ToArray());
        Assert.Equal(expected, flushed.HasRowsOf(growing));
    }

    /// <summary>FLAT promises an exact answer, so no graph may stand between.</summary>
    [Fact]
    public async Task Field_with_a_scan_index_gets_no_growing_graph()
    {
        await using var world = await World.ReadyAsync(options: s_options);
        await world.PutAsync(
            world.Record with
            {
                Indexes = [new IndexRecord { Id = 9, Name = "v", Field = World.Vector, IndexType = "FLAT", Metric = MetricType.L2 }]
            });
        world.Insert(10, s_keys);
        world.Tick(11);
        await world.SearchAsync(11, World.VectorOf(3), 1);
        Assert.Equal(0, world.Node.Metrics.RowsWaitingForGraph); // In this order: either none waits, or a graph is there by now.
        Assert.Equal(Rows, (await world.SearchAsync(11, World.VectorOf(3), 5)).Cost.DistancesComputed);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Growing_rows_lose_their_graph_with_the_index_that_it_served()
    {
        await using var world = await FilledAsync(s_options);
        // The node sees a release, a new index and a load as a single catalog change.
        await world.PutAsync(
            world.Record with
            {
                Indexes = [new IndexRecord { Id = 10, Name = "v", Field = World.Vector, IndexType = "FLAT", Metric = MetricType.L2 }]
            });
        world.Tick(12);
        await world.Journal.WaitAsync(6001, 2);
        Assert.Equal(Rows, (await world.SearchAsync(12, World.VectorOf(3), 5)).Cost.DistancesComputed);
    }

    private static async Task<World> FilledAsync(QueryNodeOptions options)
    {
        var world = await World.ReadyAsync(options: options);
        world.Insert(10, s_keys);
        world.Tick(11);
        await world.GraphsBuiltAsync(11);
        return world;
    }

    private sealed class WatchedMapping : System.Buffers.IMemoryOwner<byte>
    {
        public Memory<byte> Memory => default;

        public bool IsDisposed { get; private set; }

        public void Dispose() => IsDisposed = true;
    }
}
