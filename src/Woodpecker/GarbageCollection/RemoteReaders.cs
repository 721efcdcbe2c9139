using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker.GarbageCollection;

/// <summary>
/// Tracks the leases of readers in other processes (W12). A lease expires when its revision stays unchanged for a full lease period. Only
/// the local monotonic clock is used, so clocks need not be synchronized.
/// </summary>
internal sealed class RemoteReaders(LogMetadata metadata, WoodpeckerOptions options, TimeProvider time)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, Dictionary<string, (long ModRevision, long SeenAt)>> _leasesByLog = new(StringComparer.Ordinal);

    /// <summary>
    /// Removes expired leases and returns the oldest segment that a reader still needs, or <c>long.MaxValue</c> if there are no readers.
    /// </summary>
    public async ValueTask<long> OldestAsync(string log, CancellationToken ct)
    {
        var oldest = long.MaxValue;
        var (live, listed) = (new Dictionary<string, (long, long)>(StringComparer.Ordinal), await metadata.ListReadersAsync(log, ct));
        foreach (var reader in listed)
        {
            var seenAt = FindFirstSeenTimestamp(log, reader) ?? time.GetTimestamp();
            if (time.GetElapsedTime(seenAt) >= options.ReaderLeaseTime)
            {
                await metadata.RemoveReaderAsync(reader, ct);
                continue;
            }

            live[reader.Key] = (reader.ModRevision, seenAt);
            oldest = Math.Min(oldest, reader.Segment);
        }

        lock (_lock)
        {
            _leasesByLog.Remove(log);
            if (live.Count > 0)
            {
                _leasesByLog[log] = live;
            }
        }

        return oldest;
    }

    private long? FindFirstSeenTimestamp(string log, ListedReader reader)
    {
        lock (_lock)
        {
            return _leasesByLog.TryGetValue(log, out var seen) && seen.TryGetValue(reader.Key, out var last)
                && last.ModRevision == reader.ModRevision
                ? last.SeenAt
                : null;
        }
    }
}
