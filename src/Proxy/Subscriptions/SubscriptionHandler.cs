using System.Collections.Immutable;
using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Access;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Errors;
using MiniMilvus.Proxy.Query;
using MiniMilvus.Proxy.Reading;
using MiniMilvus.Proxy.Subscriptions.Events;
using MiniMilvus.Proxy.Subscriptions.Reading;
using MiniMilvus.Proxy.Writes;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Proxy.Subscriptions;

// The path of a change to a subscriber:
//
//   log ─► SharedTail ─► ChannelCursor ─► LogMerge ─► ChangeStream ─► EventBatcher ─► gRPC or REST
//          per pchannel  per subscriber   in tick     events and
//                        and pchannel     order       tokens
//
// ChangeStream adds what the log lacks: CatalogChanges reads partitions and imports from the catalog, and RowScanner reads existing rows
// from the query nodes. LogHistory reads the rows of an import from the log again once it is complete. See decision 21.

/// <summary>Handles the calls of the subscription service.</summary>
internal sealed class SubscriptionHandler(
    Catalog catalog, SubscriptionSources sources, SharedTails tails, StartingPoint starts, NamedSubscriptions named,
    SubscriberRegistry registry, Retriever retriever, DatabaseRestrictions restrictions, FormerOwners owners, ProxyOptions options,
    TimeProvider time)
{
    /// <param name="export">If set, the stream delivers only this part of its snapshot.</param>
    public async Task SubscribeAsync(
        string database, SubscribeRequest request, ExportRequest? export, Caller caller,
        Func<SubscribeResponse, CancellationToken, Task> write, Func<Event, int>? sizeOf, CancellationToken ct)
    {
        await sources.Room.Current.ReserveAsync(FilterMemory.Of(export), presentBytes: 0, ct);
        var collection = await catalog.FreshCollectionAsync(database, request.CollectionName, ct);
        var changes = new CatalogChanges(catalog, collection, time);
        var requested = new RequestedName(database, request.CollectionName, collection, catalog, owners);
        var checkedAt = Check(request, database, collection, caller, subscription: null);
        if (ResumeToken.TryDecode(request.Token) is { } given && catalog.Current.FindCollection(given.Collection) is { } origin
            && requested.WasLostBy(origin))
        {
            requested.RequireRefersTo(origin, given.Tick); // The name may have moved between two calls.
        }

        using var subscriber = registry.Admit(caller, request.Subscription, caller.IsAdministrator);
        await using var lease = tails.Open(ResumeToken.ChannelsOf(collection));
        var (start, isResumed, subscription) =
            await BoundedAsync(collection, token => StartAsync(request, requested, collection, caller, lease.Tails, token), ct);

        // The catalog was read again after the start was chosen, so it has every field of the snapshot's rows.
        var latest = catalog.Current.FindCollection(collection.Id) ?? collection;
        var selection = export is null ? null : ExportSelection.Of(export, latest, start);
        await registry.StartAsync(subscriber, collection, start, ct);
        using var memory = sources.Room.BeginStream();
        var output = new EventBatcher(isResumed, options.MessageBytesMax, sizeOf, async (response, bytes, last, token) =>
        {
            await catalog.RequireLeaseAsync(token);
            requested.RequireRefersTo(changes.Collection, start.Tick);
            if (checkedAt != catalog.Current.Revision)
            {
                checkedAt = Check(request, database, changes.Collection, caller, subscription);
                ReadableHistory.RequireContinuation(subscriber.Sent ?? start, caller, changes.Collection);
            }

            await memory.SendAsync(write(response, token), bytes);
            subscriber.Sent = last;
            subscriber.Count(response.Events.Count);
        });
        try
        {
            var (history, scanner) = (new LogHistory(Merge, memory), new RowScanner(retriever, changes, memory, selection, options));
            var deletes = new RacingDeletes(start.Tick, history, starts, changes, scanner)
            {
                Window = options.ReadTimeout + options.AppendTimeout,
            };
            var stream = new ChangeStream(
                start, () => Merge(start.Tick, start.Positions), changes, history, scanner, deletes, selection, output, memory);
            await stream.RunAsync(startsNow: !isResumed && !request.HasTimestamp, ct);
        }
        catch (MiniMilvusException)
        {
            await output.FlushAsync(ct);
            Catalog.Require(catalog.Current, changes.Collection.Database, collection.Id); // A drop explains any failure.
            throw;
        }

        await output.FlushAsync(ct);

        LogMerge Merge(Timestamp after, ImmutableArray<LogPosition> positions) =>
            new(lease.Tails, sources.Log, collection.Id, after, positions, memory, options, time);
    }

    public async ValueTask AcknowledgeAsync(string database, AcknowledgeSubscriptionRequest request, Caller caller, CancellationToken ct)
    {
        var collection = await catalog.CollectionAsync(database, request.CollectionName, ct);
        var token = await BoundedAsync(collection, bounded => starts.DecodeAsync(request.Token, collection, bounded), ct);
        await named.AcknowledgeAsync(collection, request.Subscription, caller, token, ct);
    }

    public async ValueTask DropAsync(string database, DropSubscriptionRequest request, Caller caller, CancellationToken ct)
    {
        var collection = await catalog.FreshCollectionAsync(database, request.CollectionName, ct);
        var requested = new RequestedName(database, request.CollectionName, collection, catalog, owners);
        await named.DropAsync(collection, request.Subscription, caller, ct);
        await named.DetachAsync(requested, named.LeftBehind(requested, request.Subscription, caller), ct);
    }

    public async ValueTask<ListSubscriptionsResponse> ListAsync(
        string database, ListSubscriptionsRequest request, Caller caller, CancellationToken ct)
    {
        var snapshot = await catalog.FreshAsync(ct);
        var records = snapshot.SubscriptionsOf(Catalog.Require(snapshot, database, request.CollectionName).Id)
            .Where(s => s.IsNamed && caller.MayUse(s));
        return new ListSubscriptionsResponse
        {
            Status = StatusMapper.Success(),
            Subscriptions =
            {
                records.Select(s => new SubscriptionInfo
                {
                    Name = s.Name,
                    Owner = s.Owner,
                    Token = s.Token,
                    Timestamp = s.Acknowledged.Value,
                    LagMs = (long)SubscriberLag.Age(s.Acknowledged, time.GetUtcNow()).TotalMilliseconds,
                }),
            },
        };
    }

    private async ValueTask<(ResumeToken Start, bool IsResumed, long? Subscription)> StartAsync(
        SubscribeRequest request, RequestedName requested, CollectionRecord collection, Caller caller, IReadOnlyList<SharedTail> open,
        CancellationToken ct)
    {
        var name = request.Subscription;
        var stored = name.Length > 0 ? await named.FindAsync(collection, name, caller, ct) : null;
        var leftBehind = name.Length > 0 ? named.LeftBehind(requested, name, caller) : [];
        var replacesCopy = request.Snapshot && stored is null;
        if (!request.HasToken && !replacesCopy)
        {
            requested.RequireNoneLeftBehind(leftBehind);
            request = stored is null ? request : new SubscribeRequest { Token = stored.Token };
        }

        var start = await starts.FindAsync(request, collection, open, ct);
        var snapshot = catalog.Current;
        ReadableHistory.RequireStart(start, caller, snapshot.FindCollection(collection.Id) ?? collection, snapshot);
        if (request.HasTimestamp)
        {
            requested.RequireNoOtherOwner(new Timestamp(request.Timestamp));
        }

        if (name.Length == 0)
        {
            return (start, request.HasToken, null);
        }

        await (stored is null && request.HasToken ? starts.RequireRetainedAsync(start, collection, ct) : default);
        var created = stored?.CreateRevision ?? await named.CreateAsync(collection, name, caller.User, caller.IsAdministrator, start, ct);
        await named.AttachAsync(requested, name, leftBehind, ct);
        return (start, request.HasToken, created);
    }

    private async ValueTask<T> BoundedAsync<T>(
        CollectionRecord collection, Func<CancellationToken, ValueTask<T>> find, CancellationToken ct)
    {
        using var timeout = new CancellationTokenSource(options.ReadTimeout, time);
        using var bounded = CancellationTokenSource.CreateLinkedTokenSource(ct, timeout.Token);
        try
        {
            return await find(bounded.Token);
        }
        catch (OperationCanceledException e) when (!ct.IsCancellationRequested)
        {
            throw MiniMilvusException.Unavailable(
                $"collection '{collection.Name}': the stream's position could not be determined within {options.ReadTimeout}", e);
        }
    }

    /// <summary>Throws unless the caller may still read the collection, whatever its name is now (C6).</summary>
    /// <param name="subscription">The revision that created the stream's named subscription, if any.</param>
    /// <returns>The revision of the catalog that was checked.</returns>
    private long Check(SubscribeRequest request, string database, CollectionRecord known, Caller caller, long? subscription)
    {
        var snapshot = catalog.Current;
        var collection = snapshot.FindCollection(known.Id) ?? known;
        var isDropped = snapshot.FindCollection(known.Id)?.State != DdlState.Created;
        var name = snapshot.FindCollection(database, request.CollectionName)?.Id == known.Id ? request.CollectionName : collection.Name;
        restrictions.Check("Query", collection.Database);
        try
        {
            caller.Authorize(new SubscribeRequest { DbName = collection.Database, CollectionName = name });
        }
        catch (global::Grpc.Core.RpcException) when (isDropped)
        {
            Catalog.Require(snapshot, collection.Database, known.Id); // Its grants were dropped with it.
        }

        return subscription is not null && !isDropped && subscription
            != snapshot.Subscriptions.GetValueOrDefault(CatalogKeys.Subscription(known.Id, request.Subscription))?.CreateRevision
            ? throw NamedSubscriptions.NotFound(collection, request.Subscription)
            : snapshot.Revision;
    }
}
