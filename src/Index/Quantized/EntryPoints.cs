using MiniMilvus.Index.Quantized.Kernels;

namespace MiniMilvus.Index.Quantized;

/// <summary>
/// The nodes at which a search may start, spread over the data set. They are encoded as the neighbors of a virtual node at the centroid, so
/// their distances are estimated like those of any neighbor list. Scanning them replaces the descent through HNSW's upper levels.
/// </summary>
internal readonly unsafe struct EntryPoints(int* nodes, byte* blocks, int blockBytes, int count)
{
    /// <summary>The entry point with the smallest estimated distance.</summary>
    public int Nearest<TKernels>(in QuantizedQuery query, float* estimates)
        where TKernels : struct, IGraphKernels
    {
        float best = float.MaxValue;
        int bestIndex = 0;
        for (int from = 0; from < count; from += QuantizedRecords.BlockSlots)
        {
            byte* block = blocks + ((nint)from / QuantizedRecords.BlockSlots * blockBytes);
            uint closerSlots = TKernels.EstimateNeighbors(block, query.Table, query.Norm, best, estimates);
            for (; closerSlots != 0; closerSlots &= closerSlots - 1)
            {
                int slot = System.Numerics.BitOperations.TrailingZeroCount(closerSlots);
                if (estimates[slot] < best) (best, bestIndex) = (estimates[slot], from + slot);
            }
        }

        return nodes[bestIndex];
    }

    /// <summary>
    /// Selects and encodes the entry points. At least half are a uniform sample of the rows, which favors dense regions. The rest come from
    /// <paramref name="covering"/>, a set of widely separated rows that also represents isolated clusters.
    /// </summary>
    /// <param name="centroid">The virtual node's int8 vector and metadata. The vector is zero, because all vectors are centered.</param>
    /// <param name="nodeAt">Maps an insertion position to its graph node.</param>
    public void Choose<TKernels>(in QuantizedRecords records, int rows, ReadOnlySpan<int> covering, byte* centroid, Func<int, int> nodeAt)
        where TKernels : struct, IGraphKernels
    {
        int sampleCount = Math.Max(count / 2, count - covering.Length);
        for (int i = 0; i < count; i++)
        {
            nodes[i] = i < sampleCount ? nodeAt((int)((i + 0.5) * rows / sampleCount)) : covering[i - sampleCount];
            byte* block = blocks + ((nint)i / QuantizedRecords.BlockSlots * blockBytes);
            TKernels.EncodeLink(centroid, records.Code(nodes[i]), records.Padded, records.Coded, block, i % QuantizedRecords.BlockSlots);
        }
    }
}
