using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Vectors;
using MiniMilvus.QueryNode.Growing;
using MiniMilvus.QueryNode.Search;
using MiniMilvus.QueryNode.Tests.Cold;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>Searches of an indexing backlog read few full vectors, and leave half of the threads idle.</summary>
public sealed class BacklogScanTests
{
    private const int Rows = 2000, Searches = 3, Threads = 4;

    [Fact]
    public void Backlog_counts_a_row_once_for_each_of_its_vector_fields()
    {
        FieldId[] fields = [new(102), new(103), new(104)];
        var segment = new GrowingSegment(new SegmentId(1), World.Partition,
            [.. fields.Select(field => new GrowingVectors(field, new(MetricType.L2, 1), new(MetricType.L2, new()), stepRows: 16))]);
        segment.Append(new RowBatch(World.Id,
        [
            new ScalarColumn<long>(World.Id, DataType.Int64, new long[] { 1, 2, 3 }),
            .. fields[..2].Select(field => new FloatVectorColumn(field, 1, new float[3])), // The third field was added later.
        ]), new(10), bytes: 1);

        Assert.Equal(6, segment.SubtractUnindexed(int.MaxValue));
    }

    [Theory]
    [InlineData("HNSW", false), InlineData("HNSW", true), InlineData("IVF_FLAT", true), InlineData("FLAT", false), InlineData("FLAT", true)]
    public async Task Rows_that_await_an_index_are_pruned_by_their_codes_but_flat_stays_exact(string indexType, bool isFlushed)
    {
        const int rows = 4096;
        await using var world = await World.StartAsync(options: new QueryNodeOptions { GraphStepRows = 2 * rows }, run: false);
        await world.PutAsync(world.Record with { Indexes = [world.Record.Indexes[0] with { IndexType = indexType }] });
        world.Insert(10, [.. Enumerable.Range(0, rows).Select(key => (long)key)]);
        world.Tick(11);
        if (isFlushed)
        {
            await world.FlushAsync(1);
        }

        world.Run();
        await world.Journal.WaitAsync(6001);
        var all = await world.SearchAsync(11, World.VectorOf(3000), 2);
        var filtered = await world.SearchAsync(11, World.VectorOf(3000), 1, "id != 3000");

        Assert.Equal([3000, .. World.Keys(filtered.Keys)], World.Keys(all.Keys));
        var reranked = all.Cost.DistancesComputed - rows;
        Assert.InRange(reranked, indexType == "FLAT" ? 0 : 2, indexType == "FLAT" ? 0 : rows / 2);
    }

    [Fact]
    public async Task Queued_scans_share_a_pass_and_a_failure_affects_only_its_own_scan()
    {
        var (gate, order) = (new TaskCompletionSource(), new List<string>());
        var scans = new BacklogScans(new TestPool { Gate = gate }, new QueryNodeOptions { SearchThreads = 1 }, _ => { });
        var source = new ContiguousVectors(new(MetricType.L2, 1), new float[12]);
        Task[] running = [Scan("a", 8), Scan("b", 0), Scan("failing", 0), Scan("c", 2)];
        gate.SetResult();

        await Assert.ThrowsAsync<InvalidDataException>(() => Task.WhenAll(running));
        Assert.Equal([true, true, false, true], running.Select(task => task.IsCompletedSuccessfully));
        Assert.Equal(["a8", "a", "b0", "c2", "b4", "c4", "b8", "c8", "b", "c"], order);

        Task Scan(string name, int first) => scans.RunAsync(new BacklogScan(
            new SearchTask(source, null, first, 12 - first, null, 0, 1).Split(floats: 4),
            step => order.Add(name == "failing" ? throw new InvalidDataException() : $"{name}{step.First}"),
            () => order.Add(name), Cost: 1), action => action(), default);
    }

