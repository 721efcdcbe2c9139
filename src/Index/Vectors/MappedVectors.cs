using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Distances;

namespace MiniMilvus.Index.Vectors;

/// <summary>
/// The vectors of a column file, of which a search may need only a few. A row is verified, and its norm computed, at its first use (Q19).
/// Members that expose many rows without naming them prepare all rows, so searches call <see cref="Prepare"/> instead.
/// </summary>
internal sealed class MappedVectors : VectorSource
{
    /// <summary>Read-ahead pays off only if at least one row in this many is read.</summary>
    private const int ScanStrideMax = 16;

    private readonly (Column Column, ContiguousVectors Vectors) _scans, _points;
    private readonly float[] _inverseNorms;
    private readonly bool[] _isPrepared;
    private volatile bool _isComplete;

    public MappedVectors(MetricType metric, Column forScans, Column forPointReads)
        : base(new VectorSpace(metric, forScans.EncodedDim))
    {
        (_isPrepared, _inverseNorms) = (new bool[forScans.Count], new float[metric == MetricType.Cosine ? forScans.Count : 0]);
        (_scans, _points) = (Wrap(forScans), Wrap(forPointReads));
        _isComplete = forScans.Verifier is null && metric != MetricType.Cosine;

        (Column, ContiguousVectors) Wrap(Column column) =>
            (column, new(Space, (column as FloatVectorColumn)?.Unverified ?? default, column as NarrowVectorColumn, _inverseNorms));
    }

    public override int Count => _isPrepared.Length;

    internal override int Capacity => Count;

    internal override ReadOnlySpan<float> InverseNorms => Prepare(0, Count).InverseNorms;

    public override ReadOnlySpan<float> Run(int firstRow) => Prepare(0, Count).Run(firstRow);

    internal override BatchedRows View() => Prepare(0, Count).View();

    internal override ReadOnlySpan<float> Row(int row, Span<float> buffer) => Prepare(row, 1).Row(row, buffer);

    internal override ReadOnlySpan<byte> Stored(int row) => _points.Vectors.Stored(row);

    internal override (NarrowVectorColumn? Column, int Index) NarrowAt(int row) => _scans.Vectors.NarrowAt(row);

    internal override bool IsAbsent(int row) => _scans.Column.IsNull(row);

    internal override VectorSource Prepare(int first, int count, BitSet? allowed = null)
    {
        var end = Math.Clamp(allowed?.Length ?? int.MaxValue, first, first + count);
        var isSparse = count == 1 || (end > first && allowed?.Count(first, end - first) < count / ScanStrideMax);
        var (column, vectors) = isSparse ? _points : _scans;
        for (var row = first; !_isComplete && row < end && (row = allowed?.NextSet(row) ?? row) >= 0 && row < end; row++)
        {
            if (!Volatile.Read(ref _isPrepared[row]))
            {
                column.Verifier?.Verify(row);
                if (_inverseNorms.Length > 0) _inverseNorms[row] = InnerProduct.InverseNorm(vectors.Row(row));
                Volatile.Write(ref _isPrepared[row], true);
            }
        }

        if (!isSparse && !_isComplete && end == Count && !_isPrepared.Contains(false)) _isComplete = true;
        return vectors;
    }
}
