using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Values;

namespace MiniMilvus.QueryNode.Postings;

/// <summary>
/// Indexes a scalar field by value, so that a selective filter, such as one on a tenant id, reads only the matching rows.
/// </summary>
internal sealed class FieldValues(IndexedValue value)
    : FieldIndex(value.Field.Id, value.Field.Type == DataType.Json ? DocumentsPerStep : ValueBlock.RowsMax, ValueBlockBuilder.ValuesMax)
{
    /// <summary>JSON fields index fewer rows per step than other types, because documents must be parsed.</summary>
    private const int DocumentsPerStep = 16_384;

    public IndexedValue Value => value;

    public FoundRows Find(ValueRange range)
    {
        var blocks = Blocks;
        return new FoundRows(EndOf(blocks), [.. blocks.Select(b => (b.FirstRow, ((ScalarBlock)b).Values.Find(range)))]);
    }

    protected override Block Build(Block[] before, IEnumerable<Cell> rows)
    {
        var builder = new ValueBlockBuilder(EndOf(before));
        foreach (var (column, row) in rows.TakeWhile(_ => !builder.IsFull))
        {
            builder.Add(value, column, row);
        }

        return new ScalarBlock(builder.Build());
    }

    protected override Block Merge(Block[] blocks, IEnumerable<Cell> rows)
    {
        var builder = new ValueBlockBuilder(blocks[0].FirstRow);
        Array.ForEach(blocks, b => builder.Add(((ScalarBlock)b).Values));
        return new ScalarBlock(builder.Build());
    }

    private sealed record ScalarBlock(ValueBlock Values) : Block(Values.FirstRow, Values.Rows, Values.Count, Values.Bytes);
}
