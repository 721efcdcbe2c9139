using MiniMilvus.Core.Memory;

namespace MiniMilvus.Storage.Cache;

/// <summary>An LRU cache of small objects and ranges, which also expire when unused. The caller holds the cache's lock.</summary>
internal sealed class MemoryTier(MemoryQuota quota, TimeProvider time)
{
    /// <summary>The key, the list node and the dictionary slot: a tiny range costs more than its content.</summary>
    private const int OverheadBytes = 256;

    private static readonly TimeSpan s_idleMax = TimeSpan.FromMinutes(1);
    private readonly Dictionary<CacheKey, LinkedListNode<Entry>> _entries = [];
    private readonly LinkedList<Entry> _oldestFirst = [];
    private readonly Reservation _memory = quota.Charge();

    public bool TryGet(CacheKey key, out ReadOnlyMemory<byte> content)
    {
        if (!_entries.TryGetValue(key, out var node))
        {
            content = default;
            return false;
        }

        _oldestFirst.Remove(node);
        _oldestFirst.AddLast(node);
        node.ValueRef.UsedAt = time.GetTimestamp();
        content = node.Value.Content;
        return true;
    }

    public void Add(CacheKey key, ReadOnlyMemory<byte> content)
    {
        var entry = new Entry(key, content, time.GetTimestamp());
        if (entry.Bytes > quota.BytesMax / 8 || _entries.ContainsKey(key))
        {
            return;
        }

        _entries[key] = _oldestFirst.AddLast(entry);
        _memory.Add(entry.Bytes);
        Trim();
    }

    public void Trim()
    {
        while (_oldestFirst.First is { } oldest && (quota.Used > quota.BytesMax || time.GetElapsedTime(oldest.Value.UsedAt) >= s_idleMax))
        {
            Remove(oldest);
        }

        if (_entries.Count == 0)
        {
            _entries.TrimExcess();
        }
    }

    public void Invalidate(string prefix) => _entries.Values.Where(n => n.Value.Key.HasPrefix(prefix)).ToList().ForEach(Remove);

    private void Remove(LinkedListNode<Entry> node)
    {
        _oldestFirst.Remove(node);
        _entries.Remove(node.Value.Key);
        _memory.Add(-node.Value.Bytes);
    }

    private record struct Entry(CacheKey Key, ReadOnlyMemory<byte> Content, long UsedAt)
    {
        public readonly long Bytes => (long)Content.Length + OverheadBytes;
    }
}
