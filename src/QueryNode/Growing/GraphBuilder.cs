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
/// Extends the graphs of growing segments in the background, step by step, on the compute pool: as many at a time as there are workers, and
/// one graph by all of them where much waits at once, after a restart above all.
/// </summary>
internal sealed class GraphBuilder(IComputePool pool, int workers, QueryNodeMetrics metrics, ILogger logger)
{
    private const int QueueMax = 4096;
    private readonly Channel<GrowingSegment> _queue = Channel.CreateBounded<GrowingSegment>(new BoundedChannelOptions(QueueMax));

    /// <summary>
    /// Where a saved graph is taken over, and by how many threads: beside searches that scan every row until it is there, threads that give
    /// way to them would never end.
    /// </summary>
    public (IComputePool Pool, int Workers)? Urgent { get; init; }

    /// <summary>Under pressure, the graphs of flushed segments stop growing, and the data node indexes their remaining rows.</summary>
    public MemoryBudget Memory { get; init; } = MemoryBudget.Unbounded;

    /// <summary>One graph at a time is taken over, however many there are after a restart: the other threads are for searches.</summary>
    private readonly AsyncGate _takeovers = new();

    /// <summary>
    /// Tells the builder that a segment has grown. Never waits: a segment that finds the queue full comes back with its next rows.
    /// </summary>
    public void Offer(GrowingSegment segment)
    {
        if (segment.HasGraphWork && Interlocked.Exchange(ref segment.IsQueued, 1) == 0 && !_queue.Writer.TryWrite(segment))
        {
            Volatile.Write(ref segment.IsQueued, 0);
        }
    }

    public Task RunAsync(CancellationToken ct) => Task.WhenAll(Enumerable.Range(0, workers).Select(_ => WorkAsync(ct)));

    /// <summary>Gives the graph of a segment away, see <see cref="IGrowingGraphs"/>.</summary>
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

    /// <summary>By itself: else a worker that waits would keep the segment that it had last, though nobody needs it any more.</summary>
    private async Task ExtendNextAsync(CancellationToken ct)
    {
        if (!_queue.Reader.TryRead(out var segment))
        {
            return; // another worker has it
        }

        Volatile.Write(ref segment.IsQueued, 0);
        if (!segment.IsWorthGraphs || (segment.IsReleased && Memory.Pressure > 0) || !segment.TryAcquire())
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
            Offer(segment); // another field of it is for another worker
            // What waits meanwhile, in any field, is first made quicker to scan.
            await pool.RunAsync(() => segment.EncodeWaiting(ct), ct);
            var (urgent, all) = Urgent ?? (pool, workers);
            var taken = await vectors.TryTakeOverAsync(_takeovers, urgent, all, ct);
            var linked = taken ?? await vectors.ExtendAsync(pool, workers, ct);
            if (taken > 0)
            {
                Log.GraphTakenOver(logger, segment.Id, linked);
            }

            segment.ChargeGraphs();
            metrics.AddWaitingRows(-segment.SubtractWaiting(linked));
            metrics.GraphsBuilt.Add(1);
            return true;
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            // The rows stay searchable, exactly; offering it again would only fail again.
            Log.GraphFailed(logger, e, segment.Id);
            return false;
        }
        finally
        {
            vectors.UnlockGraph();
        }
    }
}
