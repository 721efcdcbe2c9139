using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Rows;

namespace MiniMilvus.Proxy.Writes;

/// <summary>The whole rows of a write, before it is decided which of them to write.</summary>
/// <param name="PlanAsync">Makes the appends for some of the rows.</param>
internal sealed record RowDraft(RowBatch Rows, Func<RowBatch, ValueTask<ImmutableArray<ShardWrite>>> PlanAsync);

/// <summary>A plan whose rows a <see cref="VersionedPlan"/> can skip.</summary>
internal interface IRowPlan
{
    /// <summary>The primary key of each row of the request.</summary>
    Column Keys { get; }

    /// <returns>At least the rows of the given shards.</returns>
    ValueTask<RowDraft> DraftAsync(CollectionRecord collection, ImmutableArray<VChannel> shards, CancellationToken ct);
}
