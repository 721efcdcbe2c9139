using MiniMilvus.Core;
using MiniMilvus.Woodpecker.Compaction;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker.Backends;

/// <summary>
/// The storage-specific part of the log: storing blocks, making them durable and fencing old writers. Decisions are recorded in the
/// metadata by the caller. Throws MiniMilvusException, or IOException for disk errors.
/// </summary>
internal interface ILogBackend : IAsyncDisposable
{
    /// <summary>How many groups may be in flight. They are acked in log order, even if they complete out of order.</summary>
    int GroupsInFlightMax { get; }

    /// <summary>The size at which a group starts while another is in flight. A smaller group waits and keeps growing.</summary>
    int EarlyGroupBytesMin { get; }

    /// <summary>The minimum interval between groups that are not full; zero unless requests are billed.</summary>
    TimeSpan GroupInterval { get; }

    int BlockBytesMax { get; }

    /// <summary>Backpressure from disk space. It is read before each append, so it must be cheap.</summary>
    DiskHeadroom Headroom { get; }

    /// <summary>Fences older writers: once this returns, their epoch checks fail (W3).</summary>
    /// <param name="raised">The log's metadata record, with the new epoch.</param>
    ValueTask<IEpochGuard> FenceAsync(string log, LogRecord raised, CancellationToken ct);

    /// <summary>Creates the compactor; null if compaction is unnecessary or disabled.</summary>
    Func<CompactionMetrics, ISegmentSealer>? Sealer => null;

    /// <summary>Makes the recoverable prefix of an unfinished segment durable (W16) and returns its entry count. Deletes nothing.</summary>
    ValueTask<long> RecoverSegmentAsync(string log, LogSegmentRecord segment, Term epoch, IEpochGuard guard, CancellationToken ct);

    /// <summary>
    /// Writes a footer at the end decided in the metadata, unless one exists (some backends write it during recovery). Concurrent or
    /// delayed calls have the same effect.
    /// </summary>
    ValueTask EndSegmentAsync(string log, LogSegmentRecord segment, Term epoch, CancellationToken ct) => default;

    /// <summary>Chooses the log stores for a new segment; null if the backend does not replicate.</summary>
    ValueTask<string?> PlaceSegmentAsync(string log, long segment, CancellationToken ct) => default;

    /// <summary>The segment's metadata record must already exist.</summary>
    ValueTask<ISegmentWriter> CreateSegmentAsync(string log, long segment, Term epoch, IEpochGuard guard, CancellationToken ct);

    /// <summary>Returns null if the segment does not exist. The given record may be stale.</summary>
    ValueTask<ISegmentReader?> OpenSegmentAsync(string log, LogSegmentRecord segment, CancellationToken ct);

    /// <summary>A cheap existence check for polling readers. It may return false for a segment that is still empty.</summary>
    ValueTask<bool> SegmentExistsAsync(string log, long segment, CancellationToken ct);

    /// <summary>Succeeds if the segment does not exist.</summary>
    ValueTask DeleteSegmentAsync(string log, long segment, CancellationToken ct);

    /// <summary>Returns the segment's stored size in bytes, or 0 if it does not exist.</summary>
    ValueTask<long> MeasureSegmentAsync(string log, long segment, CancellationToken ct);

    /// <summary>Lists the stored segments below a number in ascending order, including those without metadata.</summary>
    ValueTask<IReadOnlyList<long>> ListSegmentsAsync(string log, long below, CancellationToken ct);

    /// <summary>Whether writes in flight can still land after the log is deleted, leaving garbage.</summary>
    bool HasLateWrites => false;

    /// <summary>Fences the writer and deletes any remaining data. A newer log of the same name is not affected.</summary>
    ValueTask DeleteLogAsync(DeletedLog log, CancellationToken ct);
}
