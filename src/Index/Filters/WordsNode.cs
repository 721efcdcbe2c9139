using MiniMilvus.Core;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Texts;
using MiniMilvus.Index.Bitmaps;

namespace MiniMilvus.Index.Filters;

/// <summary>
/// Looks up the rows that contain enough query tokens in a text index. The bitmap may cover only a prefix of the segment. Returns null if
/// the field is not indexed.
/// </summary>
public delegate BitSet? FindWords(FieldId field, TextQuery query);

/// <summary>Caches text index lookups across batches. Not thread-safe.</summary>
internal sealed class KnownWords(FindWords find)
{
    /// <summary>Limits the cache to 32 MiB of bitmaps. Once it is full, further conditions scan the text column instead.</summary>
    private const long BitsMax = 1 << 28;

    private readonly Dictionary<TextQuery, BitSet?> _cache = [];
    private long _cachedBits;

    public BitSet? RowsOf(FieldId field, TextQuery query)
    {
        if (_cache.TryGetValue(query, out BitSet? rows) || _cachedBits >= BitsMax) return rows;
        _cache[query] = rows = find(field, query);
        _cachedBits += rows?.Length ?? 0;
        return rows;
    }
}

/// <summary>Evaluates text_match or phrase_match. Unindexed rows are scanned.</summary>
internal sealed class WordsNode(FieldId field, TextQuery query, bool isNegated) : PredicateNode
{
    public override void Evaluate(in ColumnBatch batch, Span<ulong> into)
    {
        into.Clear();
        if (batch.Find(field) is not StringColumn column) return;
        ReadOnlySpan<string> texts = column.Values.Span[..batch.Rows];
        int indexedRows = 0;
        BitSet? found = batch.Words?.RowsOf(field, query);
        if (found is not null && batch.Picked.IsEmpty)
        {
            indexedRows = Math.Clamp(found.Length - batch.FirstRow, 0, batch.Rows);
            for (int row = NextMatch(found, batch.FirstRow); row < indexedRows; row = NextMatch(found, batch.FirstRow, row + 1))
            {
                if (query.HasOrder) batch.Stop.ThrowIfCancellationRequested();
                if (!query.HasOrder || (!column.IsNull(row) && query.IsMatch(texts[row]))) into[row >> 6] |= 1UL << row;
            }
        }

        for (int row = indexedRows; row < texts.Length; row++)
        {
            batch.Stop.ThrowIfCancellationRequested();
            if (column.IsNull(row)) continue;
            bool? isFound = batch.Picked.IsEmpty ? null : IsFound(found, batch.NumberOf(row));
            if (isFound == false) continue;
            if ((isFound == true && !query.HasOrder) || query.IsMatch(texts[row])) into[row >> 6] |= 1UL << row;
        }

        Finish(into, batch.Rows, isNegated, column.Valid);
    }

    /// <summary>Null if the row is not indexed.</summary>
    private static bool? IsFound(BitSet? found, int row) => found is not null && row < found.Length ? found.Get(row) : null;

    /// <summary>The next match, relative to the batch.</summary>
    private static int NextMatch(BitSet found, int firstRow, int from = 0) =>
        found.NextSet(firstRow + from) is >= 0 and var row ? row - firstRow : int.MaxValue;
}
