using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Proxy.Subscriptions;

/// <summary>Stores the acknowledged token of each named subscription in the metadata, where it holds back truncation (C5).</summary>
internal sealed class NamedSubscriptions(IMetaStore meta, CatalogView catalog, ProxyOptions options)
{
    private const int AttemptsMax = 8;
    private const int OpenedAsMax = 16;

    /// <summary>Keeps the creations of this proxy from conflicting with each other.</summary>
    private readonly AsyncGate _creating = new();

    public static ImmutableSortedDictionary<string, LogPosition> ByChannel(
        CollectionRecord collection, IEnumerable<LogPosition> positions) =>
        ResumeToken.ChannelsOf(collection).Zip(positions).ToImmutableSortedDictionary(p => p.First.Name, p => p.Second);

    public static MiniMilvusException NotFound(CollectionRecord collection, string name) =>
        MiniMilvusException.Invalid($"subscription not found[collection={collection.Name}][subscription={name}]");

    public async ValueTask<SubscriptionRecord?> FindAsync(CollectionRecord collection, string name, Caller caller, CancellationToken ct)
    {
        var key = Key(collection, name);
        return (await catalog.RefreshAsync(ct)).Subscriptions.TryGetValue(key, out var record) ? Owned(record, caller) : null;
    }

    /// <summary>The subscriptions with this name that stayed with other collections when the requested name moved.</summary>
    public List<SubscriptionRecord> LeftBehind(RequestedName requested, string name, Caller caller)
    {
        var snapshot = catalog.Current;
        var isNew = !snapshot.Subscriptions.ContainsKey(CatalogKeys.Subscription(requested.Collection, name));
        return [.. snapshot.Subscriptions.Values.Where(s => s.Name == name && s.Collection != requested.Collection && caller.MayUse(s)
            && (s.OpenedAs?.Contains(requested.Path) ?? (isNew && requested.WasLostBy(snapshot.FindCollection(s.Collection)))))];
    }

    /// <summary>Records that the requested name now leads to this subscription, and no longer to those left behind.</summary>
    public async ValueTask AttachAsync(RequestedName requested, string name, List<SubscriptionRecord> leftBehind, CancellationToken ct)
    {
        await UpdateAsync(CatalogKeys.Subscription(requested.Collection, name), s => s.OpenedAs?.Contains(requested.Path) is true
            ? null
            : s with { OpenedAs = [.. (s.OpenedAs ?? []).TakeLast(OpenedAsMax - 1), requested.Path] }, ct);
        await DetachAsync(requested, leftBehind, ct);
    }

    /// <summary>They are not dropped, because a consumer may still reach them through another name.</summary>
    public async ValueTask DetachAsync(RequestedName requested, List<SubscriptionRecord> leftBehind, CancellationToken ct)
    {
        foreach (var key in leftBehind.Select(s => CatalogKeys.Subscription(s.Collection, s.Name)))
        {
            await UpdateAsync(key, s => s with { OpenedAs = (s.OpenedAs ?? []).Remove(requested.Path) }, ct);
        }
    }

    /// <returns>The subscription's <see cref="SubscriptionRecord.CreateRevision"/>.</returns>
    public async ValueTask<long> CreateAsync(
        CollectionRecord collection, string name, string owner, bool isAdministrator, ResumeToken start, CancellationToken ct)
    {
        using var turn = await _creating.EnterAsync(ct);
        var (key, value) = (Key(collection, name), CatalogCodec.Encode(RecordOf(collection, name, owner, start)));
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
                [new MetaOperation.Put(key, value), new MetaOperation.Put(CatalogKeys.SubscriptionGuard, default)], ct);
            if (created.Succeeded)
            {
                await catalog.WaitForRevisionAsync(created.Revision, ct);
                return created.Revision;
            }
        }

        throw MiniMilvusException.Unavailable($"subscription '{name}': another one was created concurrently; try again");
    }

    public async ValueTask AcknowledgeAsync(
        CollectionRecord collection, string name, Caller caller, ResumeToken token, CancellationToken ct)
    {
        if (!await UpdateAsync(Key(collection, name), Advance, ct))
        {
            throw NotFound(collection, name);
        }

        // A late acknowledgment for a dropped subscription would make its successor skip changes. A version 1 token has no revision.
        SubscriptionRecord? Advance(SubscriptionRecord stored) =>
            !token.IsAfter(ResumeToken.Decode(Owned(stored, caller).Token, collection)) ? null
            : token.Revision > 0 && token.Revision < (stored.OriginalRevision ?? catalog.Current.RevisionOffset + stored.CreateRevision)
                ? throw MiniMilvusException.Invalid($"token: expected one of subscription '{name}', found one issued before its creation")
            : RecordOf(collection, name, stored.Owner, token)
                with { OpenedAs = stored.OpenedAs, OriginalRevision = stored.OriginalRevision };
    }

    public async ValueTask DropAsync(CollectionRecord collection, string name, Caller caller, CancellationToken ct)
    {
        if (await FindAsync(collection, name, caller, ct) is { } found)
        {
            var key = Key(collection, name);
            await meta.TransactAsync([new MetaCompare.CreateRevision(key, found.CreateRevision)], [new MetaOperation.Delete(key)], ct);
            await catalog.RefreshAsync(ct);
        }
    }

    private static SubscriptionRecord Owned(SubscriptionRecord record, Caller caller) =>
        caller.MayUse(record) ? record : throw MiniMilvusException.Invalid($"subscription name '{record.Name}' is taken by another user");

    /// <summary>Returns false if the subscription does not exist. A change that returns null writes nothing.</summary>
    private async ValueTask<bool> UpdateAsync(string key, Func<SubscriptionRecord, SubscriptionRecord?> change, CancellationToken ct)
    {
        for (var attempt = 0; attempt < AttemptsMax; attempt++)
        {
            var entry = await meta.GetAsync(key, ct);
            if (entry is null || change(CatalogCodec.Subscription(entry)) is not { } next || (await meta.TransactAsync(
                [new MetaCompare.ModRevision(key, entry.ModRevision)],
                [new MetaOperation.Put(key, CatalogCodec.Encode(next))], ct)).Succeeded)
            {
                return entry is not null;
            }
        }

        throw MiniMilvusException.Unavailable($"subscription '{CatalogKeys.LastPart(key)}' was acknowledged concurrently; try again");
    }

    private string Key(CollectionRecord collection, string name) =>
        name.Length > 0 && name.Length <= options.NameLengthMax && name.All(c => char.IsAsciiLetterOrDigit(c) || c is '_' or '-' or '.')
            ? CatalogKeys.Subscription(collection.Id, name)
            : throw MiniMilvusException.Invalid(
                $"subscription name: expected 1 to {options.NameLengthMax} letters, digits, '_', '-' or '.', found {Excerpt.Of(name)}");

    private SubscriptionRecord RecordOf(CollectionRecord collection, string name, string owner, ResumeToken token)
    {
        var expiresAt = DateTimeOffset.FromUnixTimeMilliseconds(token.Tick.UnixMilliseconds) + options.SubscriptionHoldTime;
        var positions = ByChannel(collection, token.HeldPositions);
        return new SubscriptionRecord(collection.Id, name, positions, expiresAt)
        {
            Owner = owner,
            Token = token.Encode(),
            Acknowledged = token.Tick,
            SnapshotAt = token.ScannedAt,
        };
    }
}
