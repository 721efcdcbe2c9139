using MiniMilvus.Core;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Memory;
using MiniMilvus.Woodpecker.Blocks;

namespace MiniMilvus.Woodpecker.Reading;

/// <summary>
/// Publishes a writer's confirmed position and newest blocks to readers in the same process. The block cache is bounded and is filled only
/// while there are readers. A reader that falls behind it reads from storage.
/// </summary>
/// <param name="quota">Shared by all logs. A tail that exceeds it evicts only its own blocks.</param>
internal sealed class LogTail(LogPosition start, int bytesMax, MemoryQuota quota)
{
    private readonly Lock _lock = new();
    private readonly AsyncSignal _moved = new();
    private readonly List<DecodedBlock> _recent = [];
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
    /// Builds blocks that readers can retain; null if there are no readers. It overlaps the flush, to keep copying off the ack path.
    /// </summary>
    public List<DecodedBlock>? Prepare(IReadOnlyList<EncodedBlock> blocks)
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

    /// <summary>Everything below <paramref name="end"/> is acked (W2: called in order, without gaps).</summary>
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
            _recent.Clear();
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
            if (_recent.Count == 0 || position < _recent[0].First)
            {
                return null;
            }

            var (low, high) = (0, _recent.Count);
            while (low < high)
            {
                var middle = (low + high) / 2;
                if (_recent[middle].End <= position)
                {
                    low = middle + 1;
                }
                else
                {
                    high = middle;
                }
            }

            return low < _recent.Count ? _recent[low] : null;
        }
    }

    private void AddToCache(List<DecodedBlock> blocks)
    {
        _recent.AddRange(blocks);
        _memory.Add(blocks.Sum(b => (long)b.Bytes));
        var dropped = 0;
        while (dropped < _recent.Count && (_memory.Bytes > bytesMax || quota.Used > quota.BytesMax))
        {
            _memory.Add(-_recent[dropped++].Bytes);
        }

        _recent.RemoveRange(0, dropped);
    }

    private void ClearCache()
    {
        _recent.Clear();
        _memory.Resize(0);
    }
}