    [Fact]
    public async Task Full_queue_rejects_searches_at_once_and_accepts_them_again_when_it_drains()
    {
        var options = new QueryNodeOptions { GraphStepRows = 16, SliceFloats = 25 * World.Dim, SearchThreads = 1, BacklogSearchesMax = 64 };
        await using var world = await World.StartAsync(options: options, run: false);
        await world.PutAsync(world.Record with { Indexes = [world.Record.Indexes[0] with { IndexType = "HNSW" }] });
        world.Insert(10, [.. Enumerable.Range(0, Rows).Select(key => (long)key)]);
        world.Tick(11);
        await world.FlushAsync(1);
        world.Run();
        await world.Journal.WaitAsync(6001);
        await world.SearchAsync(11, World.VectorOf(0));

        TaskCompletionSource planning = new(), scanning = new();
        world.Pool.Gate = planning;
        var searches = Enumerable.Range(0, 100).Select(key => world.SearchAsync(11, World.VectorOf(key), 1)).ToList();
        await LazyNode.UntilAsync(() => world.Pool.JobsAtGates == searches.Count);
        world.Pool.Gate = scanning;
        planning.SetResult();
        try
        {
            var error = await Assert.ThrowsAsync<MiniMilvusException>(
                () => Task.WhenAny(searches).Unwrap().WaitAsync(TimeSpan.FromSeconds(30)));
            Assert.Equal((true, ErrorReason.RateLimited), (error.IsRetriable, error.Reason));
            await LazyNode.UntilAsync(() => searches.Count(search => search.IsFaulted) >= searches.Count - options.BacklogSearchesMax);
        }
        finally
        {
            scanning.SetResult();
        }

        await Task.WhenAny(Task.WhenAll(searches));
        Assert.Equal(options.BacklogSearchesMax, searches.Count(search => search.IsCompletedSuccessfully));
        Assert.Equal([7], World.Keys((await world.SearchAsync(11, World.VectorOf(7), 1)).Keys));
    }

    [Theory]
    [InlineData("HNSW", 16, false, Threads / 2)]
    [InlineData("HNSW", 16, true, Threads / 2)]
    [InlineData("FLAT", 16, false, Searches * Threads)]
    [InlineData("FLAT", 16, true, Searches * Threads)]
    [InlineData("HNSW", Rows + 1, false, Searches * Threads)] // No indexing step is due.
    public async Task Concurrent_scans_are_limited_only_if_their_rows_await_indexing(
        string indexType, int stepRows, bool isFlushed, int expectedScans)
    {
        var options = new QueryNodeOptions { GraphStepRows = stepRows, SliceFloats = 25 * World.Dim, SearchThreads = Threads };
        await using var world = await World.StartAsync(options: options, run: false);
        await world.PutAsync(world.Record with { Indexes = [world.Record.Indexes[0] with { IndexType = indexType }] });
        world.Insert(10, [.. Enumerable.Range(0, Rows).Select(key => (long)key)]);
        world.Tick(11);
        if (isFlushed)
        {
            await world.FlushAsync(1);
        }

        TaskCompletionSource indexing = new(), planning = new(), scanning = new();
        world.Building.Gate = indexing;
        world.Run();
        try
        {
            await world.Journal.WaitAsync(6001);

            // Of one row, because the passes of a backlog scan outlive its result, and one of them would take all of the next scans.
            await world.SearchAsync(11, World.VectorOf(0), 1, "id == 0");

            // Each search runs one planning job, and then its scans.
            world.Pool.Gate = planning;
            var searches = Enumerable.Range(0, Searches).Select(key => world.SearchAsync(11, World.VectorOf(key), 1)).ToList();
            await LazyNode.UntilAsync(() => world.Pool.JobsAtGates == Searches);
            world.Pool.Gate = scanning;
            planning.SetResult();
            await LazyNode.UntilAsync(() => world.Pool.JobsAtGates - Searches >= expectedScans);
            await Task.Delay(100); // Gives any excess scans time to start.
            Assert.Equal(expectedScans, world.Pool.JobsAtGates - Searches);

            scanning.SetResult();
            Assert.Equal([0L, 1, 2], (await Task.WhenAll(searches)).SelectMany(result => World.Keys(result.Keys)));
        }
        finally
        {
            Array.ForEach([indexing, planning, scanning], gate => gate.TrySetResult());
        }
    }

    [Fact]
    public async Task Waiting_search_leaves_the_queue_when_its_caller_gives_up()
    {
        var scans = new BacklogScans(new TestPool(), new QueryNodeOptions { SearchThreads = 1, BacklogSearchesMax = 101 }, _ => { });
        var gate = new TaskCompletionSource();
        using var deadline = new CancellationTokenSource();
        var others = Enumerable.Range(0, 100).Select(_ => scans.AdmitAsync(() => gate.Task, default)).ToList();
        var waiting = scans.AdmitAsync(() => Task.CompletedTask, deadline.Token);

        await deadline.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
        others.Add(scans.AdmitAsync(() => Task.CompletedTask, default));
        gate.SetResult();
        await Task.WhenAll(others);
    }
}
