using System.Collections.Immutable;
using System.Text.Json.Serialization;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Core.Catalog;

/// <summary>A compaction that somebody asked for (ManualCompaction): what was planned for it, and how far that has come.</summary>
public sealed record CompactionRecord(long Id, CollectionId Collection, Timestamp RequestedAt, ImmutableArray<CompactionPlan> Plans)
{
    /// <summary>
    /// Whether the request covers the whole collection. Data nodes then also purge the rows that were deleted or expired at
    /// <see cref="RequestedAt"/> but were still unflushed or within the retention period. That may happen after the plans have completed.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsErasure { get; init; }

    public bool IsCompleted => Plans.All(p => p.State != CompactionPlanState.Executing);
}
