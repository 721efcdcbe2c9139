using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Distances;

namespace MiniMilvus.Index.Vectors;

/// <summary>
/// A zero-copy view of row-major vectors, such as a sealed segment's column in an array or a memory-mapped file. For cosine, the
/// constructor computes the inverse norms (4 bytes per row).
/// </summary>
public sealed class ContiguousVectors : VectorSource
{
    private readonly ReadOnlyMemory<float> _values;
    private readonly NarrowVectorColumn? _narrow;
    private readonly BatchedVectors.Batch[] _singleBatch;
    private readonly float[] _inverseNorms = [];

    /// <summary>Wraps a block whose length must be a multiple of the dimension.</summary>
    public ContiguousVectors(VectorSpace space, ReadOnlyMemory<float> values) : this(space, values, null)
    {
    }

    /// <param name="inverseNorms">If given, the caller computes each norm before its row is used.</param>
    internal ContiguousVectors(VectorSpace space, ReadOnlyMemory<float> values, NarrowVectorColumn? narrow, float[]? inverseNorms = null)
        : base(space)
    {
        if (values.Length % space.Dimension != 0)
            throw new ArgumentException($"expected a multiple of {space.Dimension} floats, found {values.Length}", nameof(values));
        (_values, _narrow, _singleBatch) = (values, narrow, [new(values, narrow, null, 0)]);
        Count = narrow?.Count ?? values.Length / space.Dimension;
        if (space.Metric != MetricType.Cosine) return;
        _inverseNorms = inverseNorms ?? new float[Count];
        if (inverseNorms is null) WriteInverseNorms(0, Count, values.Span, narrow, _inverseNorms);
    }

    /// <summary>Wraps a column of dense vectors of any element type.</summary>
    public static ContiguousVectors Of(MetricType metric, Column column) => column switch
    {
        FloatVectorColumn floats => new(new VectorSpace(metric, floats.Dim), floats.Values) { Valid = column.Valid },
        NarrowVectorColumn narrow => new(new VectorSpace(metric, narrow.Dim), default, narrow) { Valid = column.Valid },
        _ => throw new ArgumentException($"expected dense vectors, found {column.Type}", nameof(column)),
    };

    /// <inheritdoc/>
    public override int Count { get; }

    internal override int Capacity => Count;

    /// <summary>All values in row-major order. Float16, bfloat16 and int8 rows are converted to floats in a new array.</summary>
    public ReadOnlyMemory<float> Values => _narrow?.ToFloats().Values ?? _values;

    /// <summary>Which rows are non-null; null if all are.</summary>
    public bool[]? Valid { get; init; }

    internal override ReadOnlySpan<float> InverseNorms => _inverseNorms;

    internal override bool IsAbsent(int row) => Valid is not null && !Valid[row];

    /// <inheritdoc/>
    public override ReadOnlySpan<float> Run(int firstRow)
    {
        CheckRow(firstRow, Count);
        return _narrow is null ? _values.Span[(firstRow * Space.Dimension)..] : Run(firstRow, new float[BufferFloats]);
    }

    internal override (NarrowVectorColumn? Column, int Index) NarrowAt(int row) => (_narrow, row);

    internal override BatchedRows View() => new(_singleBatch, default, Space.Dimension);
}
