using System.Runtime.CompilerServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Waiting;

namespace MiniMilvus.Storage.Catalog;

/// <summary>
/// An eventually consistent picture of the catalog, kept by one listing and one watch. Reading it costs nothing; who needs more than
/// "eventually" waits for a revision (after a DDL) or calls <see cref="RefreshAsync"/> (a linearizable read).
/// </summary>
public sealed class CatalogView
{
    private static readonly TimeSpan RetryFirst = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan RetryMax = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan SilenceMax = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ListingTimeMax = TimeSpan.FromSeconds(60);
    private readonly LevelWaiters _reached = new(0);
    private readonly LevelWaiters _awaited = new(0);
    private readonly LevelWaiters _changed = new(0);
    private readonly AsyncSignal _redefined = new();
    private readonly List<CatalogWatcher> _watchers = [];
    private readonly IMetaStore _store;
    private readonly TimeProvider _time;
    private readonly CollectionChanges _ofCollections;
    private volatile CatalogSnapshot _current = CatalogSnapshot.Empty;
    private volatile CancellationTokenSource? _watch;
    private long _changedRevision;
    private long _definitionsRevision;

    public CatalogView(IMetaStore store, TimeProvider time)
    {
        (_store, _time) = (store, time);
        _ofCollections = new CollectionChanges(() => _current.Revision);
        Relay = new CatalogRelay(store, ReachAsync);
    }

    /// <summary>
    /// Replaces the store's watch; set it before <see cref="RunAsync"/>. Checkpoints of shards that this process has no part in are then
    /// current only as of the last <see cref="RefreshAsync"/>.
    /// </summary>
    public ICatalogFeed? Feed { get; set; }

    /// <summary>Passes this view's changes on to other processes.</summary>
    public CatalogRelay Relay { get; }

    /// <summary>The newest picture; revision 0 until the first listing.</summary>
    public CatalogSnapshot Current => _current;

    public long Revision => _current.Revision;

    /// <summary>
    /// The latest revision that wakes <see cref="ChangedAsync(long, CancellationToken)"/>; allocations of timestamps and ids do not. It is
    /// raised before <see cref="Current"/> shows the change.
    /// </summary>
    public long ChangedRevision => Volatile.Read(ref _changedRevision);

    /// <summary>Like <see cref="ChangedRevision"/>, but only for names, schemas and access rules.</summary>
    internal long DefinitionsRevision => Volatile.Read(ref _definitionsRevision);

    /// <summary>Completes when <see cref="Current"/> shows the next such change.</summary>
    internal Task NextDefinitions => _redefined.Next;

    /// <summary>Null unless this process runs a proxy.</summary>
    internal CatalogLease? Lease { get; set; }

    /// <inheritdoc cref="CatalogLease.RequireAsync"/>
    internal ValueTask RequireLeaseAsync(CancellationToken ct) => Lease?.RequireAsync(ct) ?? default;

    /// <summary>
    /// Keeps the picture until cancelled. Goes on through outages (Unavailable) and compactions (lists again); anything else, such as a
    /// record that does not decode, ends it and every wait with it.
    /// </summary>
    public async Task RunAsync(CancellationToken ct)
    {
        var backoff = new Backoff(_time, RetryFirst, RetryMax);
        try
        {
            while (true)
            {
                try
                {
                    await FollowAsync(backoff.Reset, ct);
                }
                catch (MiniMilvusException e) when (e.Kind == ErrorKind.Conflict)
                {
                    // Compacted below our revision: list again.
                }
                catch (MiniMilvusException e) when (e.IsRetriable)
                {
                    await backoff.WaitAsync(ct);
                }
                catch (OperationCanceledException) when (!ct.IsCancellationRequested)
                {
                    // A refresh found the watch silent: list again.
                }
            }
        }
        catch (Exception e)
        {
            var failure = e is OperationCanceledException ? MiniMilvusException.Unavailable("the catalog view has stopped", e) : e;
            _reached.Fail(failure);
            _changed.Fail(failure);
            _ofCollections.Fail(failure);
            Relay.Stop();
            throw;
        }
    }

    /// <summary>Returns when the picture shows <paramref name="revision"/> or a later one.</summary>
    public ValueTask WaitForRevisionAsync(long revision, CancellationToken ct)
    {
        _awaited.RaiseTo(revision);
        return _reached.WaitAsync(revision, ct);
    }

    /// <summary>A linearizable read: returns a picture that shows everything that was there when the call began.</summary>
    public async ValueTask<CatalogSnapshot> RefreshAsync(CancellationToken ct)
    {
        await ReachAsync((await _store.RangeAsync(CatalogKeys.Tso, ct)).Revision, ct);
        return _current;
    }

