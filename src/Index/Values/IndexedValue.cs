using System.Collections.Immutable;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Filters;

namespace MiniMilvus.Index.Values;

/// <summary>The key of a scalar index: a declared field, or a path in a JSON field.</summary>
public sealed class IndexedValue(FieldSchema indexedField, ImmutableArray<JsonStep> path) : IEquatable<IndexedValue>
{
    // Created lazily, because lookups do not need them.
    private JsonPath? _path;
    private Column? _default;

    public FieldSchema Field => indexedField;

    /// <summary>Whether the index holds the lengths of arrays instead of their elements. Other JSON values count as missing.</summary>
    internal bool IsLength { get; init; }

    /// <summary>Null for operands that cannot be indexed: arithmetic, lengths and constants.</summary>
    public static IndexedValue? Of(FilterOperand operand) => operand switch
    {
        FieldOperand { Field.IsVector: false } o => new IndexedValue(o.Field, []),
        JsonOperand o => new IndexedValue(o.Field, o.Path),
        _ => null,
    };

    public bool Equals(IndexedValue? other) => other is not null
        && indexedField.Id == other.Field.Id && IsLength == other.IsLength && path.AsSpan().SequenceEqual(other.Path.AsSpan());

    public override bool Equals(object? obj) => Equals(obj as IndexedValue);

    public override int GetHashCode() => HashCode.Combine(indexedField.Id, path.LastOrDefault());

    private ImmutableArray<JsonStep> Path => path;

    /// <summary>Returns the value that a filter finds in a row or, for a geometry, its index key.</summary>
    /// <param name="column">Null if the rows predate the field.</param>
    /// <param name="elements">Receives the elements if the value is an array.</param>
    internal FilterValue Read(Column? column, int row, List<FilterValue> elements)
    {
        elements.Clear();
        if (column is null || column.IsNull(row))
        {
            // A row that predates the field has the default value.
            return indexedField.DefaultValueJson is null || indexedField.Type == DataType.Json
                ? FilterValue.Null
                : KeyOf((_default ??= ColumnTypes.Of(indexedField).NewDefault(indexedField, 1)).ValueAt(0));
        }

        if (column is not JsonColumn) return KeyOf(column.ValueAt(row));
        ReadOnlySpan<byte> document = column.BytesAt(row).Span;
        _path ??= new JsonPath(path);
        if (IsLength) return _path.LengthOf(document) is { } length ? FilterValue.Of(length) : FilterValue.Missing;
        FilterValue value = _path.Read(document);
        if (value.Kind == FilterValueKind.Other && !_path.TryReadArray(document, elements)) elements.Clear();
        return value.Kind != FilterValueKind.None ? value : indexedField.IsArray ? FilterValue.Undefined : FilterValue.Missing;
    }

    private FilterValue KeyOf(FilterValue value) =>
        indexedField.WireType == DataType.Geometry ? FilterValue.Of(WktBounds.IndexKey(value.Text)) : value;
}
