using MiniMilvus.Index.Quantized.Kernels;

namespace MiniMilvus.Index.Quantized;

/// <summary>
/// Starting points spread over the data, encoded as neighbors of a virtual node at the centroid. One pass over them replaces HNSW's upper
/// levels.
/// </summary>
internal readonly unsafe struct EntryPoints(int* nodes, byte* blocks, int blockBytes, int count)
{
    /// <summary>The entry point with the smallest estimated distance.</summary>
    public int Nearest<TKernels>(in QuantizedQuery query, float* estimates)
        where TKernels : struct, IGraphKernels
    {
        float best = float.MaxValue;
        int found = 0;
        for (int from = 0; from < count; from += QuantizedRecords.BlockSlots)
        {
            byte* block = blocks + ((nint)from / QuantizedRecords.BlockSlots * blockBytes);
            uint near = TKernels.Near(block, query.Table, query.Norm, best, estimates);
            for (; near != 0; near &= near - 1)
            {
                int slot = System.Numerics.BitOperations.TrailingZeroCount(near);
                if (estimates[slot] < best) (best, found) = (estimates[slot], from + slot);
            }
        }

        return nodes[found];
    }

    /// <summary>
    /// Selects entry points from the covering rows, which represent isolated clusters, and from a uniform sample, which favors dense
    /// regions.
    /// </summary>
    /// <param name="centroid">The centroid as a node: a zero vector and its NodeNumbers.</param>
    /// <param name="linkedAt">Maps an insertion position to its graph node.</param>
    public void Choose<TKernels>(in QuantizedRecords records, int rows, ReadOnlySpan<int> covering, byte* centroid, Func<int, int> linkedAt)
        where TKernels : struct, IGraphKernels
    {
        int sampled = Math.Max(count / 2, count - covering.Length);
        for (int i = 0; i < count; i++)
        {
            nodes[i] = i < sampled ? linkedAt((int)((i + 0.5) * rows / sampled)) : covering[i - sampled];
            byte* block = blocks + ((nint)i / QuantizedRecords.BlockSlots * blockBytes);
            TKernels.Link(centroid, records.Code(nodes[i]), records.Padded, records.Coded, block, i % QuantizedRecords.BlockSlots);
        }
    }
}
