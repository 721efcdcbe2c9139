using MiniMilvus.Core;

namespace MiniMilvus.Woodpecker.Inspection;

/// <summary>A summary of a log. Fields that come from the metadata are null if it is unavailable.</summary>
/// <param name="Confirmed">A lower bound on the confirmed position (exclusive), from the metadata and the newest blocks.</param>
/// <param name="Problems">Damage outside the blocks: an unreadable metadata record or epoch file.</param>
public sealed record LogInspection(
    string Name, long? Epoch, string? WriterId, bool IsDeleted, LogPosition? TruncatedUntil, LogPosition Confirmed,
    IReadOnlyList<SegmentInspection> Segments, IReadOnlyList<string> Problems)
{
    /// <summary>The term (epoch) of the writer that holds the log's metadata lock; null if the log has no lock.</summary>
    public long? LockTerm { get; init; }

    /// <summary>
    /// The leases of remote readers, with the oldest segment that each needs. A dead reader is listed until the garbage collector expires
    /// its lease.
    /// </summary>
    public IReadOnlyList<(string Process, long Segment)> Readers { get; init; } = [];

    /// <summary>The stored size of all segments.</summary>
    public long FileBytes => Segments.Sum(s => s.FileBytes ?? 0);
}
