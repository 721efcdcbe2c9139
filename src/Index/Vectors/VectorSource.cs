using System.Runtime.InteropServices;
using MiniMilvus.Core.Rows;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Scan;
using MiniMilvus.Storage.Checksums;

namespace MiniMilvus.Index.Vectors;

/// <summary>
/// The vectors that scans and graphs read, numbered 0..Count−1. A published row never changes its value or number. Rows are stored in one
/// block (<see cref="ContiguousVectors"/>) or in batches (<see cref="BatchedVectors"/>). The caller owns the memory, which must outlive the
/// source. Narrow rows (float16, bfloat16, int8) are widened to float32 on read, so every distance is computed from floats.
/// </summary>
public abstract class VectorSource
{
    /// <summary>Narrow rows are widened in blocks of this size, which stay in the processor's cache.</summary>
    private const int WidenedFloats = 4096;

    private protected VectorSource(VectorSpace space)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(space.Dimension, 1, nameof(space));
        Space = space;
    }

    /// <summary>Metric and dimension of every row.</summary>
    public VectorSpace Space { get; }

    /// <summary>The number of readable rows; never decreases.</summary>
    public abstract int Count { get; }

    internal SignCodes Signs => field ?? Interlocked.CompareExchange(ref field, new SignCodes(this), null) ?? field;

    /// <summary>The allocated size in rows; it increases as a source grows.</summary>
    internal abstract int Capacity { get; }

    /// <summary>The raw vector of a row. A narrow row is widened into new memory.</summary>
    public ReadOnlySpan<float> Row(int row) => Row(row, IsFloat32(row) ? default : new float[Space.Dimension]);

    /// <summary>The raw vector of a row. A narrow row is widened into the buffer.</summary>
    internal virtual ReadOnlySpan<float> Row(int row, Span<float> buffer) =>
        Run(row, buffer[..Math.Min(buffer.Length, Space.Dimension)])[..Space.Dimension];

    /// <summary>A source in which at least the allowed rows of this range, and their norms, can be read.</summary>
    internal virtual VectorSource Prepare(int first, int count, BitSet? allowed = null) => this;

    /// <summary>The size of a buffer for <see cref="Run(int, Span{float})"/>.</summary>
    internal int BufferFloats => Math.Max(WidenedFloats, Space.Dimension);

    /// <summary>
    /// Like <see cref="Run(int)"/>, but converts as many narrow rows to floats as fit in the buffer. The buffer must hold at least one row.
    /// </summary>
    internal ReadOnlySpan<float> Run(int firstRow, Span<float> buffer)
    {
        if (NarrowAt(firstRow) is not ({ } column, int index)) return Run(firstRow);
        Span<float> widened = buffer[..(Math.Min(buffer.Length / column.Dim, column.Count - index) * column.Dim)];
        column.Widen(index, widened);
        return widened;
    }

    /// <summary>The memory that holds a row, for prefetching.</summary>
    internal virtual ReadOnlySpan<byte> Stored(int row) =>
        NarrowAt(row) is ({ } column, int index) ? column.Row(index) : MemoryMarshal.AsBytes(Run(row)[..Space.Dimension]);

    /// <summary>The column and position of a narrow row. The column is null for a row of floats.</summary>
    internal virtual (NarrowVectorColumn? Column, int Index) NarrowAt(int row) => default;

    /// <summary>Whether the row is stored as float32, so that it can be read without conversion.</summary>
    internal bool IsFloat32(int row) => NarrowAt(row).Column is null;

    /// <summary>A view of the rows published so far, through which inner loops read rows without virtual calls.</summary>
    internal abstract BatchedRows View();

    /// <summary>The values of the given row and of the following rows that are contiguous with it in memory.</summary>
    public abstract ReadOnlySpan<float> Run(int firstRow);

    /// <summary>
    /// The CRC-32C of the first <paramref name="count"/> rows. It is computed from their float32 values, so it does not depend on the
    /// stored element type.
    /// </summary>
    /// <param name="floatsPerYield">If given, the thread yields after at most this many floats.</param>
    public uint ChecksumOf(int count, int? floatsPerYield = null)
    {
        int dimension = Space.Dimension, rowsMax = Math.Max(1, (floatsPerYield / dimension) ?? count);
        uint state = Crc32C.Start;
        for (int row = 0; row < count;)
        {
            ReadOnlySpan<float> run = Run(row);
            int rows = Math.Min(Math.Min(run.Length / dimension, count - row), rowsMax);
            state = Crc32C.Append(state, MemoryMarshal.AsBytes(run[..(rows * dimension)]));
            row += rows;
            if (floatsPerYield is not null) Thread.Yield();
        }

        return Crc32C.Finish(state);
    }

    /// <summary>For cosine, 1/‖row‖ of each row (0 for a zero vector); otherwise empty.</summary>
    internal abstract ReadOnlySpan<float> InverseNorms { get; }

    /// <summary>Whether the vector is null. It is stored as zeros, and searches must not return it.</summary>
    internal virtual bool IsAbsent(int row) => false;

    private protected void WriteInverseNorms(int first, int count, ReadOnlySpan<float> floats, NarrowVectorColumn? narrow, Span<float> to)
    {
        int dimension = Space.Dimension;
        float[] widened = narrow is null ? [] : new float[dimension];
        for (int i = first; i < first + count; i++)
        {
            narrow?.Widen(i, widened);
            to[i] = InnerProduct.InverseNorm(narrow is null ? floats.Slice(i * dimension, dimension) : widened);
        }
    }

    private protected static void CheckRow(int row, int count)
    {
        if ((uint)row >= (uint)count) throw new ArgumentOutOfRangeException(nameof(row), row, $"expected a row below {count}");
    }
}
