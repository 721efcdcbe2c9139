using System.Diagnostics.Metrics;

namespace MiniMilvus.Woodpecker.Reading;

/// <summary>Counts blocks read from the tail cache and from storage, and readers that fell behind the cache (Q8).</summary>
internal sealed class ReadMetrics : IDisposable
{
    private static readonly KeyValuePair<string, object?> s_tailTag = new("from", "tail");
    private static readonly KeyValuePair<string, object?> s_segmentTag = new("from", "segment");
    private readonly Meter _meter = new("MiniMilvus.Woodpecker");
    private readonly Counter<long> _blocks;
    private readonly Counter<long> _demotions;
    private readonly Counter<long> _missedLeaseRenewals;
    private long _fromTail, _fromSegments, _demotionCount;

    public ReadMetrics()
    {
        _blocks = _meter.CreateCounter<long>(
            "woodpecker_read_blocks", "blocks", "Blocks delivered to readers, from the tail cache or from storage");
        _demotions = _meter.CreateCounter<long>("woodpecker_reader_demotions", "readers",
            "Readers that fell behind the tail cache and switched to storage");
        _missedLeaseRenewals = _meter.CreateCounter<long>("woodpecker_reader_leases_late", "times",
            "Missed renewals of this process's reader leases; the next renewal retries");
    }

    public long FromTail => Interlocked.Read(ref _fromTail);

    public long FromSegments => Interlocked.Read(ref _fromSegments);

    /// <summary>How many times a reader fell behind the tail cache and switched to storage.</summary>
    public long Demotions => Interlocked.Read(ref _demotionCount);

    public void RecordCacheRead()
    {
        Interlocked.Increment(ref _fromTail);
        _blocks.Add(1, s_tailTag);
    }

    /// <param name="wasAtTail">Whether the reader's previous block came from the tail cache.</param>
    public void RecordStorageRead(bool wasAtTail)
    {
        Interlocked.Increment(ref _fromSegments);
        _blocks.Add(1, s_segmentTag);
        if (wasAtTail)
        {
            Interlocked.Increment(ref _demotionCount);
            _demotions.Add(1);
        }
    }

    public void RecordMissedLeaseRenewal() => _missedLeaseRenewals.Add(1);

    public void Dispose() => _meter.Dispose();
}