    /// <summary>Waits for a revision that the store has reported.</summary>
    internal async ValueTask ReachAsync(long revision, CancellationToken ct)
    {
        while (_reached.Level < revision)
        {
            using var silence = new CancellationTokenSource(SilenceMax, _time);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, silence.Token);
            try
            {
                await WaitForRevisionAsync(revision, either.Token);
            }
            catch (OperationCanceledException) when (!ct.IsCancellationRequested)
            {
                // The store moved on by keys that the watch does not carry (etcd shared with others), or the watch hangs.
                Relist();
            }
        }
    }

    /// <summary>Waits for any change of the catalog above a revision; returns the picture that shows it.</summary>
    public async ValueTask<CatalogSnapshot> ChangedAsync(long afterRevision, CancellationToken ct)
    {
        await _changed.WaitAsync(afterRevision + 1, ct);
        return _current;
    }

    /// <summary>Waits for a change of a collection's own records; returns the picture that shows it.</summary>
    public async ValueTask<CatalogSnapshot> ChangedAsync(CollectionId collection, long afterRevision, CancellationToken ct)
    {
        await _ofCollections.WaitAsync(collection, afterRevision + 1, ct);
        return _current;
    }

    /// <summary>Starts to collect the changes for one loop, which waits with <see cref="ChangedAsync(long, CancellationToken)"/>.</summary>
    internal CatalogWatcher Watch()
    {
        lock (_watchers)
        {
            var watcher = new CatalogWatcher(Leave);
            watcher.Add(_current, changed: null);
            _watchers.Add(watcher);
            return watcher;
        }

        void Leave(CatalogWatcher watcher)
        {
            lock (_watchers)
            {
                _watchers.Remove(watcher);
            }
        }
    }

    private async Task FollowAsync(Action connected, CancellationToken ct)
    {
        var listed = await ListAsync(ct);
        Relay.Restart(listed.Revision);
        Show(listed, collections: null, changed: true, redefined: true, isPartial: false);
        _ofCollections.RaiseAll(listed.Revision);
        using var watch = CancellationTokenSource.CreateLinkedTokenSource(ct);
        _watch = watch; // Only now: a refresh may end a watch that says nothing, but no listing, which would never end then.
        try
        {
            var from = listed.Revision + 1;
            await foreach (var batch in Feed?.WatchAsync(from, AwaitedAsync(CancellationToken.None), watch.Token)
                ?? _store.WatchAsync("", from, watch.Token))
            {
                connected();
                if (batch.Revision > _reached.Level) // A feed repeats a revision to deliver what it held back.
                {
                    var next = _current.Apply(batch);
                    Relay.Publish(batch, next); // Before Show, because the relay relies on it when a wait for the revision ends.
                    var collections = CatalogWatcher.CollectionsOf(batch, next);
                    Show(next, collections, batch.Events.Any(e => CatalogKeys.WakesWaiters(e.Entry.Key)),
                        batch.Events.Any(e => CatalogKeys.IsDefinition(e.Entry.Key)), batch.IsPartial);
                    _ofCollections.Raise(collections, next);
                }
            }
        }
        finally
        {
            _watch = null;
        }
    }

    /// <summary>The revisions that callers wait for and the view has not reached.</summary>
    private async IAsyncEnumerable<long> AwaitedAsync([EnumeratorCancellation] CancellationToken ct)
    {
        for (var revision = 0L; ;)
        {
            await _awaited.WaitAsync(revision + 1, ct);
            revision = _awaited.Level;
            if (revision > _reached.Level)
            {
                yield return revision;
            }
        }
    }

    private async Task<CatalogSnapshot> ListAsync(CancellationToken ct)
    {
        using var late = new CancellationTokenSource(ListingTimeMax, _time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, late.Token);
        return CatalogSnapshot.Of(await _store.RangeAsync("", either.Token));
    }

    private void Show(CatalogSnapshot snapshot, List<CollectionId>? collections, bool changed, bool redefined, bool isPartial)
    {
        if (snapshot.Revision < _current.Revision)
        {
            throw MiniMilvusException.Internal(
                $"catalog view: revision {snapshot.Revision} after {_current.Revision}: the metadata store was rolled back");
        }

        Volatile.Write(ref _changedRevision, changed ? snapshot.Revision : _changedRevision);
        Volatile.Write(ref _definitionsRevision, redefined ? snapshot.Revision : _definitionsRevision);
        lock (_watchers)
        {
            _current = snapshot;
            _watchers.ForEach(watcher => watcher.Add(snapshot, collections));
        }

        if (redefined)
        {
            _redefined.Pulse();
        }

        if (changed)
        {
            _changed.RaiseTo(snapshot.Revision);
        }

        if (!isPartial)
        {
            _reached.RaiseTo(snapshot.Revision);
        }
    }

    private void Relist()
    {
        try
        {
            _watch?.Cancel();
        }
        catch (ObjectDisposedException)
        {
            // It ended by itself just now, and RunAsync lists again anyway.
        }
    }
}
