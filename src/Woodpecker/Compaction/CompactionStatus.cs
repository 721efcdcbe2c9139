using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Woodpecker.Compaction;

/// <summary>The progress and errors of log compaction in this process.</summary>
/// <param name="Sealed">Segments sealed.</param>
/// <param name="Swept">Sealed segments whose small blocks were deleted.</param>
/// <param name="Waiting">Sealed segments whose small blocks remain because of the grace period or an active reader.</param>
/// <param name="Failures">Failed attempts.</param>
/// <param name="LastFailure">The error of a compaction step that is still failing; null if there is none.</param>
/// <param name="Damaged">Segments that cannot be sealed because they are corrupt. Cleared when the log is reopened.</param>
/// <param name="Stopped">Why compaction stopped permanently in this process; null while it runs.</param>
/// <param name="Requests">Object store requests, including failed ones.</param>
public sealed record CompactionStatus(
    long Sealed, long Swept, int Waiting, long Failures, string? LastFailure, IReadOnlyList<string> Damaged, string? Stopped,
    ObjectRequestTotals Requests);
