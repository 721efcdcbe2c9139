using MiniMilvus.Core;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker.Compaction;

/// <summary>The I/O of log compaction. <see cref="CompactionLoop"/> schedules it and updates the metadata.</summary>
internal interface ISegmentSealer
{
    /// <summary>Whether a completed segment should be compacted.</summary>
    bool ShouldSeal(LogSegmentRecord segment) => true;

    /// <summary>
    /// Durably writes a compacted (sealed) copy of the whole segment under a unique name. The copy's index is written last (W7).
    /// Idempotent. Throws Unavailable if a store fails, or Corrupted if a block is missing or invalid.
    /// </summary>
    /// <param name="isPaced">Whether the compaction rate limit applies.</param>
    ValueTask WriteAsync(string log, LogSegmentRecord completed, Term epoch, string name, bool isPaced, CancellationToken ct);

    /// <summary>Deletes all of the segment's data except the named sealed copy. Idempotent.</summary>
    ValueTask SweepAsync(string log, long segment, string name, CancellationToken ct);

    /// <summary>Deletes an abandoned sealed copy.</summary>
    ValueTask DropAsync(string log, long segment, string name, CancellationToken ct);
}
