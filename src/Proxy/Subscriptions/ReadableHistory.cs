using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Subscriptions.Events;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Proxy.Subscriptions;

/// <summary>Keeps a stream from delivering changes that precede its user's access (C7). Skipping them would leave a gap (C2).</summary>
internal static class ReadableHistory
{
    /// <summary>The position of a stream that keeps up trails the present by about one watermark interval.</summary>
    private static readonly TimeSpan s_lagMax = TimeSpan.FromSeconds(5);

    /// <summary>A client can edit a token, so this also checks the imports that the token claims not to have delivered.</summary>
    public static void RequireStart(ResumeToken start, Caller caller, CollectionRecord collection, CatalogSnapshot snapshot)
    {
        var since = caller.ReadableSince(collection);
        if (start.Tick < since || new KnownImports(snapshot, collection).All.Any(IsUndeliveredAndEarlier))
        {
            throw Precedes(since, collection);
        }

        bool IsUndeliveredAndEarlier(KnownImport import) => import.VisibleAt > start.CatalogTick && import.VisibleAt < since;
    }

    /// <summary>
    /// A stalled stream does not notice that its access was revoked and granted again. One that keeps up continues when its user exchanges
    /// one role for another.
    /// </summary>
    public static void RequireContinuation(ResumeToken sent, Caller caller, CollectionRecord collection)
    {
        var since = caller.ReadableSince(collection);
        if (sent.Tick.Plus(s_lagMax) < since)
        {
            throw Precedes(since, collection);
        }
    }

    private static MiniMilvusException Precedes(Timestamp since, CollectionRecord collection) => ResumeToken.TooOld(
        $"the user's access to collection '{collection.Name}' began at timestamp {since.Value}, {SubscriptionText.TimeOf(since.Value)}");
}
