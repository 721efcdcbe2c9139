using System.Collections.Immutable;

namespace MiniMilvus.Core.Query;

/// <summary>A scalar query: rows that pass the filter, ordered by primary key unless it has another order.</summary>
public sealed record RetrieveRequest : IReadRequest
{
    public required CollectionId Collection { get; init; }
    public required ImmutableArray<VChannel> Channels { get; init; }
    public ImmutableArray<PartitionId> Partitions { get; init; } = [];
    internal ReadFilter Where { get; init; } = ReadFilter.None;
    public ImmutableArray<FieldId> OutputFields { get; init; } = [];
    /// <summary>Of the schema that the filter and the fields are from: a node that knows an older one asks for the newest first.</summary>
    public int SchemaVersion { get; init; }
    /// <summary>If it has a cut, the result has the lowest timestamp of any shard.</summary>
    public required ReadPoint Point { get; init; }
    /// <summary>At most this many rows after <see cref="Offset"/>; null = all.</summary>
    public long? Limit { get; init; }
    public long Offset { get; init; }
    /// <summary>
    /// If positive, the result is a page of a scan. It has every row of its keys, oldest first, and <see cref="Limit"/> counts keys. It
    /// ends with the key at which it reaches about this size, so only an empty page ends the scan.
    /// </summary>
    public long PageBytes { get; init; }

    /// <summary>The order before the offset and limit apply. The primary key breaks ties. Not for a count or a page of a scan.</summary>
    internal RowOrder? Order { get; init; }

    /// <summary>If given, the result has these rows instead, in any order. Rows that the shards do not have are omitted.</summary>
    internal ImmutableArray<RowAddress> Addresses { get; init; } = [];

    /// <summary>Return only the number of rows.</summary>
    public bool CountOnly { get; init; }
    public bool IgnoreGrowing { get; init; }

    ReadFilter IReadRequest.Where => Where;
}
