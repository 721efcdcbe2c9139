using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Vectors;
using MiniMilvus.QueryNode.Growing;
using MiniMilvus.QueryNode.Sealed;
using MiniMilvus.QueryNode.Segments;
using MiniMilvus.Storage.Checksums;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>The graph follows its rows, whoever builds it, until it is given away.</summary>
public sealed class GraphBuilderTests
{
    private static readonly QueryNodeOptions s_options = new() { GraphStepRows = 16 };
    private static readonly IndexRecord s_index =
        new() { Id = 1, Name = "v", Field = World.Vector, IndexType = "HNSW", Metric = MetricType.L2 };

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Large_graph_backlog_is_built_by_several_threads()
    {
        var (_, pool, segment, stop, building) = Start(workers: 3, rows: 900);
        await pool.RunAllAsync(() => segment.Vectors.Sum(v => v.UnindexedRows) < s_options.GraphStepRows);
        Assert.Equal(3, pool.Most);
        await EndAsync(stop, building);
    }

    [Fact]
    public async Task Exported_graph_first_indexes_its_backlog_and_then_grows_no_further()
    {
        var (builder, pool, segment, stop, building) = Start(workers: 1, rows: 40);
        await pool.RunAllAsync(() => segment.Vectors.Sum(v => v.UnindexedRows) == 8);
        Append(segment, 40, 60);
        builder.Offer(segment);
        await pool.HasAsync(1);

        Assert.Null(await builder.ExportGraphAsync(segment, s_index, new HnswOptions { M = 17 }, default));
        Assert.Null(await builder.ExportGraphAsync(segment, s_index, new HnswOptions { EfConstruction = 201 }, default));
        Assert.Null(await builder.ExportGraphAsync(segment, s_index with { Metric = MetricType.IP }, new HnswOptions(), default));
        var given = builder.ExportGraphAsync(segment, s_index, new HnswOptions { EfConstruction = 100 }, default).AsTask();
        await pool.RunAllAsync(() => given.IsCompleted);
        var graph = (await given)!;
        Assert.InRange(graph.Rows, 80, 100);
        var rows = World.Rows([.. Enumerable.Range(0, 100).Select(i => (long)i)]).Find(World.Vector) as FloatVectorColumn;
        Assert.Equal(Crc32C.Of(MemoryMarshal.AsBytes(rows!.Values.Span[..(graph.Rows * World.Dim)])), graph.Checksum);
        Assert.Equal(graph.Rows,
            HnswGraph.ReadBegun(graph.Links.Span, new ContiguousVectors(new VectorSpace(MetricType.L2, World.Dim), rows.Values)).Count);
        Append(segment, 100, 50);
        Assert.False(segment.HasGraphWork);
        Assert.Equal(150 - graph.Rows, segment.Vectors.Sum(v => v.UnindexedRows));
        await EndAsync(stop, building);
    }

    [Fact]
    public async Task Export_of_a_backlog_holds_the_blocks_only_for_the_step_that_spans_the_handoff()
    {
        var (pool, segment) = (new HeldPool(), NewSegment(100));
        var builder = new GraphBuilder(pool, 1, new QueryNodeMetrics(), NullLogger.Instance);
        var block = (FloatVectorColumn)segment.RunOf(0).Find(World.Vector)!;
        var export = builder.ExportGraphAsync(segment, s_index, new HnswOptions(), default).AsTask();
        var interim = segment.Interim = new InterimIndex(segment, [World.Vector], new QueryNodeMetrics(), new MemoryQuota(1).Charge());
        segment.Retire();
        interim.MoveRowsTo(World.Rows([.. Enumerable.Range(0, 100).Select(i => (long)i)]), () => { });
        Assert.Equal(World.VectorOf(0), block.Row(0).ToArray());

        await pool.RunAllAsync(() => segment.Vectors[0].LinkedRows > 2 * s_options.GraphStepRows);

        Assert.Throws<ObjectDisposedException>(() => block.Row(0).Length);
        await pool.RunAllAsync(() => export.IsCompleted);
        Assert.NotNull(await export);
    }

