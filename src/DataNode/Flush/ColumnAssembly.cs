using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Segments;

namespace MiniMilvus.DataNode.Flush;

/// <summary>Concatenates a segment's batches column by column, in log order.</summary>
internal static class ColumnAssembly
{
    // One segment has one schema version (S11), so every batch has the same fields.
    public static EncodedColumn Encode(IReadOnlyList<BufferedRows> batches, FieldId field)
    {
        var first = batches[0].Rows;
        return EncodedColumn.Concat([.. batches.Select(GetCheckedColumn)]);

        Column GetCheckedColumn(BufferedRows batch) =>
            batch.Rows.Columns.Length == first.Columns.Length
            && batch.Rows.Find(field) is { } found && ColumnTypes.KeptAs(found.Type) == ColumnTypes.KeptAs(first.Find(field)!.Type)
                ? found
                : throw MiniMilvusException.Internal(
                    $"field {field}: the segment's batches differ in their columns or in this field's type");
    }

    public static long[] Ticks(IReadOnlyList<BufferedRows> batches)
    {
        var ticks = new long[batches.Sum(b => b.Rows.Count)];
        var at = 0;
        foreach (var batch in batches)
        {
            ticks.AsSpan(at, batch.Rows.Count).Fill((long)batch.CommitTick.Value);
            at += batch.Rows.Count;
        }

        return ticks;
    }
}
