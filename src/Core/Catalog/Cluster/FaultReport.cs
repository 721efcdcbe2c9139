namespace MiniMilvus.Core.Catalog;

/// <summary>A lasting condition that affects users. <c>doctor</c>, the metrics and the live view all show these (D7).</summary>
/// <param name="Subject">A shard, a log or a store.</param>
/// <param name="Text">Contains no name or error message, so it may be shown without a login.</param>
public sealed record FaultReport(string Kind, string Subject, string Text, string Advice)
{
    public const string DamagedFile = "damaged_file", FailingJob = "failing_job", FailingReads = "failing_reads";
    public const string RejectedWrites = "rejected_writes", PendingErasure = "pending_erasure";

    public string? Collection { get; init; }

    public string? Error { get; init; }

    public static FaultReport OfWrites(string subject, string reason, string advice) =>
        new(RejectedWrites, subject, $"writes are rejected: {reason}", advice);
}
