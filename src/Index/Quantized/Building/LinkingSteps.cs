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
        graph.Employ(1);
        graph.Admit(end);
        graph.Encode(0, end, ct);
        if (graph.BegunRows > 0)
        {
            graph.BeginTakingOver();
            graph.TakeOver(0, ct);
            graph.EndTakingOver();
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
        graph.Employ(workers);
        await SharedWork.RunAsync(pool, 1, _ => graph.Admit(end), ct);
        await SharedWork.RunAsync(pool, workers, w => graph.Encode(w, end, ct), ct);
        if (graph.BegunRows > 0)
        {
            graph.BeginTakingOver();
            await SharedWork.RunAsync(pool, workers, w => graph.TakeOver(w, ct), ct);
            await SharedWork.RunAsync(pool, 1, _ => graph.EndTakingOver(), ct);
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
