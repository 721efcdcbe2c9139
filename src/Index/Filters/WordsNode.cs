using MiniMilvus.Core;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Texts;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Postings;

namespace MiniMilvus.Index.Filters;

/// <summary>
/// Uses a text index to find the rows that match a query. The bitmap ends at the last indexed row, so it may be shorter than the segment.
/// Returns null if the field has no text index.
/// </summary>
public delegate BitSet? FindWords(FieldId field, TextQuery query);

/// <summary>Caches text index lookups across batches. Not thread-safe.</summary>
internal sealed class KnownWords(FindWords find)
{
    /// <summary>Limits the cache to 32 MiB of bitmaps. Once it is full, further conditions scan the text column instead.</summary>
    private const long CachedBitsMax = 1 << 28;

    private readonly Dictionary<TextQuery, BitSet?> _cache = [];
    private long _cachedBits;

    public BitSet? RowsOf(FieldId field, TextQuery query)
    {
        if (_cache.TryGetValue(query, out BitSet? rows) || _cachedBits >= CachedBitsMax) return rows;
        _cache[query] = rows = find(field, query);
        _cachedBits += rows?.Length ?? 0;
        return rows;
    }
}

/// <summary>Evaluates text_match or phrase_match. Unindexed rows are scanned.</summary>
internal sealed class WordsNode(FieldId textField, TextQuery query, bool isNegated) : PredicateNode
{
    public FieldId Field => textField;

    public TextQuery Query => query;

    public bool IsNegated => isNegated;

    public override void Evaluate(in ColumnBatch batch, Span<ulong> into) => Evaluate(batch, phrase: null, into);

    /// <param name="phrase">If given, it tests the indexed rows one by one, and the text index is not searched.</param>
    public void Evaluate(in ColumnBatch batch, PhraseSearch? phrase, Span<ulong> into)
    {
        into.Clear();
        if (batch.Find(textField) is not StringColumn column) return;
        int indexedRows = 0;
        BitSet? hits = phrase is null ? batch.Words?.RowsOf(textField, query) : null;
        if (hits is not null && batch.Picked.IsEmpty)
        {
            indexedRows = Math.Clamp(hits.Length - batch.FirstRow, 0, batch.Rows);
            CopyBits(hits.Words, batch.FirstRow, indexedRows, into);
        }

        for (int row = indexedRows; row < batch.Rows; row++)
        {
            batch.Stop.ThrowIfCancellationRequested();
            if (column.IsNull(row)) continue;
            int number = batch.NumberOf(row);
            bool isMatch = number < hits?.Length ? hits.Get(number)
                : number < phrase?.End ? phrase.IsIn(number, batch.Stop)
                : query.IsMatch(column.At(row));
            if (isMatch) into[row >> 6] |= 1UL << row;
        }

        ApplyNegationAndNulls(into, batch.Rows, isNegated, column.Valid);
    }

    private static void CopyBits(ReadOnlySpan<ulong> bits, int first, int count, Span<ulong> into)
    {
        for (int i = 0, word = first >> 6; i << 6 < count; i++, word++)
        {
            ulong next = word + 1 < bits.Length ? bits[word + 1] : 0;
            into[i] = ((bits[word] >> first) | (next << 1 << (63 - (first & 63)))) & BitSet.RangeMask(i, 0, count);
        }
    }
}
