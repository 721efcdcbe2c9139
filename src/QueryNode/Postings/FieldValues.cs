using MiniMilvus.Index.Values;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Postings;

/// <summary>Indexes a scalar field or a JSON path by value, so that a filter on it reads no rows.</summary>
internal sealed class FieldValues(ValueIndex index) : FieldIndex(index.Key.Field.Id, rowsPerStep: 16_384, ValueBlockBuilder.ValuesMax)
{
    /// <summary>
    /// An automatic index with more bytes per row of its segment is <i>wide</i>. It grows only within this share of the budget, so that
    /// copies of long texts leave space for the other indexes.
    /// </summary>
    private const double WideRowBytes = 256, WideShare = 0.25;

    public ValueIndex Index => index;

    public bool IsDeclared => index.Fullness is null;

    public ValueBlock[] ValueBlocks => Array.ConvertAll(Blocks, block => ((ScalarBlock)block).Values);

    /// <summary>Small, because every read parses the JSON of these rows.</summary>
    protected override int UnindexedRowsMax => 64;

    public override bool HasWork(Segment segment) => base.HasWork(segment) && (index.Fullness is null
        || (segment.Rows >= UnindexedRowsMax && index.Fullness() < (Bytes > WideRowBytes * segment.Rows ? WideShare : 1)));

    protected override Block Build(Block[] before, IEnumerable<Cell> rows)
    {
        var builder = new ValueBlockBuilder(EndOf(before));
        foreach (var (column, row) in rows.TakeWhile(_ => !builder.IsFull))
        {
            builder.Add(index.Key, column, row);
        }

        return new ScalarBlock(builder.Build());
    }

    protected override Block Merge(Block[] blocks, IEnumerable<Cell> rows)
    {
        var builder = new ValueBlockBuilder(blocks[0].FirstRow);
        Array.ForEach(blocks, b => builder.Add(((ScalarBlock)b).Values));
        return new ScalarBlock(builder.Build());
    }

    /// <summary>Four bytes count as one entry, so that the limit of a merge also bounds its strings.</summary>
    private sealed record ScalarBlock(ValueBlock Values) : Block(Values.FirstRow, Values.Rows, (int)(Values.Bytes / 4), Values.Bytes);
}
