using System.Collections.Immutable;
using System.Text.Json.Serialization;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Core.Catalog;

/// <summary>
/// How far the DataNode has persisted a vchannel: every row and delete below <see cref="Position"/> is in a flushed segment or a committed
/// delete file (S3, S4, S7). Reading goes on there.
/// </summary>
public sealed record ChannelCheckpoint(VChannel Channel, LogPosition Position, Timestamp Tick, Term DataNodeTerm)
{
    /// <summary>The error of each kind of job that is failing (<see cref="ReportJob"/>); null if there is none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableSortedDictionary<string, string>? Failures { get; init; }

    /// <summary>The shard's current files hold no row or key whose erasure was requested up to this time.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public Timestamp ErasedUntil { get; init; }

    /// <summary>
    /// Whether the position and tick are those of the <see cref="LogCheckpoint"/>. Such a record is stored only for its other fields.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool FollowsLog { get; init; }

    public string? FailureOf(string job) => Failures?.GetValueOrDefault(job);
}
