using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Proxy.Writes;

/// <summary>
/// Returns float16, bfloat16 and int8 vectors, which are validated and merged as floats, to their own width before they enter the log.
/// </summary>
internal static class VectorNarrower
{
    public static RowBatch Narrow(CollectionSchema schema, RowBatch rows)
    {
        if (!schema.Fields.Any(f => VectorElements.IsNarrow(f.WireType)))
        {
            return rows;
        }

        return new RowBatch(rows.PrimaryKeyColumn.Field, [.. rows.Columns.Select(NarrowColumn)]);

        Column NarrowColumn(Column column) =>
            column is FloatVectorColumn floats && schema.Find(column.Field) is { } field && VectorElements.IsNarrow(field.WireType)
                ? NarrowVectorColumn.Of(floats, field.WireType)
                : column;
    }
}
