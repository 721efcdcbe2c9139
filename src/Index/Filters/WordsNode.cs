using MiniMilvus.Core;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Texts;
using MiniMilvus.Index.Bitmaps;

namespace MiniMilvus.Index.Filters;

/// <summary>
/// Uses a text index to find the rows that contain the required number of the query's tokens. The bitmap ends at the last indexed row, so
/// it may be shorter than the segment. Returns null if the field has no text index.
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

/// <summary>Excludes the rows that lack a token of a phrase, as far as the text index tells. It reads no text.</summary>
internal sealed class PhraseTokensNode(FieldId field, TextQuery query) : PredicateNode
{
    public override void Evaluate(in ColumnBatch batch, Span<ulong> into)
    {
        SetAll(into, batch.Rows);
        if (batch.Words?.RowsOf(field, query) is not { } hits) return;
        for (int i = 0; i < batch.Rows; i++)
        {
            if (batch.NumberOf(i) is var row && row < hits.Length && !hits.Get(row)) into[i >> 6] &= ~(1UL << i);
        }
    }
}

/// <summary>Evaluates text_match or phrase_match. Unindexed rows are scanned.</summary>
internal sealed class WordsNode(FieldId field, TextQuery query, bool isNegated) : PredicateNode
{
    public override bool IsRowWise => query.HasOrder;

    public override bool AnalyzesText => query.HasOrder;

    public override void Evaluate(in ColumnBatch batch, Span<ulong> into)
    {
        into.Clear();
        if (batch.Find(field) is not StringColumn column) return;
        int indexedRows = 0;
        BitSet? hits = batch.Words?.RowsOf(field, query);
        if (hits is not null && batch.Picked.IsEmpty)
        {
            indexedRows = Math.Clamp(hits.Length - batch.FirstRow, 0, batch.Rows);
            for (int row = NextIndexHit(hits, batch.FirstRow); row < indexedRows; row = NextIndexHit(hits, batch.FirstRow, row + 1))
            {
                // The index stores no token positions, so a query that depends on token order is rechecked against the text.
                if (query.HasOrder) batch.Stop.ThrowIfCancellationRequested();
                if (!query.HasOrder || (!column.IsNull(row) && query.IsMatch(column.At(row)))) into[row >> 6] |= 1UL << row;
            }
        }

        for (int row = indexedRows; row < batch.Rows; row++)
        {
            batch.Stop.ThrowIfCancellationRequested();
            if (column.IsNull(row)) continue;
            bool? isIndexHit = batch.Picked.IsEmpty ? null : IsIndexHit(hits, batch.NumberOf(row));
            if (isIndexHit == false) continue;
            if ((isIndexHit == true && !query.HasOrder) || query.IsMatch(column.At(row))) into[row >> 6] |= 1UL << row;
        }

        ApplyNegationAndNulls(into, batch.Rows, isNegated, column.Valid);
    }

    /// <summary>Whether the index lookup returned the row, or null if the index does not cover the row.</summary>
    private static bool? IsIndexHit(BitSet? hits, int row) => hits is not null && row < hits.Length ? hits.Get(row) : null;

    /// <summary>Returns the next row that the index lookup found, as a row number in the batch, or int.MaxValue if there is none.</summary>
    private static int NextIndexHit(BitSet hits, int firstRow, int from = 0) =>
        hits.NextSet(firstRow + from) is >= 0 and var row ? row - firstRow : int.MaxValue;
}
