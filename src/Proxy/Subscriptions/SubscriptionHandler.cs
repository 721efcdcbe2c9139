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
using MiniMilvus.Proxy.Subscriptions.Events;
using MiniMilvus.Proxy.Subscriptions.Reading;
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
    SubscriberRegistry registry, Retriever retriever, DatabaseRestrictions restrictions, ProxyOptions options, TimeProvider time)
{
    public async Task SubscribeAsync(
        string database, SubscribeRequest request, Caller caller, Func<SubscribeResponse, CancellationToken, Task> write,
        Func<Event, int> sizeOf, CancellationToken ct)
    {
        var collection = await catalog.FreshCollectionAsync(database, request.CollectionName, ct);
        var changes = new CatalogChanges(catalog, collection, time);
        var isAlias = collection.Name != request.CollectionName;
        var checkedAt = Check(request, database, collection, caller, hasStarted: false);
        if (ResumeToken.TryDecode(request.Token) is { } given && catalog.Current.FindCollection(given.Collection) is { } origin
            && (origin.FormerNames ?? []).Any(former => (former.Database, former.Name) == (database, request.CollectionName)))
        {
            RequireSameCollection(database, request.CollectionName, isAlias, origin); // The name may have moved between two calls.
        }

        using var subscriber = registry.Admit(caller, request.Subscription, caller.IsAdministrator);
        await using var lease = tails.Open(ResumeToken.ChannelsOf(collection));
        var (start, isResumed) = await BoundedAsync(collection, token => StartAsync(request, collection, caller, lease.Tails, token), ct);
        await registry.StartAsync(subscriber, collection, start, ct);
        await using var merge = Merge(start.Tick, start.Positions);
        var output = new EventBatcher(isResumed, options.MessageBytesMax, sizeOf, async (response, last, token) =>
        {
            RequireSameCollection(database, request.CollectionName, isAlias, changes.Collection);
            checkedAt = checkedAt == catalog.Current.Revision ? checkedAt : Check(request, database, changes.Collection, caller, true);
            await write(response, token);
            subscriber.Sent = last;
            subscriber.Count(response.Events.Count);
        });
        try
        {
            var (history, scanner) = (new LogHistory(Merge), new RowScanner(retriever, changes, sources.Room, options));
            var deletes = new RacingDeletes(start.Tick, history, starts, changes, scanner);
            await new ChangeStream(start, merge, changes, history, scanner, deletes, output)
                .RunAsync(startsNow: !isResumed && !request.HasTimestamp, ct);
        }
        catch (MiniMilvusException)
        {
            await output.FlushAsync(ct);
            Catalog.Require(catalog.Current, changes.Collection.Database, collection.Id); // A drop explains any failure.
            throw;
        }

        await output.FlushAsync(ct);

        LogMerge Merge(Timestamp after, ImmutableArray<LogPosition> positions) =>
            new(lease.Tails, sources.Log, collection.Id, after, positions, options, time);
    }

    public async ValueTask AcknowledgeAsync(string database, AcknowledgeSubscriptionRequest request, Caller caller, CancellationToken ct)
    {
        var collection = await catalog.CollectionAsync(database, request.CollectionName, ct);
        var token = await BoundedAsync(collection, bounded => starts.DecodeAsync(request.Token, collection, bounded), ct);
        await named.AcknowledgeAsync(collection, request.Subscription, caller, token, ct);
    }

    public async ValueTask DropAsync(string database, DropSubscriptionRequest request, Caller caller, CancellationToken ct) =>
        await named.DropAsync(await catalog.FreshCollectionAsync(database, request.CollectionName, ct), request.Subscription, caller, ct);

    public async ValueTask<ListSubscriptionsResponse> ListAsync(
        string database, ListSubscriptionsRequest request, Caller caller, CancellationToken ct)
    {
        var snapshot = await catalog.FreshAsync(ct);
        var records = snapshot.SubscriptionsOf(Catalog.Require(snapshot, database, request.CollectionName).Id)
            .Where(s => s.IsNamed && (s.Owner == caller.User || caller.IsAdministrator));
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

    private async ValueTask<(ResumeToken Start, bool IsResumed)> StartAsync(
        SubscribeRequest request, CollectionRecord collection, Caller caller, IReadOnlyList<SharedTail> open, CancellationToken ct)
    {
        var name = request.Subscription;
        var stored = name.Length > 0 ? await named.FindAsync(collection, name, caller, ct) : null;
        if (stored is not null && !request.HasToken)
        {
            request = new SubscribeRequest { Token = stored.Token };
        }

        var start = await starts.FindAsync(request, collection, open, ct);
        if (name.Length > 0 && stored is null)
        {
            await (request.HasToken ? starts.RequireRetainedAsync(start, collection, ct) : default);
            await named.CreateAsync(collection, name, caller.User, caller.IsAdministrator, start, ct);
        }

        return (start, request.HasToken);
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

    /// <summary>A stream follows a renamed collection, but not once writes to the requested name go elsewhere.</summary>
    private void RequireSameCollection(string database, string name, bool isAlias, CollectionRecord known)
    {
        var snapshot = catalog.Current;
        var hasMoved = snapshot.FindCollection(database, name) is { } found
            ? found.Id != known.Id && (Exists() || (known.Database, known.Name) != (database, name))
            : isAlias && Exists();
        if (hasMoved)
        {
            throw ResumeToken.CannotContinue($"'{name}' no longer refers to the collection of this stream");
        }

        bool Exists() => snapshot.FindCollection(known.Id)?.State == DdlState.Created; // Otherwise the stream ends with the drop.
    }

    /// <summary>Throws unless the caller may still read the collection, whatever its name is now (C6).</summary>
    /// <returns>The revision of the catalog that was checked.</returns>
    private long Check(SubscribeRequest request, string database, CollectionRecord known, Caller caller, bool hasStarted)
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

        return hasStarted && !isDropped && request.Subscription.Length > 0
            && !snapshot.Subscriptions.ContainsKey(CatalogKeys.Subscription(known.Id, request.Subscription))
            ? throw NamedSubscriptions.NotFound(collection, request.Subscription)
            : snapshot.Revision;
    }
}
