using MiniMilvus.Core.Time;
using MiniMilvus.Index.Quantized.Kernels;

namespace MiniMilvus.Index.Quantized.Building;

/// <summary>Runs the encoding and insertion steps, sequentially or in parallel, with byte-identical results.</summary>
internal static class LinkingSteps
{
    /// <param name="graph">Must have capacity for the rows.</param>
    /// <param name="end">The exclusive end of the rows to insert.</param>
    /// <param name="onProgress">Called after each batch with the number of inserted rows.</param>
    /// <param name="ct">Checked between rows. Completed batches are kept.</param>
    public static void Run<TKernels>(GraphAssembly<TKernels> graph, int end, Action<int> onProgress, CancellationToken ct)
        where TKernels : struct, IGraphKernels
    {
        graph.EnsureWorkers(1);
        graph.BeginEncoding(end);
        graph.Encode(worker: 0, end, ct);
        if (graph.RowsToImport > 0)
        {
            graph.BeginImport();
            graph.ImportLinks(worker: 0, ct);
            graph.EndImport();
        }

        while (graph.BeginBatch(end))
        {
            graph.FindNeighbors(worker: 0, ct);
            graph.GroupReverseLinks();
            graph.AddReverseLinks(worker: 0);
            graph.EndBatch();
            onProgress(graph.LinkedCount);
        }

        onProgress(end);
    }

    /// <summary>Runs the steps on the pool. All workers have stopped when it returns or throws.</summary>
    public static async Task RunAsync<TKernels>(
        GraphAssembly<TKernels> graph, int end, IComputePool pool, int workers, Action<int> onProgress, CancellationToken ct)
        where TKernels : struct, IGraphKernels
    {
        graph.EnsureWorkers(workers);
        await SharedWork.RunAsync(pool, 1, _ => graph.BeginEncoding(end), ct);
        await SharedWork.RunAsync(pool, workers, w => graph.Encode(w, end, ct), ct);
        if (graph.RowsToImport > 0)
        {
            graph.BeginImport();
            await SharedWork.RunAsync(pool, workers, w => graph.ImportLinks(w, ct), ct);
            await SharedWork.RunAsync(pool, 1, _ => graph.EndImport(), ct);
        }

        while (graph.BeginBatch(end))
        {
            int batchWorkers = Math.Min(workers, graph.BatchEnd - graph.BatchStart);
            await SharedWork.RunAsync(pool, batchWorkers, w => graph.FindNeighbors(w, ct), ct);
            // The next steps modify existing lists and must not be canceled.
            await SharedWork.RunAsync(pool, 1, _ => graph.GroupReverseLinks(), CancellationToken.None);
            await SharedWork.RunAsync(pool, batchWorkers, graph.AddReverseLinks, CancellationToken.None);
            await SharedWork.RunAsync(pool, 1, _ => { graph.EndBatch(); onProgress(graph.LinkedCount); }, CancellationToken.None);
        }

        onProgress(end);
    }
}
