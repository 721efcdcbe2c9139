using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Segments;

namespace MiniMilvus.DataNode.Flush;

/// <summary>Concatenates a segment's batches column by column, in log order.</summary>
/// <param name="Ticks">The commit tick of each row.</param>
internal sealed record ColumnAssembly(IReadOnlyList<RowBatch> Batches, ReadOnlyMemory<long> Ticks)
{
    // One segment has one schema version (S11), so every batch has the same fields.
    public EncodedColumn Encode(FieldId field)
    {
        var first = Batches[0];
        return EncodedColumn.Concat([.. Batches.Select(GetCheckedColumn)]);

        Column GetCheckedColumn(RowBatch batch) =>
            batch.Columns.Length == first.Columns.Length
            && batch.Find(field) is { } found && ColumnTypes.KeptAs(found.Type) == ColumnTypes.KeptAs(first.Find(field)!.Type)
                ? found
                : throw MiniMilvusException.Internal(
                    $"field {field}: the segment's batches differ in their columns or in this field's type");
    }

    public static ColumnAssembly Of(IReadOnlyList<BufferedRows> batches)
    {
        var ticks = new long[batches.Sum(b => b.Rows.Count)];
        var at = 0;
        foreach (var batch in batches)
        {
            ticks.AsSpan(at, batch.Rows.Count).Fill((long)batch.CommitTick.Value);
            at += batch.Rows.Count;
        }

        return new ColumnAssembly([.. batches.Select(b => b.Rows)], ticks);
    }
}
