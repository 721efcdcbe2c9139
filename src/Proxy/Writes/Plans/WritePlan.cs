using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;

namespace MiniMilvus.Proxy.Writes;

/// <summary>What one request writes. <see cref="WriteRunner"/> asks for it again in each round.</summary>
internal abstract class WritePlan
{
    /// <summary>What the earlier rounds have applied.</summary>
    public WriteProgress Progress { get; } = new();

    /// <summary>Whether the client must build its rows again if a field is added before any of them is written.</summary>
    public bool IsSchemaBound { get; init; }

    /// <summary>Whether the request ends only with a round that every shard accepts.</summary>
    public virtual bool NeedsAllShards => false;

    /// <summary>Whether it reserves a turn after a conflict.</summary>
    public virtual bool ReservesTurn => false;

    /// <summary>Reads what the write depends on, and returns at most one append for each shard. It writes nothing.</summary>
    public abstract ValueTask<ImmutableArray<ShardWrite>> PlanAsync(
        CollectionRecord collection, ImmutableArray<VChannel> shards, CancellationToken ct);
}
