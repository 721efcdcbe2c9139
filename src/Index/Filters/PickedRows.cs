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
    private int[] _candidateRows = new int[64];
    private ulong[] _matchBits = new ulong[1];

    /// <summary>Tests the candidates in one batch.</summary>
    public void Test(ImmutableArray<Column> columns, int firstRow, int rows, CancellationToken cancellationToken)
    {
        int count = 0, end = firstRow + rows;
        for (int row = few.NextSet(firstRow); row >= 0 && row < end; row = few.NextSet(row + 1))
        {
            if (count == _candidateRows.Length) Array.Resize(ref _candidateRows, 2 * count);
            _candidateRows[count++] = row - firstRow;
        }

        if (count == 0) return;
        int words = ColumnPredicate.WordsFor(count);
        if (words > _matchBits.Length) _matchBits = new ulong[words];
        Span<ulong> matchBits = _matchBits.AsSpan(0, words);
        predicate.Evaluate(columns, count, matchBits, seed, firstRow, _textLookups, _candidateRows.AsMemory(0, count), cancellationToken);
        for (int i = 0; i < count; i++)
        {
            if ((matchBits[i >> 6] >> i & 1) == 0) few.Set(firstRow + _candidateRows[i], false);
        }
    }
}
