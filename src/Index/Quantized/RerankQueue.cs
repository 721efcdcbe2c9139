using System.Buffers;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Ranking;

namespace MiniMilvus.Index.Quantized;

/// <summary>
/// Reranks one query's candidates from several graphs together. The graph whose last candidate was nearest always goes next, so about k
/// full-precision vectors are read in total, instead of up to k per graph. The graphs must stay open until <see cref="Finish"/> returns.
/// </summary>
internal sealed class RerankQueue
{
    private readonly PriorityQueue<(Reranker Reranker, ulong[] Beam, long KeyBase), float> _graphs = new();

    /// <summary>Added to the rows of the graph that is being searched.</summary>
    public long KeyBase { get; set; }

    public void Add(in Reranker reranker, ReadOnlySpan<ulong> beam) => _graphs.Enqueue((reranker, beam.ToArray(), KeyBase), reranker.Last);

    public void Finish(VectorSpace space, ReadOnlySpan<float> query, float farthest, ref TopKHeap heap, ref SearchStats stats)
    {
        var buffer = ArrayPool<float>.Shared.Rent(2 * query.Length);
        var prepared = buffer.AsSpan(query.Length, query.Length);
        space.Prepare(query, prepared);
        while (_graphs.TryDequeue(out var graph, out _))
        {
            if (graph.Reranker.Step(graph.Beam, prepared, buffer, Math.Min(farthest, heap.Threshold), graph.KeyBase, ref heap))
            {
                stats.DistanceComputations++;
                _graphs.Enqueue(graph, graph.Reranker.Last);
            }
        }

        ArrayPool<float>.Shared.Return(buffer);
    }
}
