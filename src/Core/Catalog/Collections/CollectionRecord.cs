using System.Collections.Immutable;
using System.Text.Json.Serialization;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Core.Catalog;

/// <summary>A collection: one record, so that each DDL step is one compare-and-set.</summary>
public sealed record CollectionRecord
{
    public required CollectionId Id { get; init; }
    public required string Database { get; init; }
    public required string Name { get; init; }
    /// <summary>Oldest first; null if there are none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<FormerName>? FormerNames { get; init; }
    public required CollectionSchema Schema { get; init; }
    /// <summary>With a field that is being added: every shard has to know it before rows may have it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public CollectionSchema? NextSchema { get; init; }
    public required DdlState State { get; init; }
    public required ImmutableArray<VChannel> Channels { get; init; }
    public required ImmutableArray<PartitionRecord> Partitions { get; init; }

    /// <summary>Oldest first; null if there are none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<DroppedPartition>? DroppedPartitions { get; init; }

    public ImmutableArray<IndexRecord> Indexes { get; init => field = value.IsDefault ? [] : value; } = [];
    public ConsistencyLevel Consistency { get; init; } = ConsistencyLevel.Bounded;
    public ImmutableSortedDictionary<string, string> Properties
    {
        get; init => field = value ?? ImmutableSortedDictionary<string, string>.Empty;
    } = ImmutableSortedDictionary<string, string>.Empty;
    public required Timestamp CreatedAt { get; init; }
    public required Timestamp UpdatedAt { get; init; }

    /// <summary>When it got its present name; zero if it was created with it. Grants that name it in every database apply since.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public Timestamp RenamedAt { get; init; }

    /// <summary>When it came from another database; zero if it never did. Grants on all of its database apply since.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public Timestamp MovedAt { get; init; }

    /// <summary>Whether the user asked for it to be loaded; query nodes follow this.</summary>
    public bool IsLoaded { get; init; }
    /// <summary>Of a loaded collection: partitions were named, so that those made later are not loaded by themselves.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsLoadedByPartition { get; init; }

    /// <summary>Of a loaded collection: on how many query nodes each shard is to be; 0 = one.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int Replicas { get; init; }

    /// <summary>
    /// Of a loaded collection: the resource groups that a request named, for its replicas in turn; null = none
    /// (<see cref="Catalog.ResourceGroups.OfReplicas"/>).
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<string>? ResourceGroups { get; init; }

    /// <summary>The fields that the last load left out (<see cref="LoadFields"/>); null = none. Never the primary key.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<FieldId>? SkippedFields { get; init; }

    /// <summary>The latest prewarm request since the collection was loaded; null = none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public PrewarmRecord? Prewarm { get; init; }

    /// <summary>Oldest first; null if there are none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<FormerTimeToLive>? FormerTimesToLive { get; init; }

    /// <summary>
    /// The rows committed up to this have expired under a time to live that <see cref="FormerTimesToLive"/> no longer has, or that was
    /// in effect in the source of a fork (S23).
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public Timestamp ExpiredUntil { get; init; }

    /// <summary>The latest change that <see cref="CollectionHistory"/> has forgotten. No fork can reach an earlier time (F5).</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public Timestamp RowsDroppedAt { get; init; }

    /// <summary>Null unless the collection is a fork.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public RestoreRecord? Restored { get; init; }

    public const string DefaultPartition = "_default";

    public PartitionRecord? FindPartition(string name) =>
        Partitions.FirstOrDefault(p => p.Name == name && p.State == DdlState.Created && !p.Id.IsPart);
}
