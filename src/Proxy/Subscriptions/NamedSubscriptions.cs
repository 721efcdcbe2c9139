using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Proxy.Subscriptions;

/// <summary>Stores the acknowledged token of each named subscription in the metadata, where it holds back truncation (C5).</summary>
internal sealed class NamedSubscriptions(IMetaStore meta, CatalogView catalog, ProxyOptions options)
{
    private const int AttemptsMax = 8;

    /// <summary>Keeps the creations of this proxy from conflicting with each other.</summary>
    private readonly AsyncGate _creating = new();

    public static ImmutableSortedDictionary<string, LogPosition> ByChannel(
        CollectionRecord collection, IEnumerable<LogPosition> positions) =>
        ResumeToken.ChannelsOf(collection).Zip(positions).ToImmutableSortedDictionary(p => p.First.Name, p => p.Second);

    public static MiniMilvusException NotFound(CollectionRecord collection, string name) =>
        MiniMilvusException.Invalid($"subscription not found[collection={collection.Name}][subscription={name}]");

    public async ValueTask<SubscriptionRecord?> FindAsync(CollectionRecord collection, string name, Caller caller, CancellationToken ct)
    {
        if (await meta.GetAsync(Key(collection, name), ct) is not { } entry)
        {
            return null;
        }

        await catalog.RefreshAsync(ct); // The stream ends as soon as the cached catalog lacks the subscription.
        return Owned(entry, caller);
    }

    public async ValueTask CreateAsync(
        CollectionRecord collection, string name, string owner, bool isAdministrator, ResumeToken start, CancellationToken ct)
    {
        if (await DeploymentMark.FindVersionAsync(meta, ct) is < ProtocolVersion.Second and var version)
        {
            throw MiniMilvusException.Invalid(ErrorReason.NotSupported, $"named subscription: expected cluster version "
                + $"{ProtocolVersion.Second}, found {version}; it rises once every process has been upgraded");
        }

        using var turn = await _creating.EnterAsync(ct);
        var key = Key(collection, name);
        for (var attempt = 0; attempt < AttemptsMax; attempt++)
        {
            var guard = await meta.GetAsync(CatalogKeys.SubscriptionGuard, ct);
            var existing = (await catalog.RefreshAsync(ct)).SubscriptionsOf(collection.Id).Where(s => s.IsNamed).ToList();
            if (existing.Exists(s => s.Name == name))
            {
                break;
            }

            if (existing.Count >= options.SubscriptionsMax)
            {
                throw MiniMilvusException.Invalid(ErrorReason.CapacityExceeded,
                    $"collection '{collection.Name}': expected at most {options.SubscriptionsMax} named subscriptions; drop one first");
            }

            FairShare.Require(
                isAdministrator ? null : owner, existing.Count(s => s.Owner == owner), options.SubscriptionsMax - existing.Count,
                $"named subscriptions of '{collection.Name}' (Proxy:SubscriptionsMax)", ErrorReason.CapacityExceeded);
            var created = await meta.TransactAsync(
                [MetaCompare.IsAbsent(key), new MetaCompare.ModRevision(CatalogKeys.SubscriptionGuard, guard?.ModRevision ?? 0)],
                [Put(key, collection, name, owner, start), new MetaOperation.Put(CatalogKeys.SubscriptionGuard, default)], ct);
            if (created.Succeeded)
            {
                await catalog.WaitForRevisionAsync(created.Revision, ct);
                return;
            }
        }

        throw MiniMilvusException.Unavailable($"subscription '{name}': another one was created concurrently; try again");
    }

    public async ValueTask AcknowledgeAsync(
        CollectionRecord collection, string name, Caller caller, ResumeToken token, CancellationToken ct)
    {
        var key = Key(collection, name);
        for (var attempt = 0; attempt < AttemptsMax; attempt++)
        {
            var entry = await meta.GetAsync(key, ct) ?? throw NotFound(collection, name);
            var stored = Owned(entry, caller);
            if (!token.IsAfter(ResumeToken.Decode(stored.Token, collection)) || (await meta.TransactAsync(
                [new MetaCompare.ModRevision(key, entry.ModRevision)], [Put(key, collection, name, stored.Owner, token)], ct)).Succeeded)
            {
                return;
            }
        }

        throw MiniMilvusException.Unavailable($"subscription '{name}' was acknowledged concurrently; try again");
    }

    public async ValueTask DropAsync(CollectionRecord collection, string name, Caller caller, CancellationToken ct)
    {
        if (await FindAsync(collection, name, caller, ct) is not null)
        {
            await catalog.WaitForRevisionAsync(await meta.DeleteAsync([Key(collection, name)], ct), ct);
        }
    }

    private static SubscriptionRecord Owned(MetaEntry entry, Caller caller)
    {
        var record = CatalogCodec.Subscription(entry);
        return record.Owner == caller.User || caller.IsAdministrator
            ? record
            : throw MiniMilvusException.Invalid($"subscription name '{record.Name}' is taken by another user");
    }

    private string Key(CollectionRecord collection, string name) =>
        name.Length > 0 && name.Length <= options.NameLengthMax && name.All(c => char.IsAsciiLetterOrDigit(c) || c is '_' or '-' or '.')
            ? CatalogKeys.Subscription(collection.Id, name)
            : throw MiniMilvusException.Invalid(
                $"subscription name: expected 1 to {options.NameLengthMax} letters, digits, '_', '-' or '.', found {Excerpt.Of(name)}");

    private MetaOperation.Put Put(string key, CollectionRecord collection, string name, string owner, ResumeToken token)
    {
        var expiresAt = DateTimeOffset.FromUnixTimeMilliseconds(token.Tick.UnixMilliseconds) + options.SubscriptionHoldTime;
        var positions = ByChannel(collection, token.HeldPositions);
        return new(key, CatalogCodec.Encode(new SubscriptionRecord(collection.Id, name, positions, expiresAt)
        {
            Owner = owner,
            Token = token.Encode(),
            Acknowledged = token.Tick,
            SnapshotAt = token.ScannedAt,
        }));
    }
}
