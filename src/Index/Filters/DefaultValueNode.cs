using System.Runtime.CompilerServices;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Index.Filters;

/// <summary>Applies a field's default value to rows that predate the field.</summary>
internal sealed class DefaultValueNode(FieldSchema field, PredicateNode test) : PredicateNode
{
    // Computed on first use, because the request's cancellation token is not available earlier.
    private StrongBox<bool>? _defaultMatches;

    public static PredicateNode Over(FieldSchema field, PredicateNode test) =>
        field.DefaultValueJson is null ? test : new DefaultValueNode(field, test);

    public override void Evaluate(in ColumnBatch batch, Span<ulong> into)
    {
        if (batch.Find(field.Id) is not { } column)
        {
            if (DefaultMatches(batch.Stop)) SetAll(into, batch.Rows);
            else into.Clear();
            return;
        }

        test.Evaluate(batch, into);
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
        test.Evaluate(new ColumnBatch([ColumnTypes.Of(field).NewDefault(field, 1)], 1, stop), word);
        return (_defaultMatches = new(word[0] != 0)).Value;
    }
}
