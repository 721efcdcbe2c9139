using MiniMilvus.Core;
using MiniMilvus.Woodpecker.Compaction;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker.Backends;

/// <summary>
/// The storage-specific part of the log: storing blocks, making them durable and fencing old writers. The caller records epochs and segment
/// boundaries in the metadata store. Methods throw MiniMilvusException, or IOException for disk errors.
/// </summary>
internal interface ILogBackend : IAsyncDisposable
{
    /// <summary>
    /// How many groups (batches of entries that share one flush) may be in flight. They are acked in log order, even if they complete out
    /// of order.
    /// </summary>
    int GroupsInFlightMax { get; }

    /// <summary>
    /// The minimum size of a group that is written while another is in flight. A smaller group waits and collects more entries.
    /// </summary>
    int EarlyGroupBytesMin { get; }

    /// <summary>The minimum average interval between groups that are not full; zero unless requests are billed.</summary>
    TimeSpan GroupInterval { get; }

    int BlockBytesMax { get; }

    /// <summary>Whether each block costs a reader one request, so that segments must stay short.</summary>
    bool StoresBlocksAsObjects => false;

    /// <summary>Backpressure from disk space. It is read before each append, so it must be cheap.</summary>
    DiskHeadroom Headroom { get; }

    /// <summary>Describes stored data that is beyond the frontier (D2), or returns null. Changes nothing.</summary>
    ValueTask<string?> FindUnrecordedAsync(LogFrontier known, CancellationToken ct) => default;

    /// <summary>Fences older writers: once this returns, their epoch checks fail (W3).</summary>
    /// <param name="logRecord">The log's metadata record, with the new epoch.</param>
    ValueTask<IEpochGuard> FenceAsync(string log, LogRecord logRecord, CancellationToken ct);

    /// <summary>
    /// A factory for the sealer, which does the I/O of log compaction: it rewrites a completed segment as a few large objects, the
    /// segment's sealed copy. Null if compaction is unnecessary or disabled.
    /// </summary>
    Func<CompactionMetrics, ISegmentSealer>? Sealer => null;

    /// <summary>Makes the recoverable prefix of an unfinished segment durable (W16) and returns its entry count. Deletes nothing.</summary>
    ValueTask<long> RecoverSegmentAsync(string log, LogSegmentRecord segment, Term epoch, IEpochGuard guard, CancellationToken ct);

    /// <summary>
    /// Writes the segment's footer at the end position recorded in the metadata, unless recovery or the writer has already written it. The
    /// call is idempotent, even if it is delayed or runs concurrently with another.
    /// </summary>
    ValueTask EndSegmentAsync(string log, LogSegmentRecord segment, Term epoch, CancellationToken ct) => default;

    /// <summary>Chooses the log stores for a new segment; null if the backend does not replicate.</summary>
    ValueTask<string?> PlaceSegmentAsync(string log, long segment, CancellationToken ct) => default;

    /// <summary>Creates a segment in storage and returns its writer. The segment's metadata record must already exist.</summary>
    ValueTask<ISegmentWriter> CreateSegmentAsync(string log, long segment, Term epoch, IEpochGuard guard, CancellationToken ct);

    /// <summary>Opens a segment for reading, or returns null if it does not exist. The given record may be stale.</summary>
    ValueTask<ISegmentReader?> OpenSegmentAsync(string log, LogSegmentRecord segment, CancellationToken ct);

    /// <summary>A cheap existence check for polling readers. It may return false for a segment that is still empty.</summary>
    ValueTask<bool> SegmentExistsAsync(string log, long segment, CancellationToken ct);

    /// <summary>Deletes a segment's data. Succeeds if the segment does not exist.</summary>
    ValueTask DeleteSegmentAsync(string log, long segment, CancellationToken ct);

    /// <summary>Returns the segment's stored size in bytes, or 0 if it does not exist.</summary>
    ValueTask<long> GetSegmentSizeAsync(string log, long segment, CancellationToken ct);

    /// <summary>
    /// Lists the stored segments with numbers less than <paramref name="below"/> in ascending order, including those without metadata.
    /// </summary>
    ValueTask<IReadOnlyList<long>> ListSegmentsAsync(string log, long below, CancellationToken ct);

    /// <summary>Whether writes in flight can still take effect after the log is deleted, leaving garbage.</summary>
    bool HasLateWrites => false;

    /// <summary>Fences the writer and deletes any remaining data. A newer log of the same name is not affected.</summary>
    ValueTask DeleteLogAsync(DeletedLog log, CancellationToken ct);
}
