using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Search;

/// <summary>
/// Fetches fields for the final rows of a read, whatever segments they lie in. A field that a segment is older than has its default
/// value there, or null.
/// </summary>
internal static class HitColumnGather
{
    public static ImmutableArray<Column> Fields(
        ImmutableArray<FieldId> fields, CollectionSchema schema, IReadOnlyList<(SegmentRows Segment, int Row)> rows) =>
        [.. fields.Select(f => Field(f, schema, rows))];

    public static Column Field(FieldId id, CollectionSchema schema, IReadOnlyList<(SegmentRows Segment, int Row)> rows)
    {
        if (id == FieldId.Timestamp)
        {
            return new ScalarColumn<long>(id, DataType.Int64, rows.Select(r => (long)r.Segment.TickOf(r.Row).Value).ToArray());
        }

        var field = schema.Find(id)
            ?? throw MiniMilvusException.Invalid(
                ErrorReason.FieldNotFound, $"collection {schema.Name}: expected one of its fields, found field {id}");
        var type = ColumnTypes.Of(field);
        var builder = type.NewBuilder(field, rows.Count);
        for (var i = 0; i < rows.Count; i++)
        {
            var (segment, row) = rows[i];
            var run = segment.RunOf(row);
            builder.Set(i, Find(run.Columns, id), row - run.FirstRow);
        }

        var column = builder.Build();
        // A row without undeclared keys has an empty document, not a null one.
        return field.IsDynamic || field.DefaultValueJson is not null ? column.FillNulls(type.NewDefault(field, 1)) : column;
    }

    public static Column? Find(ImmutableArray<Column> columns, FieldId field)
    {
        foreach (var column in columns)
        {
            if (column.Field == field)
            {
                return column;
            }
        }

        return null;
    }
}
