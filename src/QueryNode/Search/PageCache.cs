using MiniMilvus.Core.Memory;

namespace MiniMilvus.QueryNode.Search;

/// <summary>
/// Keeps the hits that search iterators have found beyond their current page, so that one scan serves many pages. It is only a cache: the
/// token holds an iterator's whole state, and a page that is not found here is scanned for (Q20).
/// <code>
/// page of 100                  1       2       3 … 10    11      12 … 40    41
/// a scan of many rows finds    1,000   none    none      4,000   none       16,000
/// any other search finds       100     1,000   none      4,000   none       16,000
/// </code>
/// </summary>
internal sealed class PageCache(MemoryBudget memory, TimeProvider time)
{
    /// <summary>The default limit of a search, so that no scan holds more hits than a plain search may.</summary>
    public const int HitsMax = 16_384;

    public static readonly TimeSpan IdleMax = TimeSpan.FromMinutes(1);

    private const int Pages = 10, Growth = 4;

    /// <summary>A first page finds at most one hit for this many rows that it scans, which adds little to its cost.</summary>
    private const int RowsPerFirstHit = 64;

    private const long BytesMax = 64 << 20;

    private readonly MemoryQuota _quota = memory.NewQuota(Math.Min(BytesMax, memory.BytesMax / 64));
    private readonly Lock _gate = new();
    private readonly Dictionary<PageKey, LinkedListNode<Entry>> _entries = [];

    /// <summary>Least recently used first.</summary>
    private readonly LinkedList<Entry> _byUse = [];

    public long UsedBytes => _quota.Used;

    /// <summary>How many hits a scan should find for a first page. Many iterators stop there, so it must not pay for later pages.</summary>
    /// <param name="scannedRows">The rows that it scores in any case, however few hits it wants.</param>
    public int FirstHitsToFind(int size, long scannedRows) =>
        Limited(Math.Min((long)Pages * size, scannedRows / RowsPerFirstHit), size);

    /// <summary>How many hits a scan should find for a later page of this size.</summary>
    /// <param name="previous">The result of the iterator's last scan, if it is known.</param>
    public int HitsToFind(int size, HitsAhead? previous) =>
        Limited(Math.Max((long)Pages * size, Growth * (previous?.Count ?? 0)), size);

    public HitsAhead? Find(PageKey key)
    {
        lock (_gate)
        {
            if (!_entries.TryGetValue(key, out var node))
            {
                return null;
            }

            _byUse.Remove(node);
            _byUse.AddLast(node);
            node.Value = node.Value with { UsedAt = time.GetTimestamp() };
            return node.Value.Hits;
        }
    }

    /// <summary>Replaces the iterator's hits, and drops those of others if the quota is full.</summary>
    public void Keep(PageKey key, HitsAhead hits)
    {
        var bytes = key.Bytes + hits.CountBytes();
        if (bytes > _quota.BytesMax || memory.Pressure > 0)
        {
            return;
        }

        lock (_gate)
        {
            if (_entries.TryGetValue(key, out var replaced))
            {
                Remove(replaced);
            }

            while (_quota.Used + bytes > _quota.BytesMax)
            {
                Remove(_byUse.First!);
            }

            _entries[key] = _byUse.AddLast(new Entry(key, hits, _quota.Charge(bytes), time.GetTimestamp()));
        }
    }

    /// <summary>Drops the hits of idle iterators or, under memory pressure, of all.</summary>
    public void Trim()
    {
        var idleMax = UsedBytes > 0 && memory.Pressure > 0 ? TimeSpan.Zero : IdleMax;
        lock (_gate)
        {
            while (_byUse.First is { } oldest && time.GetElapsedTime(oldest.Value.UsedAt) >= idleMax)
            {
                Remove(oldest);
            }
        }
    }

    private int Limited(long hits, int size) => memory.Pressure > 0 ? size : (int)Math.Max(size, Math.Min(hits, HitsMax));

    private void Remove(LinkedListNode<Entry> node)
    {
        _byUse.Remove(node);
        _entries.Remove(node.Value.Key);
        node.Value.Memory.Dispose();
    }

    private readonly record struct Entry(PageKey Key, HitsAhead Hits, Reservation Memory, long UsedAt);
}
