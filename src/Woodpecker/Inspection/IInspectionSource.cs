using MiniMilvus.Core;

namespace MiniMilvus.Woodpecker.Inspection;

/// <summary>
/// Read-only access to log storage (a folder or a bucket) for inspection. Methods throw Unavailable if the storage fails.
/// </summary>
internal interface IInspectionSource
{
    /// <summary>How error messages refer to the stored data of a segment: "a file" or "objects".</summary>
    string SegmentStorageName { get; }

    /// <summary>Lists the logs that have stored data.</summary>
    ValueTask<IReadOnlyCollection<string>> ListAsync(CancellationToken ct);

    /// <summary>Returns the stored size by segment number, or null if the log has no stored data.</summary>
    ValueTask<SortedDictionary<long, long>?> ListSegmentsAsync(string log, CancellationToken ct);

    /// <summary>Returns the size of a replicated segment, or null if no log store responds.</summary>
    ValueTask<long?> GetReplicaSizeAsync(string log, long segment, string replicas, CancellationToken ct) => default;

    /// <summary>Whether a log store has, or has had, a replica of the segment.</summary>
    ValueTask<bool> IsOnLogStoresAsync(string log, long segment, CancellationToken ct) => default;

    /// <summary>
    /// Scans a segment's blocks, continuing past damage. As in crash recovery, an invalid block counts as damaged if it is known to have
    /// been confirmed, and may otherwise be a torn write (W16).
    /// </summary>
    IAsyncEnumerable<BlockInspection> ScanAsync(string log, long segment, ScanRequest request, CancellationToken ct);

    /// <summary>
    /// Returns the highest confirmed position recorded in the segment's blocks, or the beginning of the log if there is none.
    /// </summary>
    ValueTask<LogPosition> ReadConfirmedAsync(string log, long segment, CancellationToken ct);

    /// <summary>
    /// Checks the epoch file, which fences a local log's old writers. Returns a description of the problem if the file is missing or
    /// damaged, or null if it is intact or the log does not need one.
    /// </summary>
    ValueTask<string?> FindEpochFileProblemAsync(string log, CancellationToken ct);
}
