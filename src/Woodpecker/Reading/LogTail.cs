using MiniMilvus.Core;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Memory;
using MiniMilvus.Woodpecker.Blocks;

namespace MiniMilvus.Woodpecker.Reading;

/// <summary>
/// Publishes a writer's confirmed position and newest blocks to readers in the same process. The block cache is bounded and is filled only
/// while there are readers. A reader that falls behind it reads from storage.
/// </summary>
/// <param name="quota">
/// The memory limit shared by the caches of all logs. When it is exceeded, this cache evicts only its own blocks.
/// </param>
internal sealed class LogTail(LogPosition start, int bytesMax, MemoryQuota quota)
{
    private readonly Lock _lock = new();
    private readonly AsyncSignal _moved = new();
    private readonly List<DecodedBlock> _cachedBlocks = [];
    private readonly Reservation _memory = quota.Charge();
    private LogPosition _confirmed = start;
    private LogPosition _end = start;
    private int _readers;
    private bool _isClosed;

    /// <summary>Completes at the next change. Get it before checking the state, to avoid a lost wakeup.</summary>
    public Task Moved => _moved.Next;

    public LogPosition Confirmed
    {
        get
        {
            lock (_lock)
            {
                return _confirmed;
            }
        }
    }

    /// <summary>The position at which readers wait: the confirmed position, or the start of a new, empty segment.</summary>
    public LogPosition End
    {
        get
        {
            lock (_lock)
            {
                return _end;
            }
        }
    }

    /// <summary>Whether the writer has stopped. Later entries are not published here.</summary>
    public bool IsClosed
    {
        get
        {
            lock (_lock)
            {
                return _isClosed;
            }
        }
    }

    public void AddReader()
    {
        lock (_lock)
        {
            _readers++;
        }
    }

    public void RemoveReader()
    {
        lock (_lock)
        {
            if (--_readers == 0)
            {
                ClearCache();
            }
        }
    }

    /// <summary>
    /// Converts blocks into a form that readers can retain, or returns null if there are no readers. It is called while the blocks are
    /// being flushed, so that copying does not delay the acknowledgement.
    /// </summary>
    public List<DecodedBlock>? PrepareForReaders(IReadOnlyList<EncodedBlock> blocks)
    {
        lock (_lock)
        {
            if (_readers == 0)
            {
                return null;
            }
        }

        return blocks.Select(b => DecodedBlock.TryDecodeTrusted(b.Header, b.TakePayload())!).ToList();
    }

    /// <summary>
    /// Advances the confirmed position to <paramref name="end"/>, caches the blocks and wakes the readers. Calls must be in log order,
    /// without gaps (W2).
    /// </summary>
    public void Confirm(LogPosition end, List<DecodedBlock>? blocks)
    {
        lock (_lock)
        {
            (_confirmed, _end) = (end, end);
            if (blocks is null || _readers == 0 || _isClosed)
            {
                ClearCache();
            }
            else
            {
                AddToCache(blocks);
            }
        }

        _moved.Pulse();
    }

    /// <summary>Moves waiting readers to a new segment, so that they release the previous one for compaction.</summary>
    public void MoveTo(LogPosition start)
    {
        lock (_lock)
        {
            _end = start;
        }

        _moved.Pulse();
    }

    public void Close()
    {
        lock (_lock)
        {
            _isClosed = true;
            _cachedBlocks.Clear();
            _memory.Dispose();
        }

        _moved.Pulse();
    }

    /// <summary>
    /// Returns the cached block that holds <paramref name="position"/>, or the next block if the position is a segment's end. Returns null
    /// on a cache miss.
    /// </summary>
    public DecodedBlock? Find(LogPosition position)
    {
        lock (_lock)
        {
            if (_cachedBlocks.Count == 0 || position < _cachedBlocks[0].First)
            {
                return null;
            }

            var (low, high) = (0, _cachedBlocks.Count);
            while (low < high)
            {
                var middle = (low + high) / 2;
                if (_cachedBlocks[middle].End <= position)
                {
                    low = middle + 1;
                }
                else
                {
                    high = middle;
                }
            }

            return low < _cachedBlocks.Count ? _cachedBlocks[low] : null;
        }
    }

    private void AddToCache(List<DecodedBlock> blocks)
    {
        _cachedBlocks.AddRange(blocks);
        _memory.Add(blocks.Sum(b => (long)b.Bytes));
        var evicted = 0;
        while (evicted < _cachedBlocks.Count && (_memory.Bytes > bytesMax || quota.Used > quota.BytesMax))
        {
            _memory.Add(-_cachedBlocks[evicted++].Bytes);
        }

        _cachedBlocks.RemoveRange(0, evicted);
    }

    private void ClearCache()
    {
        _cachedBlocks.Clear();
        _memory.Resize(0);
    }
}
