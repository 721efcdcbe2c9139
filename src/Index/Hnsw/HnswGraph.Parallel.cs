using MiniMilvus.Core.Time;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Hnsw;

// The graph is the same for any number of workers: batch boundaries depend only on the rows, each step depends only on the previous steps,
// and each neighbor list is written by one worker.
public sealed partial class HnswGraph
{
    private const int BatchRowsMax = 512;

    /// <summary>Limits the candidates stored per batch, at 8 bytes each.</summary>
    private const int BatchCandidatesMax = 4 << 20;

    /// <summary>A batch has at most 1/8 as many rows as the graph, because the rows within a batch are compared by brute force.</summary>
    private const int GraphToBatchRatio = 8;

    /// <summary>
    /// Builds a graph of the source's current rows in parallel, with the recall of a sequential build. The result depends only on rows,
    /// options and seed. The source is no longer read once this returns or throws.
    /// </summary>
    /// <param name="source">Must not change during the build.</param>
    /// <param name="workers">The degree of parallelism; at least 1.</param>
    /// <param name="cancellationToken">Checked between rows.</param>
    public static async Task<HnswGraph> BuildAsync(
        VectorSource source, HnswOptions options, IComputePool pool, int workers, CancellationToken cancellationToken)
    {
        var graph = new HnswGraph(source, options);
        await graph.AddUpToAsync(source.Count, pool, workers, cancellationToken);
        return graph;
    }

    /// <summary>
    /// A parallel <see cref="AddUpTo"/> that allows concurrent searches. Cancellation leaves the graph consistent. All workers have stopped
    /// when it returns or throws.
    /// </summary>
    public override async Task AddUpToAsync(int end, IComputePool pool, int workers, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(workers, 1);
        BeginWriting(end);
        bool isConsistent = true;
        try
        {
            await RunSerialAsync(() => Prepare(end, workers), cancellationToken);
            int batchRows = Math.Clamp(BatchCandidatesMax / Options.EfConstruction, 1, BatchRowsMax);
            while (_count < end)
            {
                HnswBatch batch = _batch!;
                batch.Begin(_count, Math.Min(end, _count + Math.Clamp(_count / GraphToBatchRatio, 1, batchRows)), _entry);
                await RunAsync(batch, HnswBatchStep.Explore, cancellationToken);
                await RunSerialAsync(() => batch.FindDuplicates(Source), cancellationToken);
                await RunAsync(batch, HnswBatchStep.LinkFrom, cancellationToken);
                isConsistent = false; // The next steps modify existing lists and must not be canceled.
                await RunSerialAsync(batch.GroupReverseLinks, CancellationToken.None);
                await RunAsync(batch, HnswBatchStep.LinkTo, CancellationToken.None);
                int entry = batch.End();
                // Publish the count before the entry point, so that no search starts beyond its row limit.
                Volatile.Write(ref _count, batch.To);
                Volatile.Write(ref _entry, entry);
                isConsistent = true;
            }
        }
        finally
        {
            // A partly applied batch cannot be resumed. Leave _writing set in that case, so that the graph can still be searched but
            // cannot be extended, saved or sealed.
            if (isConsistent) Volatile.Write(ref _writing, 0);
        }

        void Prepare(int end, int workers)
        {
            EnsureCapacity(end);
            if (_count == 0 && end > 0) Add(0);
            if (_count < end && _batch?.Workers != workers)
                _batch = new HnswBatch(_links, Options.EfConstruction, _writerState ??= new WriterState(Source, _links, _entry), workers);
        }

        Task RunAsync(HnswBatch batch, HnswBatchStep step, CancellationToken ct) =>
            SharedWork.RunAsync(pool, batch.WorkersFor(step), w => batch.Run(this, step, w, ct), ct);

        // Single-threaded steps also run on the compute pool, whose threads yield the CPU to searches. On the .NET thread pool, they
        // would compete with searches.
        Task RunSerialAsync(Action step, CancellationToken ct) => SharedWork.RunAsync(pool, 1, _ => step(), ct);
    }
}
