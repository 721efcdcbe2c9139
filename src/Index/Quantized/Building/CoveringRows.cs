using System.Numerics.Tensors;
using System.Runtime.CompilerServices;
using MiniMilvus.Index.Quantized.Kernels;

namespace MiniMilvus.Index.Quantized.Building;

/// <summary>
/// Rows that are far apart, so that an isolated group has one however small it is (a streaming heuristic for k-center). A row's gap is
/// its distance to the nearest member when it arrives; the rows with the largest gaps stay. The result depends only on the sequence of
/// rows, so a restored graph has the same members.
/// </summary>
internal sealed unsafe class CoveringRows<TKernels>
    where TKernels : struct, IGraphKernels
{
    private const int Capacity = 128;
    private readonly int[] _rows = new int[Capacity];
    private readonly float[] _gaps = new float[Capacity];
    private int _count;
    private int _weakest;

    public ReadOnlySpan<int> Rows => _rows.AsSpan(0, _count);

    /// <summary>Returns whether the row became a member.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public bool Offer(int row, in QuantizedRecords records)
    {
        sbyte* code = stackalloc sbyte[records.Padded];
        records.CopySigned(row, code);
        NodeNumbers numbers = *records.Numbers(row);
        float gap = float.MaxValue;
        for (int i = 0; i < _count; i++)
        {
            // With the weights of IP, short rows would seem far from everything.
            float weights = numbers.Weight + records.Numbers(_rows[i])->Weight;
            gap = Math.Min(gap, records.Distance<TKernels>(_rows[i], code, numbers) - weights);
            if (gap <= _gaps[_weakest]) return false;
        }

        (_rows[_weakest], _gaps[_weakest]) = (row, gap);
        _count = Math.Min(_count + 1, Capacity);
        _weakest = TensorPrimitives.IndexOfMin<float>(_gaps);
        return true;
    }
}
