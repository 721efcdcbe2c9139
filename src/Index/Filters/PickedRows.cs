using System.Collections.Immutable;
using MiniMilvus.Core.Rows;
using MiniMilvus.Index.Bitmaps;

namespace MiniMilvus.Index.Filters;

/// <summary>Evaluates a predicate on candidate rows only, batch by batch. Single-use and not thread-safe.</summary>
/// <param name="few">The bitmap of candidate rows. It is updated in place: the bits of rows that do not match are cleared.</param>
/// <param name="seed">The seed for random_sample.</param>
/// <param name="find">The text index lookup, if any.</param>
public sealed class PickedRows(ColumnPredicate predicate, BitSet few, ulong seed, FindWords? find)
{
    private readonly KnownWords? _textLookups = find is null ? null : new KnownWords(find);

    /// <summary>Tests the candidates in one batch.</summary>
    public void Test(ImmutableArray<Column> columns, int firstRow, int rows, CancellationToken cancellationToken)
    {
        int[] picked = [.. Enumerable.Range(0, Math.Min(rows, Math.Max(0, few.Length - firstRow))).Where(row => few[firstRow + row])];
        var bits = new ulong[ColumnPredicate.WordsFor(picked.Length)];
        predicate.Evaluate(columns, picked.Length, bits, seed, firstRow, _textLookups, picked, cancellationToken);
        for (int i = 0; i < picked.Length; i++) few.Set(firstRow + picked[i], (bits[i >> 6] >> i & 1) != 0);
    }
}
