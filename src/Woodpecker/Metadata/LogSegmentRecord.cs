using System.Text.Json.Serialization;
using MiniMilvus.Core;

namespace MiniMilvus.Woodpecker.Metadata;

/// <summary>A segment's metadata record. <paramref name="LastEntry"/> becomes final on completion (W4); −1 means empty.</summary>
internal sealed record LogSegmentRecord(long Number, LogSegmentState State, long LastEntry, long Epoch, string WriterId) : DurableRecord
{
    /// <summary>The position after the last entry. It is not valid while the segment is Active.</summary>
    [JsonIgnore]
    public LogPosition End => new(Number, LastEntry + 1);

    /// <summary>The writer's <see cref="LogLockRecord.FencingToken"/>, which is part of the block keys; null without a lock.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    [JsonPropertyName("lockRevision")]
    public long? FencingToken { get; init; }

    /// <summary>
    /// The <c>ReplicaSet</c> of a replicated segment. Such records have version 2, so that older releases, which do not support
    /// replication, reject them instead of treating the segment as empty.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Replicas { get; init; }

    /// <summary>The name of the sealed copy that compaction wrote; null if the segment has not been sealed.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? SealedAs { get; init; }

    /// <summary>Whether the original blocks have been deleted after sealing.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsSwept { get; init; }

    /// <summary>
    /// When the segment was truncated, by the clock of the process that truncated it. The retention period starts then (W12). Records
    /// written by older releases lack this field.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTimeOffset? TruncatedAt { get; init; }

    /// <summary>When the log's flush budget will be full, not counting this segment's flushes; null if it was full or not in use.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTimeOffset? BudgetFullAt { get; init; }
}
