using MiniMilvus.Core.Expressions;
using MiniMilvus.Index.Bitmaps;

namespace MiniMilvus.Index.Filters;

/// <summary>A condition whose result is already known for the rows of one segment, so that it needs no column.</summary>
/// <param name="Nulls">The rows that match neither the condition nor its negation, if there are any.</param>
internal sealed record KnownRowsFilter(BitSet Matches, BitSet? Nulls) : FilterExpression
{
    public PredicateNode Compile(bool isNegated) => new Node(this, isNegated);

    private sealed class Node(KnownRowsFilter known, bool isNegated) : PredicateNode
    {
        public override void Evaluate(in ColumnBatch batch, Span<ulong> into)
        {
            into.Clear();
            for (int i = 0; i < batch.Rows; i++)
            {
                int row = batch.NumberOf(i);
                if (known.Matches.Get(row) != isNegated && known.Nulls?.Get(row) != true) into[i >> 6] |= 1UL << i;
            }
        }
    }
}
