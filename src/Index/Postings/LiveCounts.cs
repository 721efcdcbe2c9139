namespace MiniMilvus.Index.Postings;

/// <summary>
/// The BM25 statistics of a block's live rows. Counting a term among them reads its whole list, so the counts of frequent terms are
/// cached. Thread-safe.
/// </summary>
internal sealed class LiveCounts
{
    /// <summary>Shorter lists are counted each time, which keeps the cache to a few percent of the block's size.</summary>
    private const int CachedPostingsMin = 256;

    private readonly PackedPostings _block;
    private readonly ulong[] _live;
    private readonly Lock _gate = new();
    private readonly Dictionary<int, int> _countByOffset = [];

    public LiveCounts(PackedPostings block, ReadOnlySpan<ulong> live)
    {
        (_block, _live, TotalLength) = (block, live.ToArray(), block.TotalLength);
        ReadOnlySpan<float> lengths = block.Lengths;
        for (int range = 0; range < live.Length; range++)
        {
            for (ulong excluded = ~live[range]; excluded != 0; excluded &= excluded - 1)
                TotalLength -= lengths[(range * PackedPostings.RangeRows) + (int)ulong.TrailingZeroCount(excluded)];
        }
    }

    public double TotalLength { get; }

    public bool IsOf(ReadOnlySpan<ulong> live) => live.SequenceEqual(_live);

    /// <summary>The term's document frequency.</summary>
    public int CountRows(uint term)
    {
        if (_block.Find(term) is not (>= 0 and var offset)) return 0;
        PostingList list = _block.ListAt(offset);
        if (list.Count < CachedPostingsMin) return list.CountAmong(_live);
        lock (_gate)
        {
            return _countByOffset.TryGetValue(offset, out int count) ? count : _countByOffset[offset] = list.CountAmong(_live);
        }
    }
}
