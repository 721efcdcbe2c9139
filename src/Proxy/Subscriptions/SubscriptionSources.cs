using MiniMilvus.Core;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Proxy.Subscriptions;

/// <summary>What a proxy needs to serve subscriptions.</summary>
/// <param name="Log">Must accept a start position inside a transaction, and skip the rest of that transaction.</param>
/// <param name="Meta">Stores the positions of subscribers.</param>
/// <param name="Room">Where streams reserve what they hold.</param>
public sealed record SubscriptionSources(ILogReader Log, IMetaStore Meta, MessageRoom Room)
{
    /// <summary>Whether the stored log has an entry at a position below its confirmed end.</summary>
    public Func<PChannel, LogPosition, CancellationToken, ValueTask<bool>> HasEntry { get; init; } = (_, _, _) => new(true);
}
