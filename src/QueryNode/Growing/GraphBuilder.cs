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
    private readonly Channel<GrowingSegment> _queue = Channel.CreateBounded<GrowingSegment>(new BoundedChannelOptions(QueueMax));

    /// <summary>
    /// The pool and thread count for restoring a saved graph. A restore runs at search priority: until it completes, searches scan every
    /// row and would starve a low-priority thread.
    /// </summary>
    public (IComputePool Pool, int Workers)? RestorePool { get; init; }

    /// <summary>
    /// Under memory pressure, the graphs of flushed segments stop growing, and the data node indexes their remaining rows.
    /// </summary>
    public MemoryBudget Memory { get; init; } = MemoryBudget.Unbounded;

    /// <summary>Pulsed when a graph has grown.</summary>
    public AsyncSignal Extended { get; } = new();

    /// <summary>Allows only one restore at a time, so that threads remain available for searches.</summary>
    private readonly AsyncGate _restoreGate = new();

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
            || !segment.TryAcquire())
        {
            return null;
        }

        try
        {
            return await vectors.ExportGraphAsync(wanted, pool, ct);
        }
        finally
        {
            segment.Release();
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
        if (!segment.NeedsGraphs || (segment.IsRetired && Memory.Pressure > 0) || !segment.TryAcquire())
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
            segment.Release();
        }
    }

    private async Task<bool> ExtendAsync(GrowingSegment segment, GrowingVectors vectors, CancellationToken ct)
    {
        try
        {
            Offer(segment); // Another worker can index another field.
            // First quantize the unindexed rows of all fields, to speed up scans during this step.
            await pool.RunAsync(() => segment.QuantizeUnindexed(ct), ct);
            var (restorePool, restoreWorkers) = RestorePool ?? (pool, workers);
            var restoredRows = await vectors.TryRestoreAsync(_restoreGate, restorePool, restoreWorkers, ct);
            var indexedRows = restoredRows ?? await vectors.ExtendAsync(pool, workers, ct);
            if (restoredRows > 0)
            {
                Log.GraphTakenOver(logger, segment.Id, indexedRows);
            }

            segment.ChargeGraphs();
            metrics.AddWaitingRows(-segment.SubtractUnindexed(indexedRows));
            metrics.GraphsBuilt.Add(1);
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
