using System.Text.Json.Serialization;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Core.Catalog;

/// <summary>Prevents a snapshot from being dropped until the given timestamp.</summary>
public sealed record SnapshotPin(long Id, Timestamp Until)
{
    /// <summary>The user whose <see cref="FairShare"/> it counts toward, if any.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Owner { get; init; }
}
