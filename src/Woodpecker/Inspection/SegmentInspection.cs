using MiniMilvus.Core;

namespace MiniMilvus.Woodpecker.Inspection;

/// <summary>A summary of a log segment.</summary>
/// <param name="State">Active, Completed, Sealed or Truncated; null if the segment has no metadata.</param>
/// <param name="End">The exclusive end recorded in the metadata (W4); null if the segment is active or has no metadata.</param>
/// <param name="FileBytes">
/// The stored size: that of the segment's file (including preallocated space), of its objects, or of its longest replica. Null if no stored
/// data was found.
/// </param>
public sealed record SegmentInspection(long Number, string? State, LogPosition? End, long? FileBytes)
{
    /// <summary>The epoch of the segment's writer; null if the segment has no metadata.</summary>
    public long? Epoch { get; init; }

    /// <summary>The name of the sealed copy; null if the segment has not been sealed.</summary>
    public string? SealedAs { get; init; }

    /// <summary>The ack quorum and log stores (<c>2/ID,ID,ID</c>); null if the segment is not replicated.</summary>
    public string? Replicas { get; init; }

    /// <summary>Whether the original blocks have been deleted after sealing.</summary>
    public bool IsSwept { get; init; }

    /// <summary>When the segment was truncated; null if it was not, or the time is unknown.</summary>
    public DateTimeOffset? TruncatedAt { get; init; }
}
