using System.Runtime.CompilerServices;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Index.Filters;

/// <summary>Applies a field's default value to rows that predate the field.</summary>
internal sealed class DefaultValueNode(FieldSchema field, PredicateNode test) : PredicateNode
{
    // Computed on first use, when the request's token is known.
    private StrongBox<bool>? _holds;

    public static PredicateNode Over(FieldSchema field, PredicateNode test) =>
        field.DefaultValueJson is null ? test : new DefaultValueNode(field, test);

    public override void Evaluate(in ColumnBatch batch, Span<ulong> into)
    {
        if (batch.Find(field.Id) is not { } column)
        {
            if (Holds(batch.Stop)) SetAll(into, batch.Rows);
            else into.Clear();
            return;
        }

        test.Evaluate(batch, into);
        for (int row = 0; column.Valid is not null && row < batch.Rows; row++)
        {
            if (column.Valid[row]) continue;
            if (Holds(batch.Stop)) into[row >> 6] |= 1UL << row;
            else into[row >> 6] &= ~(1UL << row);
        }
    }

    private bool Holds(CancellationToken stop)
    {
        if (_holds is { } known) return known.Value;
        Span<ulong> word = stackalloc ulong[1];
        test.Evaluate(new ColumnBatch([ColumnTypes.Of(field).NewDefault(field, 1)], 1, stop), word);
        return (_holds = new(word[0] != 0)).Value;
    }
}
