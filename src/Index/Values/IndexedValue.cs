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

    /// <summary>Null for operands that cannot be indexed: arithmetic, lengths and constants.</summary>
    public static IndexedValue? Of(FilterOperand operand) => operand switch
    {
        FieldOperand { Field.IsVector: false } o => new IndexedValue(o.Field, []),
        JsonOperand o => new IndexedValue(o.Field, o.Path),
        _ => null,
    };

    public bool Equals(IndexedValue? other) =>
        other is not null && indexedField.Id == other.Field.Id && path.AsSpan().SequenceEqual(other.Path.AsSpan());

    public override bool Equals(object? obj) => Equals(obj as IndexedValue);

    public override int GetHashCode() => HashCode.Combine(indexedField.Id, path.Length);

    private ImmutableArray<JsonStep> Path => path;

    /// <summary>Indexes a row under its value, or under each element of an array.</summary>
    /// <param name="column">Null if the rows predate the field.</param>
    /// <param name="elements">A scratch buffer.</param>
    internal void Add(Column? column, int row, ValueBlockBuilder to, List<FilterValue> elements)
    {
        if (column is null || column.IsNull(row))
        {
            // A row that predates the field has the default value.
            if (indexedField.DefaultValueJson is not null)
                to.Add(KeyOf((_default ??= ColumnTypes.Of(indexedField).NewDefault(indexedField, 1)).ValueAt(0)));
        }
        else if (column is JsonColumn documents)
        {
            _path ??= new JsonPath(path);
            ReadOnlySpan<byte> document = documents.Values.Span[row].Span;
            if (_path.TryReadArray(document, elements)) elements.ForEach(to.Add);
            else to.Add(_path.Read(document));
        }
        else
        {
            to.Add(KeyOf(column.ValueAt(row)));
        }
    }

    private FilterValue KeyOf(FilterValue value) =>
        indexedField.WireType == DataType.Geometry ? FilterValue.Of(WktBounds.IndexKey(value.Text)) : value;
}
