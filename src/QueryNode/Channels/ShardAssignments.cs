using System.Collections.Concurrent;
using System.Collections.Immutable;
using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Streaming;
using MiniMilvus.QueryNode.Dispatch;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.QueryNode.Channels;

/// <summary>Follows the catalog, and keeps <see cref="Runners"/> in step with the shards that this node must serve.</summary>
internal sealed class ShardAssignments
{
    private readonly CatalogView _catalog;
    private readonly ShardParts _parts;
    private readonly TimeProvider _time;
    private readonly ShardDrain _drain;
    private readonly Func<PChannel, LogDispatcher> _newLog;
    private readonly ConcurrentDictionary<PChannel, LogDispatcher> _logs = [];
    private readonly AsyncSignal _reconciledChanged = new();
    private volatile CatalogSnapshot? _reconciled;

    public ShardAssignments(
        ILogReader log, CatalogView catalog, ShardParts parts, ReaderPositions positions, TimeProvider time, ILogger logger)
    {
        (_catalog, _parts, _time, _drain) = (catalog, parts, time, new ShardDrain(time));
        _newLog = channel => new LogDispatcher(channel, log, parts.Options.QueuedBytesMax, Runners!.OnWritten);
        Runners = new ShardRunners(
            (shard, reason) => new(shard, reason, LogOf(shard.PChannel), catalog, parts, positions, time, logger),
            catalog, parts, positions);
    }

    public ShardRunners Runners { get; }

    /// <summary>The catalog for which shards were last started and stopped. Null while the node is not running.</summary>
    public CatalogSnapshot? Reconciled => _reconciled;

    /// <summary>Runs until cancelled, and then stops all shards.</summary>
    public async Task RunAsync(long node, CancellationToken ct)
    {
        using var watcher = _catalog.Watch();
        try
        {
            while (true)
            {
                var (view, changed) = watcher.Take();
                Reconcile(view, changed, node);
                var delay = _drain.IsActive ? ShardDrain.Interval : Timeout.InfiniteTimeSpan;
                await Concurrently.UntilFirstEndsAsync(
                    stop => [_catalog.ChangedAsync(view.Revision, stop).AsTask(), Task.Delay(delay, _time, stop)], ct);
            }
        }
        finally
        {
            SetReconciled(null);
            await Runners.StopAllAsync();
            await Task.WhenAll(_logs.Values.Select(log => log.WhenEndedAsync()));
        }
    }

    /// <summary>
    /// Waits until the latest catalog change has been applied. Otherwise a read that directly follows a load could find no runner for its
    /// shard, or a runner that an earlier release is about to stop.
    /// </summary>
    public async Task WaitUntilReconciledAsync(CancellationToken ct)
    {
        var (revision, until) = (_catalog.ChangedRevision, _parts.Eviction.Now + _parts.Options.LoadWait);
        for (var next = _reconciledChanged.Next; _reconciled?.Revision < revision; next = _reconciledChanged.Next)
        {
            if (!await next.TryWaitAsync(until - _parts.Eviction.Now, _time, ct))
            {
                return; // The caller reports the shards that are not ready.
            }
        }
    }

    /// <summary>
    /// Whether this node should serve the shard. A single-process server owns all shards, even while sessions from before a restart are
    /// still alive. A cluster node that briefly loses its session keeps its shards until they are reassigned, to avoid reloading them.
    /// </summary>
    public bool IsAssigned(CatalogSnapshot view, VChannel shard, long node) => _parts.Options.Address.Length == 0
        || (view.Replicas.TryGetValue(shard, out var assigned)
            && assigned.Replicas.Any(r => r.NodeId == node && r.State != ReplicaState.Full));

    private LogDispatcher LogOf(PChannel channel) => _logs.GetOrAdd(channel, _newLog);

    private void Reconcile(CatalogSnapshot view, SortedSet<CollectionId> changed, long node)
    {
        changed.UnionWith(_drain.Collections);
        var shards = changed.SelectMany(id => view.FindCollection(id)?.Channels ?? []).ToList();
        _drain.Update(shards.Select(Runners.Find).OfType<ShardRunner>(), view, node);
        var logs = shards.Select(shard => shard.PChannel).Distinct().Select(LogOf).ToList();
        logs.ForEach(log => log.Pause());
        Runners.Reconcile(view, [.. changed.Select(id => (id, Wanted(view.FindCollection(id))))]);
        logs.ForEach(log => log.Resume());
        SetReconciled(view);

        ImmutableArray<VChannel> Wanted(CollectionRecord? collection) => collection is { IsLoaded: true, State: DdlState.Created }
            ? collection.Channels.RemoveAll(shard => !IsAssigned(view, shard, node) && !_drain.IsDraining(Runners.Find(shard)))
            : [];
    }

    private void SetReconciled(CatalogSnapshot? view)
    {
        _reconciled = view;
        _reconciledChanged.Pulse();
    }
}
