using System.Collections.Immutable;
using System.Text.Json.Serialization;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Core.Catalog;

/// <summary>The state of a collection at one timestamp (docs/formats/snapshot.md).</summary>
/// <param name="Contents">
/// The definition that a fork gets. It has an id of its own, under which the catalog stores the snapshot's segments and delete files.
/// </param>
public sealed record SnapshotRecord(
    CollectionId Collection, string Name, string Description, Timestamp At, CollectionRecord Contents, ImmutableArray<SnapshotPin> Pins)
{
    /// <summary>The user whose <see cref="FairShare"/> it counts toward, if any.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Owner { get; init; }
}
