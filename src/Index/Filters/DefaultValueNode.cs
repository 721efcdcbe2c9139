using System.Runtime.CompilerServices;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Index.Filters;

/// <summary>
/// Wraps a condition on a field that has a default value. Rows written before the field was added have no stored value, so the condition is
/// evaluated on the default for them.
/// </summary>
internal sealed class DefaultValueNode(FieldSchema field, PredicateNode inner) : PredicateNode
{
    // Whether the default value satisfies the condition. Computed on first use, because that needs the request's cancellation token.
    private StrongBox<bool>? _defaultMatches;

    public override bool IsRowWise => inner.IsRowWise;

    public static PredicateNode Wrap(FieldSchema field, PredicateNode inner) =>
        field.DefaultValueJson is null ? inner : new DefaultValueNode(field, inner);

    public override void Evaluate(in ColumnBatch batch, Span<ulong> into)
    {
        if (batch.Find(field.Id) is not { } column)
        {
            if (DefaultMatches(batch.Stop)) SetAll(into, batch.Rows);
            else into.Clear();
            return;
        }

        inner.Evaluate(batch, into);
        for (int row = 0; column.Valid is not null && row < batch.Rows; row++)
        {
            if (column.Valid[row]) continue;
            if (DefaultMatches(batch.Stop)) into[row >> 6] |= 1UL << row;
            else into[row >> 6] &= ~(1UL << row);
        }
    }

    private bool DefaultMatches(CancellationToken stop)
    {
        if (_defaultMatches is { } cached) return cached.Value;
        Span<ulong> word = stackalloc ulong[1];
        inner.Evaluate(new ColumnBatch([ColumnTypes.Of(field).NewDefault(field, 1)], 1, stop), word);
        return (_defaultMatches = new(word[0] != 0)).Value;
    }
}
