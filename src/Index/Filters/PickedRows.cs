using System.Collections.Immutable;
using MiniMilvus.Core.Rows;
using MiniMilvus.Index.Bitmaps;

namespace MiniMilvus.Index.Filters;

/// <summary>Evaluates a predicate on candidate rows only, batch by batch. Single-use and not thread-safe.</summary>
/// <param name="few">The candidates. Rows that do not match are cleared.</param>
/// <param name="seed">The seed for random_sample.</param>
/// <param name="find">The text index lookup, if any.</param>
public sealed class PickedRows(ColumnPredicate predicate, BitSet few, ulong seed, FindWords? find)
{
    private readonly KnownWords? _textLookups = find is null ? null : new KnownWords(find);
    private int[] _rows = new int[64];
    private ulong[] _passing = new ulong[1];

    /// <summary>Tests the candidates in one batch.</summary>
    public void Test(ImmutableArray<Column> columns, int firstRow, int rows, CancellationToken cancellationToken)
    {
        int count = 0, end = firstRow + rows;
        for (int row = few.NextSet(firstRow); row >= 0 && row < end; row = few.NextSet(row + 1))
        {
            if (count == _rows.Length) Array.Resize(ref _rows, 2 * count);
            _rows[count++] = row - firstRow;
        }

        if (count == 0) return;
        int words = ColumnPredicate.WordsFor(count);
        if (words > _passing.Length) _passing = new ulong[words];
        Span<ulong> passing = _passing.AsSpan(0, words);
        predicate.Evaluate(columns, count, passing, seed, firstRow, _textLookups, _rows.AsMemory(0, count), cancellationToken);
        for (int i = 0; i < count; i++)
        {
            if ((passing[i >> 6] >> i & 1) == 0) few.Set(firstRow + _rows[i], false);
        }
    }
}
