using System.Collections.Immutable;
using System.Text.Json.Serialization;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Core.Catalog;

/// <summary>A recently dropped partition. The log names partitions by id, so a subscriber that is behind finds the name here.</summary>
/// <param name="IsTruncated">Whether a truncation replaced it with an empty partition of the same name.</param>
public sealed record DroppedPartition(PartitionId Id, string Name, Timestamp CreatedAt, Timestamp DroppedAt, bool IsTruncated)
{
    private const int EarlierKept = 256;

    /// <summary>The records of the partition and its imported parts before the drop; null if no fork can reach them (F5).</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<PartitionRecord>? Retained { get; init; }

    /// <summary>Adds the partitions that one catalog transaction drops.</summary>
    public static CollectionRecord AddTo(
        CollectionRecord collection, IEnumerable<PartitionRecord> dropped, Timestamp at, bool isTruncated) =>
        collection with
        {
            DroppedPartitions =
            [
                .. (collection.DroppedPartitions ?? []).SkipLast(EarlierKept).Where(p => p.Retained is not null),
                .. (collection.DroppedPartitions ?? []).TakeLast(EarlierKept),
                .. dropped.Select(p => new DroppedPartition(p.Id, p.Name, p.CreatedAt, at, isTruncated)),
            ],
        };
}
