using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Quantized;

/// <summary>
/// Computes exact distances for the candidates of a beam, best first. It stops at the first one that cannot be in the top k or within the
/// cutoff, even allowing for quantization error. It is a mutable struct.
/// </summary>
/// <param name="duplicates">Each row's next duplicate; null if there are none, or if the beam includes them.</param>
/// <param name="rowLimit">Only rows below this are visible.</param>
/// <param name="scale">The quantization step of the query.</param>
internal unsafe struct Reranker(VectorSource source, QuantizedRecords records, int* duplicates, BitSet? allowed, int rowLimit, float scale)
{
    private const int PrefetchRows = 4;

    private int _next, _found, _prefetched;

    /// <summary>The int8 distance beyond which candidates are skipped.</summary>
    public float Limit { get; private set; } = float.PositiveInfinity;

    /// <summary>The exact distance of the last candidate that had a visible row.</summary>
    public float Last { get; private set; } = float.NegativeInfinity;

    /// <summary>Offers the next candidate to the heap. Returns false if none is left.</summary>
    /// <param name="widened">A buffer for one row.</param>
    public bool Step(
        ReadOnlySpan<ulong> beam, ReadOnlySpan<float> prepared, float[] widened, float cutoff, long keyBase, ref TopKHeap heap)
    {
        if ((_found >= heap.K || Last > cutoff) && float.IsPositiveInfinity(Limit))
        {
            Limit = WithRoundingError(BeamKey.Distance(beam[_next - 1]), records.Metadata(BeamKey.Node(beam[_next - 1]))->Scale);
        }

        if (_next == beam.Length || beam[_next] == BeamKey.None || BeamKey.Distance(beam[_next]) > Limit) return false;
        var prefetchEnd = Math.Min(Math.Min(_next + PrefetchRows, beam.Length), Math.Max(heap.K, _next + 1));
        for (; _prefetched < prefetchEnd && beam[_prefetched] != BeamKey.None; _prefetched++)
        {
            Prefetch.Bytes(source.Stored(BeamKey.Node(beam[_prefetched])));
        }

        var node = BeamKey.Node(beam[_next++]);
        var distance = DistanceTo(source.Prepare(node, 1), node, prepared, widened);
        // Follow the duplicate chain only within the snapshot; see QuantizedWalk.IsAllowed.
        for (int row = node, copies = 0; (uint)row < (uint)rowLimit && copies < heap.K; row = duplicates == null ? -1 : duplicates[row])
        {
            if (allowed is not null && !(row < allowed.Length && allowed.Get(row))) continue;
            heap.Push(keyBase + row, distance);
            (copies, _found, Last) = (copies + 1, _found + 1, distance);
        }

        return true;
    }

    private static float DistanceTo(VectorSource rows, int node, ReadOnlySpan<float> prepared, float[] widened)
    {
        ref readonly var row = ref rows.Row(node, widened)[0];
        return rows.Space.Metric switch
        {
            MetricType.L2 => FloatSums<L2Metric>.Distance(in prepared[0], in row, prepared.Length),
            MetricType.IP => FloatSums<InnerProductMetric>.Distance(in prepared[0], in row, prepared.Length),
            _ => FloatSums<CosineMetric>.Distance(in prepared[0], in row, prepared.Length) * rows.InverseNorms[node],
        };
    }

    /// <summary>
    /// Adds the error margin for comparing squared int8 distances: four standard deviations. Rounding shifts each value randomly by up to
    /// half a step, so the query and the row each contribute a standard deviation of 2 · distance · step / √12.
    /// </summary>
    private readonly float WithRoundingError(float squared, float rowStep) =>
        squared + (8 * MathF.Sqrt(squared * ((scale * scale) + (rowStep * rowStep)) / 12));
}
