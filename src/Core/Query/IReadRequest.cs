using System.Collections.Immutable;

namespace MiniMilvus.Core.Query;

/// <summary>The part of a search or query that decides which rows it sees.</summary>
internal interface IReadRequest
{
    ReadPoint Point { get; }

    ImmutableArray<PartitionId> Partitions { get; }

    ReadFilter Where { get; }

    bool IgnoreGrowing { get; }
}
