using System.Collections.Immutable;
using MiniMilvus.Core.Rows;

namespace MiniMilvus.Core.Query;

/// <summary>An order of rows by scalar fields. Query nodes select their rows with it, and the proxy merges their results with it.</summary>
internal sealed class RowOrder(ImmutableArray<OrderTerm> terms)
{
    public ImmutableArray<OrderTerm> Terms => terms;

    public ImmutableArray<FieldId> Fields => ImmutableArray.CreateRange(terms, term => term.Field);

    /// <summary>The same order, with ties broken by ascending primary key.</summary>
    public RowOrder ThenByKey(FieldId key) => Fields.Contains(key) ? this : new RowOrder(terms.Add(new OrderTerm(key)));

    /// <summary>Compares two rows. Each has one <see cref="OrderTerm.ValueOf"/> per term.</summary>
    public int Compare(ReadOnlySpan<EncodedKey?> a, ReadOnlySpan<EncodedKey?> b)
    {
        for (var i = 0; i < terms.Length; i++)
        {
            var order = terms[i].Compare(a[i], b[i]);
            if (order != 0)
            {
                return order;
            }
        }

        return 0;
    }

    /// <summary>Sorts rows of a result. The sort is stable.</summary>
    /// <param name="columns">Must include <see cref="Fields"/>.</param>
    public int[] Sort(ImmutableArray<Column> columns, IEnumerable<int> rows, CancellationToken ct)
    {
        var sorted = terms.Select(term => columns.First(c => c.Field == term.Field)).ToArray();
        var comparer = Comparer<EncodedKey?[]>.Create((a, b) =>
        {
            ct.ThrowIfCancellationRequested();
            return Compare(a, b);
        });
        try
        {
            return [.. rows.OrderBy(row => Array.ConvertAll(sorted, column => OrderTerm.ValueOf(column, row)), comparer)];
        }
        catch (InvalidOperationException e) when (e.InnerException is OperationCanceledException)
        {
            throw new OperationCanceledException(ct); // The sort wraps the exceptions of its comparer.
        }
    }
}
