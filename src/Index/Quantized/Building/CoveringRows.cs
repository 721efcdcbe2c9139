using System.Numerics.Tensors;
using System.Runtime.CompilerServices;
using MiniMilvus.Index.Quantized.Kernels;

namespace MiniMilvus.Index.Quantized.Building;

/// <summary>
/// Selects up to 128 rows that are far apart, as entry points for searches. Unlike a random sample, the selection also covers small,
/// isolated clusters (it is a streaming heuristic for the k-center problem). A row's gap is its distance to the nearest selected row at the
/// time it is offered; the rows with the largest gaps are kept. The selection depends only on the sequence of rows, so a restored graph
/// selects the same ones.
/// </summary>
internal sealed unsafe class CoveringRows<TKernels>
    where TKernels : struct, IGraphKernels
{
    private const int Capacity = 128;
    private readonly int[] _rows = new int[Capacity];
    private readonly float[] _gaps = new float[Capacity];
    private int _count;
    private int _smallestGapIndex;

    public ReadOnlySpan<int> Rows => _rows.AsSpan(0, _count);

    /// <summary>Considers a row for the selection and returns whether it was selected.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public bool Offer(int row, in QuantizedRecords records)
    {
        sbyte* code = stackalloc sbyte[records.Padded];
        records.CopySigned(row, code);
        NodeMetadata metadata = *records.Metadata(row);
        float gap = float.MaxValue;
        for (int i = 0; i < _count; i++)
        {
            // Subtract the per-row weights that Distance adds for the inner product metric. They would make vectors with a small norm seem
            // far from all others.
            float weights = metadata.Weight + records.Metadata(_rows[i])->Weight;
            gap = Math.Min(gap, records.Distance<TKernels>(_rows[i], code, metadata) - weights);
            if (gap <= _gaps[_smallestGapIndex]) return false;
        }

        (_rows[_smallestGapIndex], _gaps[_smallestGapIndex]) = (row, gap);
        _count = Math.Min(_count + 1, Capacity);
        _smallestGapIndex = TensorPrimitives.IndexOfMin<float>(_gaps);
        return true;
    }
}
