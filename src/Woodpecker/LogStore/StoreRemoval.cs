using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker.LogStore;

/// <summary>
/// Unregisters a decommissioned log store once no segment needs it. The store can no longer start from its old folder, but it can rejoin as
/// a new store with an empty folder.
/// </summary>
public sealed class StoreRemoval(IMetaStore meta)
{
    /// <summary>
    /// Unregisters the store and returns an empty list. If segments still have replicas on the store, returns those segments and changes
    /// nothing; retry after compaction has moved them to the object store.
    /// </summary>
    /// <exception cref="MiniMilvusException">NotFound: no such store. Conflict: the store is still running.</exception>
    public async ValueTask<IReadOnlyList<string>> RemoveAsync(string id, CancellationToken ct)
    {
        var (key, sessionKey) = (StoreJson.Stores + id, StoreJson.Sessions + id);
        if (id.Length == 0 || await meta.GetAsync(key, ct) is not { } store)
        {
            var registeredIds = (await meta.RangeAsync(StoreJson.Stores, ct)).Entries
                .Select(e => e.Key[StoreJson.Stores.Length..]).ToList();
            var expected = registeredIds.Count == 0
                ? "a registered store, but none is registered"
                : $"one of {string.Join(", ", registeredIds)}";
            throw MiniMilvusException.NotFound(ErrorReason.Unspecified, $"log store '{id}': expected {expected}");
        }

        if (await meta.GetAsync(sessionKey, ct) is not null)
        {
            throw StillRunningError(id);
        }

        var dependents = (await meta.RangeAsync(LogKeys.Logs, ct)).Entries
            .Where(e => LogKeys.IsSegment(e.Key) && References(RecordJson.ReadSegment(e.Key, e.Value.Span), id))
            .Select(e => e.Key[LogKeys.Logs.Length..].Replace("/segments/", "/", StringComparison.Ordinal)).ToList();
        if (dependents.Count > 0)
        {
            return dependents;
        }

        MetaCompare[] unchanged = [new MetaCompare.ModRevision(key, store.ModRevision), MetaCompare.IsAbsent(sessionKey)];
        return (await meta.TransactAsync([.. unchanged], [new MetaOperation.Delete(key)], ct)).Succeeded ? [] : throw StillRunningError(id);
    }

    /// <summary>Whether the segment still has a replica on the store. Its replica set has the form <c>ACKS/ID,ID,ID</c>.</summary>
    private static bool References(LogSegmentRecord segment, string store) =>
        segment is { Replicas: { } replicas, IsSwept: false } && replicas.Split('/')[^1].Split(',').Contains(store);

    private static MiniMilvusException StillRunningError(string id) => MiniMilvusException.Conflict(
        ErrorReason.NotReady, $"log store {id} is still running; drain it (LogStore:Drains) and stop it first");
}
