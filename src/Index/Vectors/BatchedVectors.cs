using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Scan;

namespace MiniMilvus.Index.Vectors;

/// <summary>
/// The append-only vectors of a growing segment, kept as views of its column blocks. While one writer appends, readers may access any
/// row below <see cref="Count"/> without locks. This is safe because a full array is replaced by a larger copy, and the old array stays
/// valid for its readers. The overhead is 4 to 8 bytes per row (twice that for cosine) and a small record per batch.
/// </summary>
public sealed class BatchedVectors(VectorSpace space) : VectorSource(space)
{
    private const int CapacityMin = 64;
    private int[] _batchOfRow = [];
    private float[] _inverseNorms = [];
    private Batch[] _batches = new Batch[4];
    private int _batchCount;
    private int _count;

    /// <inheritdoc/>
    public override int Count => Volatile.Read(ref _count);

    internal override int Capacity => Volatile.Read(ref _batchOfRow).Length;

    internal override ReadOnlySpan<float> InverseNorms => Volatile.Read(ref _inverseNorms);

    /// <summary>Appends rows and publishes them atomically. The memory is kept by reference and must not change.</summary>
    /// <param name="rows">The vectors, concatenated.</param>
    /// <param name="valid">Which rows are non-null; null if all are.</param>
    public void Append(ReadOnlyMemory<float> rows, bool[]? valid = null)
    {
        int dimension = Space.Dimension;
        if (rows.Length % dimension != 0)
            throw new ArgumentException($"expected a multiple of {dimension} floats, found {rows.Length}", nameof(rows));
        Append(new Batch(rows, null, valid, _count), rows.Length / dimension);
    }

    /// <summary>Publishes the rows of a block up to segment row <paramref name="end"/>. The block is new, or the last one grown.</summary>
    internal void Extend(Column block, int firstRow, int end)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(block.EncodedDim, Space.Dimension);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(firstRow, _count);
        ReadOnlyMemory<float> floats = (block as FloatVectorColumn)?.Values ?? default;
        Append(new Batch(floats, block as NarrowVectorColumn, block.Valid, firstRow), end - _count);
    }

    private void Append(Batch batch, int count)
    {
        int first = _count;
        if (count == 0) return;
        if (_batchCount == _batches.Length) Grow(ref _batches, _batchCount + 1);
        if (first + count > _batchOfRow.Length) Grow(ref _batchOfRow, first + count);
        if (batch.FirstRow == first) _batchCount++;

        // Readers may see a mix of the old and new fields of a grown batch. Both describe the same memory and cover the published rows.
        _batches[_batchCount - 1] = batch;
        _batchOfRow.AsSpan(first, count).Fill(_batchCount - 1);
        if (Space.Metric == MetricType.Cosine)
        {
            if (_inverseNorms.Length < _batchOfRow.Length) Grow(ref _inverseNorms, _batchOfRow.Length);
            WriteInverseNorms(first - batch.FirstRow, count, batch.Values.Span, batch.Narrow, _inverseNorms.AsSpan(batch.FirstRow));
        }

        Volatile.Write(ref _count, first + count);
    }

    /// <summary>
    /// Points the batches at an identical copy of all rows. Call it only after the last append; concurrent reads are safe.
    /// </summary>
    public void MoveTo(ReadOnlyMemory<float> copy)
    {
        if (copy.Length != (long)_count * Space.Dimension)
            throw new ArgumentException($"expected {(long)_count * Space.Dimension} floats, found {copy.Length}", nameof(copy));
        Volatile.Write(
            ref _batches,
            [.. _batches.Take(_batchCount).Select(b => b with { Values = copy.Slice(b.FirstRow * Space.Dimension, b.Values.Length) })]);
    }

    /// <summary>
    /// Points the narrow batches at an identical copy of all rows. Float batches are left unchanged, because readers assume that a row's
    /// element type never changes.
    /// </summary>
    public void MoveTo(NarrowVectorColumn copy)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(copy.Count, _count);
        int rowBytes = copy.Dim * VectorElements.BytesOf(copy.Type);
        Volatile.Write(ref _batches, [.. _batches.Take(_batchCount).Select(Move)]);

        Batch Move(Batch b) => b.Narrow is not { } rows
            ? b
            : b with { Narrow = new(rows.Field, rows.Type, rows.Dim, copy.Values.Slice(b.FirstRow * rowBytes, rows.Values.Length)) };
    }

    /// <inheritdoc/>
    public override ReadOnlySpan<float> Run(int firstRow)
    {
        ref readonly Batch batch = ref BatchOf(firstRow);
        if (batch.Narrow is not null) return Run(firstRow, new float[BufferFloats]);
        return batch.Values.Span[((firstRow - batch.FirstRow) * Space.Dimension)..];
    }

    internal override (NarrowVectorColumn? Column, int Index) NarrowAt(int row)
    {
        ref readonly Batch batch = ref BatchOf(row);
        return (batch.Narrow, row - batch.FirstRow);
    }

    internal override bool IsAbsent(int row)
    {
        ref readonly Batch batch = ref BatchOf(row);
        return batch.Valid is { } valid && !valid[row - batch.FirstRow];
    }

    /// <summary>The size of the one-bit codes of unindexed rows.</summary>
    public long CodeBytes => Signs.Bytes;

    /// <summary>
    /// Encodes the rows that are not in the graph yet, so that the next search need not, and frees the codes of the other rows. It may run
    /// concurrently with searches and appends.
    /// </summary>
    /// <param name="linked">The number of leading rows in the graph.</param>
    /// <param name="cancellationToken">Checked between blocks.</param>
    public void EncodeFrom(int linked, CancellationToken cancellationToken)
    {
        Signs.FreeBelow(linked);
        for (int row = linked; row < Count; row += SignBlock.Rows)
        {
            cancellationToken.ThrowIfCancellationRequested();
            Signs.BlockOf(row);
        }
    }

    // Append publishes Count last, so both arrays cover every row below a Count that the caller has already read.
    internal override BatchedRows View() => new(Volatile.Read(ref _batches), Volatile.Read(ref _batchOfRow), Space.Dimension);

    private ref readonly Batch BatchOf(int row)
    {
        CheckRow(row, Count);
        return ref Volatile.Read(ref _batches)[Volatile.Read(ref _batchOfRow)[row]];
    }

    private static void Grow<T>(ref T[] array, int count)
    {
        var larger = new T[Math.Max(Math.Max(count, CapacityMin), (int)Math.Min(2L * array.Length, Array.MaxLength))];
        array.CopyTo(larger, 0);
        Volatile.Write(ref array, larger);
    }

    internal readonly record struct Batch(ReadOnlyMemory<float> Values, NarrowVectorColumn? Narrow, bool[]? Valid, int FirstRow);
}
