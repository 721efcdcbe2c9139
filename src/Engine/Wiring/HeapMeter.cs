using MiniMilvus.Core.Memory;

namespace MiniMilvus.Host.Wiring;

/// <summary>
/// Measures the memory that the process keeps. The collector's figure includes garbage, and large objects pile up between full collections.
/// The meter therefore requests a background collection when the heap has grown by a quarter, periodically, and more often near the limit.
/// After the last write, and after later background work, it requests collections that return memory to the system.
/// </summary>
internal sealed class HeapMeter : IDisposable
{
    private const long GrowthBytes = 32L << 20; // below it a collection is not worth its time
    private const long RenewBytesMin = 128L << 20;
    private const long CollectedBytesMin = 16L << 20;
    private const long CompactedBytesMin = 64L << 20;
    private const long SpareBytes = 32L << 20; // what may stay reserved at rest
    private const long SpareBytesAtWork = 128L << 20;
    private static readonly TimeSpan s_sampleInterval = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan s_collectDelay = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan s_collectInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan s_renewInterval = TimeSpan.FromSeconds(5); // for each gigabyte that is kept
    private static readonly TimeSpan s_pressureInterval = TimeSpan.FromSeconds(0.5); // likewise
    private static readonly TimeSpan s_compactInterval = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan s_restAfter = TimeSpan.FromSeconds(10); // and how often a server at rest is looked at
    private readonly IHeap _heap;
    private readonly double _pressureBytes;
    private readonly TimeProvider _time;
    private readonly ITimer _rest;
    private readonly ITimer _compact;
    private readonly ITimer _collect;
    private readonly Lock _gate = new();
    private long _sampledAt = long.MinValue;
    private long _collectedAt = long.MinValue;
    private long _renewedAt;
    private long _compactedAt = long.MinValue;
    private long _bytes;
    private long _bytesAtRest;

    /// <param name="bytesMax">The limit of the <see cref="MemoryBudget"/> that this meter serves.</param>
    public HeapMeter(IHeap heap, long bytesMax, TimeProvider time)
    {
        (_heap, _pressureBytes, _time, _renewedAt) = (heap, MemoryBudget.SlowFrom * bytesMax, time, time.GetTimestamp());
        _rest = time.CreateTimer(_ => GiveBack(), null, s_restAfter, s_restAfter);
        _compact = time.CreateTimer(_ => _heap.Compact(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _collect = time.CreateTimer(_ => _heap.CollectBehind(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    public long UsedBytes()
    {
        var now = _time.GetTimestamp();
        if (IsOver(ref _sampledAt, s_sampleInterval, now) && _gate.TryEnter())
        {
            try
            {
                _bytes = AllBytes;
                Volatile.Write(ref _sampledAt, now);
                if (IsOver(ref _collectedAt, s_collectInterval, now))
                {
                    _collectedAt = now;
                    _bytesAtRest = 0;
                    _rest.Change(s_restAfter, s_restAfter);
                    var kept = _heap.KeptBytes;
                    if (IsCollectionDue(kept, now))
                    {
                        _renewedAt = now;
                        _heap.CollectBehind();
                    }
                    else if (_heap.CommittedBytes > (2 * kept) + SpareBytesAtWork && IsOver(ref _compactedAt, s_compactInterval, now))
                    {
                        // Large objects that came and went have left holes everywhere.
                        _compactedAt = now;
                        _heap.Compact();
                    }
                }
            }
            finally
            {
                _gate.Exit();
            }
        }

        return Volatile.Read(ref _bytes);
    }

    /// <summary>
    /// Collects a large structure soon after it has become garbage. Only a compaction returns its pages to the system before the next index
    /// is allocated beside them. Its pause grows with the remaining heap, so a smaller share is collected in the background.
    /// </summary>
    public void Released(long bytes)
    {
        // Both are delayed because the caller's stack, or a background job, may still reference the memory.
        if (bytes >= CompactedBytesMin && 4 * bytes >= _heap.Bytes)
        {
            _compact.Change(s_sampleInterval, Timeout.InfiniteTimeSpan);
        }
        else if (bytes >= CollectedBytesMin && 16 * bytes >= _heap.Bytes)
        {
            _collect.Change(s_collectDelay, Timeout.InfiniteTimeSpan);
        }
    }

    public void Dispose()
    {
        _rest.Dispose();
        _compact.Dispose();
        _collect.Dispose();
    }

    private long AllBytes => _heap.Bytes + _heap.NativeBytes;

    private bool IsCollectionDue(long kept, long now)
    {
        var cost = 1 + ((double)kept / (1 << 30));
        return _heap.Bytes > kept + Math.Max(GrowthBytes, kept / 4)
            || (kept + _heap.NativeBytes > RenewBytesMin && IsOver(ref _renewedAt, s_renewInterval * cost, now))
            // Throttled writes allocate little, so no other collection may come to remove the garbage that throttles them (Q8).
            || (_bytes > _pressureBytes && IsOver(ref _renewedAt, s_pressureInterval * cost, now));
    }

    private bool IsOver(ref long since, TimeSpan interval, long now) =>
        Volatile.Read(ref since) is var last && (last == long.MinValue || _time.GetElapsedTime(last, now) >= interval);

    /// <summary>
    /// What the last collection under load found in use is mostly garbage by now, so a fresh one is made before the two are compared.
    /// </summary>
    private void GiveBack()
    {
        if (AllBytes > _bytesAtRest + SpareBytes)
        {
            _heap.Collect();
            var kept = _heap.KeptBytes;
            if (_heap.CommittedBytes - kept > Math.Max(SpareBytes, kept / 4))
            {
                _heap.Compact();
            }

            _bytesAtRest = AllBytes;
        }
    }
}
