using MiniMilvus.Core.Time;
using MiniMilvus.Index.Quantized.Kernels;

namespace MiniMilvus.Index.Quantized.Building;

/// <summary>Runs the encoding and insertion steps, sequentially or in parallel, with byte-identical results.</summary>
internal static class LinkingSteps
{
    /// <param name="graph">Must have capacity for the rows.</param>
    /// <param name="end">The exclusive end of the rows to insert.</param>
    /// <param name="linked">Called after each batch with the number of linked rows.</param>
    /// <param name="ct">Checked between rows. Completed batches are kept.</param>
    public static void Run<TKernels>(GraphAssembly<TKernels> graph, int end, Action<int> linked, CancellationToken ct)
        where TKernels : struct, IGraphKernels
    {
        graph.EnsureWorkers(1);
        graph.BeginEncoding(end);
        graph.Encode(0, end, ct);
        if (graph.RowsToImport > 0)
        {
            graph.BeginImport();
            graph.ImportLinks(0, ct);
            graph.EndImport();
        }

        while (graph.Begin(end))
        {
            graph.FindNeighbors(0, ct);
            graph.Gather();
            graph.LinkBack(0);
            graph.End();
            linked(graph.Linked);
        }

        linked(end);
    }

    /// <summary>Runs the steps on the pool. All workers have stopped when it returns or throws.</summary>
    public static async Task RunAsync<TKernels>(
        GraphAssembly<TKernels> graph, int end, IComputePool pool, int workers, Action<int> linked, CancellationToken ct)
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

        while (graph.Begin(end))
        {
            int shared = Math.Min(workers, graph.To - graph.From);
            await SharedWork.RunAsync(pool, shared, w => graph.FindNeighbors(w, ct), ct);
            // The next steps modify existing lists and must not be canceled.
            await SharedWork.RunAsync(pool, 1, _ => graph.Gather(), CancellationToken.None);
            await SharedWork.RunAsync(pool, shared, graph.LinkBack, CancellationToken.None);
            await SharedWork.RunAsync(pool, 1, _ => { graph.End(); linked(graph.Linked); }, CancellationToken.None);
        }

        linked(end);
    }
}
