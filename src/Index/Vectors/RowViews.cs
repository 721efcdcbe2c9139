using System.Buffers;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace MiniMilvus.Index.Vectors;

/// <summary>Inlined row access without virtual calls or bounds checks. Callers guarantee row &lt; count.</summary>
internal interface IRowView
{
    /// <summary>
    /// Returns a reference to the first element of a row. A float16, bfloat16 or int8 row is converted to floats in the scratch buffer that
    /// <paramref name="slot"/> selects (0 to 3). The reference stays valid until that buffer is reused.
    /// </summary>
    ref readonly float At(int row, int slot);

    /// <summary>The memory that holds a row, for prefetching.</summary>
    ReadOnlySpan<byte> Stored(int row);
}

internal readonly ref struct ContiguousRows(ReadOnlySpan<float> values, int dimension) : IRowView
{
    private readonly ref readonly float _origin = ref MemoryMarshal.GetReference(values);
    private readonly int _dimension = dimension;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ref readonly float At(int row, int slot) => ref Unsafe.Add(ref Unsafe.AsRef(in _origin), (nint)row * _dimension);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ReadOnlySpan<byte> Stored(int row) =>
        MemoryMarshal.CreateReadOnlySpan(in Unsafe.As<float, byte>(ref Unsafe.AsRef(in At(row, 0))), _dimension * sizeof(float));
}

/// <summary>
/// A view of rows of any element type that are stored in batches. A table maps each row to its batch; an empty table means that there is a
/// single batch.
/// </summary>
internal readonly ref struct BatchedRows(ReadOnlySpan<BatchedVectors.Batch> batches, ReadOnlySpan<int> batchOfRow, int dimension) : IRowView
{
    private readonly ReadOnlySpan<BatchedVectors.Batch> _batches = batches;
    private readonly ReadOnlySpan<int> _batchOfRow = batchOfRow;
    private readonly int _dimension = dimension;
    private readonly float[] _slots = ArrayPool<float>.Shared.Rent(4 * dimension);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ref readonly float At(int row, int slot)
    {
        ref readonly BatchedVectors.Batch batch = ref BatchOf(row);
        if (batch.Narrow is not { } narrow)
            return ref Unsafe.Add(ref MemoryMarshal.GetReference(batch.Values.Span), (nint)(row - batch.FirstRow) * _dimension);
        narrow.Widen(row - batch.FirstRow, _slots.AsSpan(slot * _dimension, _dimension));
        return ref _slots[slot * _dimension];
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ReadOnlySpan<byte> Stored(int row)
    {
        ref readonly BatchedVectors.Batch batch = ref BatchOf(row);
        return batch.Narrow is { } narrow
            ? narrow.Row(row - batch.FirstRow)
            : MemoryMarshal.AsBytes(batch.Values.Span.Slice((row - batch.FirstRow) * _dimension, _dimension));
    }

    public void Dispose() => ArrayPool<float>.Shared.Return(_slots);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private ref readonly BatchedVectors.Batch BatchOf(int row) => ref _batches[_batchOfRow.IsEmpty ? 0 : _batchOfRow[row]];
}
