using System.Runtime.CompilerServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Storage.Catalog;

// What a process that watches the catalog receives:
//
//   a checkpoint of a shard that it writes, persists or serves   at once
//   any other checkpoint                                         the latest, with a log's checkpoint, an awaited revision or a move
//   reader positions, log metadata, timestamp and id windows     never, because no snapshot contains them
//   everything else                                              at once
//
// A checkpoint in a snapshot can therefore be older than the segments, which is safe, but never newer (S7).

/// <summary>Serves the watches of other processes from the coordinator's own view, so that they add no watch on the store.</summary>
public sealed class CatalogRelay
{
    private readonly Lock _lock = new();
    private readonly Dictionary<long, RelayedWatch> _watches = [];
    private readonly IMetaStore _store;
    private readonly Func<long, CancellationToken, ValueTask> _reach;
    private long _revision;
    private bool _isStopped;

    /// <param name="reach">Waits until the view has published a revision that the store has reported.</param>
    internal CatalogRelay(IMetaStore store, Func<long, CancellationToken, ValueTask> reach) => (_store, _reach) = (store, reach);

    /// <summary>Like <see cref="IMetaStore.WatchAsync"/>, but proofs of progress come only at the start and on request.</summary>
    /// <param name="id">Unique among the open watches.</param>
    /// <param name="prefix">Empty for the catalog, which is filtered as described above.</param>
    /// <param name="address">The address in the sessions of the watching process.</param>
    public async IAsyncEnumerable<MetaWatchBatch> WatchAsync(
        long id, string prefix, string address, long fromRevision, [EnumeratorCancellation] CancellationToken ct)
    {
        if (prefix.Length == 0)
        {
            await _reach(fromRevision - 1, ct); // The watcher has just listed this revision.
        }

        var watch = new RelayedWatch(prefix, address, fromRevision);
        long joinedAt;
        lock (_lock)
        {
            joinedAt = _isStopped ? throw Stopped() : _revision;
            _watches.Add(id, watch);
        }

        try
        {
            if (fromRevision <= joinedAt)
            {
                // The relay keeps no history, so the store supplies what was published before this watch joined.
                await foreach (var batch in _store.WatchAsync(prefix, fromRevision, ct))
                {
                    if (batch.Revision <= joinedAt && !batch.Events.IsEmpty)
                    {
                        yield return batch;
                    }

                    if (batch.Revision >= joinedAt)
                    {
                        break;
                    }
                }
            }

            yield return new MetaWatchBatch(joinedAt, []);
            while (await watch.Queue.WaitToReadAsync(ct) && watch.Queue.TryRead(out var next))
            {
                yield return next;
            }
        }
        finally
        {
            lock (_lock)
            {
                _watches.Remove(id);
            }
        }
    }

    /// <summary>Makes a watch deliver everything up to a revision. Throws Unavailable if the watch has ended.</summary>
    public async ValueTask FlushAsync(long id, long revision, CancellationToken ct)
    {
        await _reach(revision, ct);
        lock (_lock)
        {
            var watch = _watches.GetValueOrDefault(id) ?? throw MiniMilvusException.Unavailable($"metadata watch {id} has ended");
            watch.Flush(revision, _revision);
        }
    }

    /// <param name="snapshot">The catalog after the batch.</param>
    internal void Publish(MetaWatchBatch batch, CatalogSnapshot snapshot)
    {
        lock (_lock)
        {
            _revision = batch.Revision;
            if (_watches.Count == 0)
            {
                return;
            }

            RelayedWatch.Change[] changes = [.. batch.Events.Select(e => Route(e, snapshot))];
            foreach (var watch in _watches.Values)
            {
                watch.Add(batch.Revision, changes);
            }
        }
    }

    /// <summary>The view has listed the catalog again and may have skipped changes, so every watcher must do the same.</summary>
    internal void Restart(long revision)
    {
        lock (_lock)
        {
            _revision = revision;
            foreach (var watch in _watches.Values)
            {
                watch.End(RelayedWatch.ListAgain($"the coordinator has listed revision {revision}"));
            }
        }
    }

    internal void Stop()
    {
        lock (_lock)
        {
            _isStopped = true;
            foreach (var watch in _watches.Values)
            {
                watch.End(Stopped());
            }
        }
    }

    private static MiniMilvusException Stopped() => MiniMilvusException.Unavailable("the coordinator's catalog view has stopped");

    private static RelayedWatch.Change Route(MetaEvent change, CatalogSnapshot snapshot)
    {
        var kind = CatalogKeys.KindOf(change.Entry.Key);
        return new(change, kind, kind == CatalogKeyKind.Checkpoint && !change.IsDelete
            ? AddressesOf(new VChannel(CatalogKeys.LastPart(change.Entry.Key)), snapshot)
            : null);
    }

    /// <summary>The processes that write, persist or serve a shard.</summary>
    public static string?[] AddressesOf(VChannel shard, CatalogSnapshot snapshot) =>
    [
        snapshot.AssignmentOf(shard.PChannel)?.Address,
        snapshot.DataNodeOf(shard.PChannel)?.Address,
        .. snapshot.ReplicasOf(shard).Select(r => snapshot.Sessions[r.NodeId].Address),
    ];
}
