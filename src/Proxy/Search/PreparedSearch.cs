using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Query;

namespace MiniMilvus.Proxy.Search;

/// <summary>A search that passed its checks: all that query nodes are asked, but for the time.</summary>
/// <param name="Fields">The columns to bring along.</param>
/// <param name="Partitions">None = every partition.</param>
internal sealed record PreparedSearch(
    CollectionRecord Collection,
    SearchPlan Plan,
    QueryVectors Queries,
    ReadFilter Filter,
    ImmutableArray<FieldId> Fields,
    ImmutableArray<PartitionId> Partitions)
{
    /// <summary>Whose vectors the queries are to be; null = they are there.</summary>
    public NamedQueryRows? Rows { get; init; }

    /// <summary>The fields that a later page fetches afterwards. Its searches must otherwise run as those of the first page did.</summary>
    public ImmutableArray<FieldId> LaterFields { get; init; } = [];

    /// <summary>The BM25 statistics to score with, instead of those at the read point.</summary>
    public CorpusStatistics? Statistics { get; init; }

    /// <summary>Counts what the proxy adds to the results of query nodes. It is shared by all searches of a request.</summary>
    public required ScratchMemory Memory { get; init; }
}