    [Fact]
    public void Interim_index_returns_the_reservation_for_its_rows_once_they_have_moved()
    {
        var (segment, quota) = (NewSegment(100), new MemoryQuota(long.MaxValue));
        var interim = segment.Interim = new InterimIndex(segment, [World.Vector], new QueryNodeMetrics(), quota.Charge(1 << 20));
        segment.Retire();

        interim.MoveRowsTo(World.Rows([.. Enumerable.Range(0, 100).Select(i => (long)i)]), () => { });
        interim.ChargeGraphs();

        Assert.InRange(quota.Used, 100 * 200, 100 * 2000);
        interim.End();
        Assert.Equal(0, quota.Used);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Rows_inserted_during_a_graph_step_are_linked_without_another_insert()
    {
        var (builder, pool, segment, stop, building) = Start(workers: 2, rows: 64);
        await pool.HasAsync(1);
        Append(segment, 64, 64);
        builder.Offer(segment);
        await pool.RunAllAsync(() => segment.Vectors.Sum(v => v.UnindexedRows) == 0);
        await EndAsync(stop, building);
    }

    [Theory, InlineData(75, 0), InlineData(76, 16)]
    public async Task Graph_of_a_flushed_segment_stops_growing_under_memory_pressure(int usedPercent, int waiting)
    {
        var (pool, flushed, growing) = (new HeldPool(), NewSegment(16), NewSegment(16));
        using var metrics = new QueryNodeMetrics();
        flushed.Interim = new InterimIndex(flushed, [World.Vector], metrics, new MemoryQuota(1).Charge());
        flushed.Retire();
        var builder = new GraphBuilder(pool, 1, metrics, NullLogger.Instance)
        {
            Memory = new MemoryBudget(100, () => usedPercent),
        };
        builder.Offer(flushed);
        builder.Offer(growing);
        var stop = new CancellationTokenSource();
        var building = builder.RunAsync(stop.Token);

        await pool.RunAllAsync(() => growing.Vectors[0].UnindexedRows == 0);

        Assert.Equal(waiting, flushed.Vectors[0].UnindexedRows);
        await EndAsync(stop, building);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Indexing_runs_at_search_priority_until_it_has_had_as_much_time_as_the_scans()
    {
        var (starved, segment, stop) = (new HeldPool(), NewSegment(900), new CancellationTokenSource());
        var builder = new GraphBuilder(starved, 1, new QueryNodeMetrics(), NullLogger.Instance) { UrgentPool = (new TestPool(), 1) };
        builder.OnBacklogScanned((4L << 30) + (160 << 19)); // The threshold, and the cost of 160 rows.
        var building = builder.RunAsync(stop.Token);
        builder.Offer(segment);

        await starved.HasAsync(1);
        Assert.Equal(160, segment.Vectors[0].LinkedRows);
        await starved.RunAllAsync(() => segment.Vectors[0].UnindexedRows < s_options.GraphStepRows);
        await EndAsync(stop, building);
    }

    [Fact]
    public async Task Saved_graphs_are_taken_over_one_at_a_time()
    {
        var (first, urgent) = (NewSegment(64), new HeldPool());
        Assert.True(first.Vectors[0].TryLockGraph());
        while (first.Vectors[0].UnindexedRows > 0)
        {
            await first.Vectors[0].ExtendAsync(new TestPool(), 1, default);
        }

        first.Vectors[0].UnlockGraph();
        var saved = await first.Vectors[0].CopyGraphAsync(new TestPool(), default);
        GrowingSegment[] segments = [NewSegment(64), NewSegment(64)];
        var builder = new GraphBuilder(new TestPool(), 2, new QueryNodeMetrics(), NullLogger.Instance)
        {
            UrgentPool = (urgent, 1),
        };
        using var stop = new CancellationTokenSource();
        var building = builder.RunAsync(stop.Token);
        foreach (var segment in segments)
        {
            segment.Vectors[0].LookForSaved(_ => ValueTask.FromResult(saved));
            builder.Offer(segment);
        }

        await urgent.HasAsync(1);
        await Task.Delay(100); // Another one would be there by now.
        await urgent.RunAllAsync(() => segments.All(s => s.Vectors[0].UnindexedRows == 0));
        Assert.Equal(1, urgent.Most);
        stop.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => building);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Rows_that_codes_cannot_tell_apart_are_linked_to_a_graph_of_whole_vectors()
    {
        const int dim = 32, step = 1024, rows = 4 * step;
        var (random, values) = (new Random(1), new float[rows * dim]);
        for (var i = 0; i < values.Length; i++)
        {
            // Behind the first step come eight points with clouds around them that are tighter than a step of the codes.
            values[i] = i < step * dim ? random.NextSingle() : (i / dim % 8 * (i % dim) % 5) + (1e-5f * random.NextSingle());
        }

        var options = new HnswOptions { EfConstruction = 40 };
        var vectors = new GrowingVectors(
            World.Vector, new VectorSpace(MetricType.L2, dim), new GrowingSearch(MetricType.L2, options), step);
        vectors.Append(new Core.Rows.FloatVectorColumn(World.Vector, dim, values), 0, rows);
        var linked = new List<int>();
        while (vectors.TryLockGraph())
        {
            linked.Add(await vectors.ExtendAsync(new TestPool(), 1, default));
            vectors.UnlockGraph();
        }

        Assert.Equal([step, -step, step, step, step, step], linked);
        var parts = new List<VectorPart>();
        vectors.AddParts(rows, parts);
        Assert.Equal(rows, Assert.IsType<HnswGraph>(Assert.Single(parts).Index).Count);
    }

    private static (GraphBuilder Builder, HeldPool Pool, GrowingSegment Segment, CancellationTokenSource Stop, Task Building) Start(
        int workers, int rows)
    {
        var (pool, segment) = (new HeldPool(), NewSegment(rows));
        var (builder, stop) =
            (new GraphBuilder(pool, workers, new QueryNodeMetrics(),
                NullLogger.Instance), new CancellationTokenSource());
        var building = builder.RunAsync(stop.Token);
        builder.Offer(segment);
        return (builder, pool, segment, stop, building);
    }

    private static GrowingSegment NewSegment(int rows)
    {
        var segment = GrowingSegment.Create(
            new SegmentId(1), World.Partition, World.Schema, _ => new GrowingSearch(MetricType.L2, new()), s_options);
        Append(segment, 0, rows);
        return segment;
    }

    private static void Append(GrowingSegment segment, int from, int count)
    {
        var rows = World.Rows([.. Enumerable.Range(from, count).Select(i => (long)i)]);
        segment.Append(rows, new Timestamp((ulong)(10 + from)), rows.Bytes);
    }

    private static async Task EndAsync(CancellationTokenSource stop, Task building)
    {
        stop.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => building);
        stop.Dispose();
    }

    /// <summary>Work runs when the test says so, all that waits together, each on a thread of its own.</summary>
    private sealed class HeldPool : MiniMilvus.Core.Time.IComputePool
    {
        private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);
        private readonly ConcurrentQueue<Task> _waiting = new();

        public int Most { get; private set; }

        public Task<T> RunAsync<T>(Func<T> work, CancellationToken ct)
        {
            var task = new Task<T>(work);
            _waiting.Enqueue(task);
            return task;
        }

        public async Task HasAsync(int count)
        {
            for (var end = DateTime.UtcNow + Patience; _waiting.Count < count; await Task.Delay(1))
            {
                Assert.True(DateTime.UtcNow < end, $"expected {count} steps to be asked for, found {_waiting.Count}");
            }
        }

        public async Task RunAllAsync(Func<bool> isDone)
        {
            for (var end = DateTime.UtcNow + Patience; !isDone(); await Task.Delay(1))
            {
                Assert.True(DateTime.UtcNow < end, "expected every row to be linked");
                var running = new List<Task>();
                for (var together = _waiting.Count; together > 0 && _waiting.TryDequeue(out var task); together--)
                {
                    task.Start(TaskScheduler.Default);
                    running.Add(task);
                }

                Most = Math.Max(Most, running.Count);
                await Task.WhenAll(running);
                end = running.Count > 0 ? DateTime.UtcNow + Patience : end; // Steps are slow on a busy machine; only a stall fails.
            }
        }
    }
}
