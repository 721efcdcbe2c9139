using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Hnsw;

namespace MiniMilvus.QueryNode.Growing;

/// <summary>
/// Extends the graphs of growing segments incrementally on the compute pool. Each worker normally extends one graph. All workers share a
/// graph that has a large backlog, typically after a restart.
/// </summary>
internal sealed class GraphBuilder(IComputePool pool, int workers, QueryNodeMetrics metrics, ILogger logger)
{
    private const int QueueMax = 4096;

    /// <summary>Costs in floats scanned: of inserting one row into a graph, and the debt (about 0.5 s) that makes steps urgent.</summary>
    private const long RowCost = 1 << 19, UrgentDebt = 4L << 30;

    private readonly Channel<GrowingSegment> _queue = Channel.CreateBounded<GrowingSegment>(new BoundedChannelOptions(QueueMax));

    /// <summary>
    /// The pool and thread count for work at search priority: restoring a saved graph, and the steps that pay off a debt.
    /// </summary>
    public (IComputePool Pool, int Workers)? UrgentPool { get; init; }

    /// <summary>
    /// Under memory pressure, the graphs of flushed segments stop growing, and the data node indexes their remaining rows.
    /// </summary>
    public MemoryBudget Memory { get; init; } = MemoryBudget.Unbounded;

    /// <summary>Pulsed when a graph has grown.</summary>
    public AsyncSignal Extended { get; } = new();

    /// <summary>Allows only one restore at a time, so that threads remain available for searches.</summary>
    private readonly AsyncGate _restoreGate = new();

    private readonly Lock _debtGate = new();
    private long _debt;

    /// <summary>
    /// Indexing is owed as much CPU time as searches spend on its backlog. Every step pays off some of that debt. If low-priority threads
    /// do not get enough time for this, steps run at search priority.
    /// </summary>
    public void OnBacklogScanned(long cost) => AddDebt(cost);

    /// <summary>Queues a segment without blocking. If the queue is full, the segment is offered again at its next insert.</summary>
    public void Offer(GrowingSegment segment)
    {
        if (segment.HasGraphWork && Interlocked.Exchange(ref segment.IsQueued, 1) == 0 && !_queue.Writer.TryWrite(segment))
        {
            Volatile.Write(ref segment.IsQueued, 0);
        }
    }

    public Task RunAsync(CancellationToken ct) => Task.WhenAll(Enumerable.Range(0, workers).Select(_ => WorkAsync(ct)));

    /// <summary>Hands a segment's graph to the data node (see <see cref="IGrowingGraphs"/>).</summary>
    public async ValueTask<GrowingGraph?> ExportGraphAsync(
        GrowingSegment segment, IndexRecord index, HnswOptions wanted, CancellationToken ct)
    {
        if (segment.Vectors.FirstOrDefault(v => v.Field == index.Field && v.Space.Metric == index.Metric) is not { } vectors
            || !vectors.Meets(wanted) || segment.TryPin() is not { } pin)
        {
            return null;
        }

        try
        {
            // Index a backlog here, where each step speeds up searches. They would see the data node's work only when it is complete.
            for (var isWorking = true; isWorking && vectors.HasBacklog && MayGrow(segment);)
            {
                await vectors.LockGraphAsync(ct);
                isWorking = await ExtendAsync(segment, vectors, ct);
                pin = segment.Renew(pin);
            }

            return await vectors.ExportGraphAsync(pool, ct);
        }
        finally
        {
            Offer(segment); // If the export was cancelled, the workers continue.
            pin.Release();
        }
    }

    private bool MayGrow(GrowingSegment segment) => segment.NeedsGraphs && !(segment.IsRetired && Memory.Pressure > 0);

    private void AddDebt(long cost)
    {
        lock (_debtGate)
        {
            _debt = Math.Clamp(_debt + cost, 0, 2 * UrgentDebt);
        }
    }

    private async Task WorkAsync(CancellationToken ct)
    {
        while (await _queue.Reader.WaitToReadAsync(ct))
        {
            await ExtendNextAsync(ct);
        }
    }

    /// <summary>Runs one indexing step. It is a separate method so that an idle worker holds no reference to its last segment.</summary>
    private async Task ExtendNextAsync(CancellationToken ct)
    {
        if (!_queue.Reader.TryRead(out var segment))
        {
            return; // Another worker took it.
        }

        Volatile.Write(ref segment.IsQueued, 0);
        if (!MayGrow(segment) || segment.TryPin() is not { } pin)
        {
            return;
        }

        try
        {
            if (segment.LockNextGraph() is { } vectors && await ExtendAsync(segment, vectors, ct))
            {
                Offer(segment);
            }
        }
        finally
        {
            pin.Release();
        }
    }

    private async Task<bool> ExtendAsync(GrowingSegment segment, GrowingVectors vectors, CancellationToken ct)
    {
        try
        {
            Offer(segment); // Another worker can index another field.
            var (urgent, isUrgent) = (UrgentPool ?? (pool, workers), Volatile.Read(ref _debt) > UrgentDebt && vectors.HasBacklog);
            var (stepPool, stepWorkers) = isUrgent ? urgent : (pool, workers);
            // First quantize the unindexed rows of all fields, to speed up scans during this step.
            await stepPool.RunAsync(() => segment.QuantizeUnindexed(ct), ct);
            var restoredRows = await vectors.TryRestoreAsync(_restoreGate, urgent.Pool, urgent.Workers, ct);
            var indexedRows = restoredRows ?? await vectors.ExtendAsync(stepPool, stepWorkers, ct);
            AddDebt(-indexedRows * RowCost);
            if (restoredRows > 0)
            {
                Log.GraphTakenOver(logger, segment.Id, indexedRows);
            }

            segment.ChargeGraphs();
            metrics.AddWaitingRows(-segment.SubtractUnindexed(indexedRows));
            metrics.GraphsBuilt.Add(1);
            metrics.GraphInsertions.Add(restoredRows is null ? Math.Max(0, indexedRows) : 0);
            Extended.Pulse();
            return true;
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            // A retry would fail in the same way. Exact search still finds the rows.
            Log.GraphFailed(logger, e, segment.Id);
            return false;
        }
        finally
        {
            vectors.UnlockGraph();
        }
    }
}
