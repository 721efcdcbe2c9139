using System.Collections.Concurrent;
using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Messages;
using MiniMilvus.QueryNode.Loading;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.QueryNode.Channels;

/// <summary>
/// The shards that are assigned to this node, and a runner for each one that is <i>open</i>. A shard opens at the latest when it is read
/// or written, and stays open until the <see cref="Reclaimer"/> closes it. A closed shard has no state, and counts as loaded (Q18).
/// </summary>
internal sealed class ShardRunners(
    Func<VChannel, OpenReason, ShardRunner> create, CatalogView catalog, ShardParts parts, ReaderPositions positions)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<CollectionId, ImmutableArray<VChannel>> _assigned = [];
    private readonly ConcurrentDictionary<VChannel, Running> _open = [];

    /// <summary>A new runner first waits for the old one of its shard to exit.</summary>
    private readonly Dictionary<VChannel, Task> _stopping = [];

    /// <summary>The runners of the open shards.</summary>
    public IEnumerable<ShardRunner> All => _open.Select(open => open.Value.Runner);

    public int OpenCount => _open.Count;

    public ShardRunner? Find(VChannel shard) => _open.GetValueOrDefault(shard)?.Runner;

    /// <summary>The collection's shards on this node, with their runners. A closed shard has null.</summary>
    public Dictionary<VChannel, ShardRunner?> Of(CollectionId collection)
    {
        lock (_gate)
        {
            return _assigned.GetValueOrDefault(collection, []).ToDictionary(shard => shard, Find);
        }
    }

    /// <summary>Returns the shard's runner, and opens the shard if necessary. Null if it is not assigned to this node.</summary>
    public ShardRunner? Open(VChannel shard)
    {
        ShardRunner? runner = null;
        Change(afterwards => runner = _assigned.GetValueOrDefault(shard.Collection, []).Contains(shard)
            ? Add(shard, OpenReason.Use, afterwards)
            : null);
        return runner;
    }

    /// <summary>Opens the shard of a message that is not in files yet, so that the log need not be read again for it.</summary>
    public void OnWritten(LogMessage message)
    {
        if (message.Channel is { } shard && Find(shard) is null && !(message.Position < catalog.Current.CheckpointOf(shard)?.Position))
        {
            Open(shard);
        }
    }

    /// <summary>Whether the shard may have unflushed data or is to be prewarmed. It then opens without waiting for a read.</summary>
    public bool IsActive(CatalogSnapshot view, VChannel shard) =>
        (view.CheckpointOf(shard) is { FollowsLog: false } && view.LogCheckpoints.ContainsKey(shard.PChannel))
        || view.SegmentsOf(shard.Collection).Values.Any(s => s.State == SegmentState.Growing && s.Channel == shard)
        || parts.Eviction.IsPrewarmed(view.FindCollection(shard.Collection));

    /// <summary>Applies the assignments of the collections that have changed.</summary>
    public void Reconcile(CatalogSnapshot view, List<(CollectionId Id, ImmutableArray<VChannel> Shards)> changed) => Change(afterwards =>
    {
        var arrived = new HashSet<VChannel>();
        foreach (var (id, shards) in changed)
        {
            var before = _assigned.Remove(id, out var known) ? known : [];
            positions.Assign(before, shards);
            if (!shards.IsEmpty)
            {
                _assigned.Add(id, shards);
            }

            foreach (var running in before.Select(_open.GetValueOrDefault).OfType<Running>())
            {
                // Growing segments cannot switch indexes, so dropping an index forces a reload. The runner adopts new ones.
                var indexes = VectorIndexes(view.FindCollection(id));
                if (!shards.Contains(running.Runner.Channel) || !running.Indexes.IsSubsetOf(indexes))
                {
                    Remove(running, afterwards);
                    before = before.Remove(running.Runner.Channel);
                }

                running.Indexes = indexes;
            }

            arrived.UnionWith(shards.Except(before));
        }

        ChoosePreloads(view, arrived).ForEach(shard => Add(shard, OpenReason.Preload, afterwards));
        foreach (var shard in changed.SelectMany(c => c.Shards).Where(shard => Find(shard) is null && IsActive(view, shard)))
        {
            Add(shard, arrived.Contains(shard) ? OpenReason.Assignment : OpenReason.Use, afterwards);
        }
    });

    /// <summary>Closes the shard if it is still idle.</summary>
    public void Close(ShardRunner runner) => Change(afterwards =>
    {
        if (Find(runner.Channel) == runner && runner.TryClose())
        {
            parts.Metrics.ShardsClosed.Add(1);
            Remove(_open[runner.Channel], afterwards);
        }
    });

    /// <summary>Stops all runners and waits for them.</summary>
    public Task StopAllAsync()
    {
        var ended = Task.CompletedTask;
        Change(afterwards =>
        {
            _assigned.Clear();
            _open.Values.ToList().ForEach(running => Remove(running, afterwards));
            ended = Task.WhenAll(_stopping.Values);
        });
        return ended;
    }

    private static ImmutableHashSet<long> VectorIndexes(CollectionRecord? collection) =>
        [.. collection?.Indexes.Where(i => collection.Schema.Find(i.Field)?.IsVector == true).Select(i => i.Id) ?? []];

    /// <summary>All new shards if they fit. Otherwise the largest, not counting small segments, which a read loads quickly.</summary>
    private List<VChannel> ChoosePreloads(CatalogSnapshot view, HashSet<VChannel> arrived)
    {
        var costly =
            from shard in arrived
            let cost = view.SegmentsOf(shard.Collection).Values
                .Where(s => s.Channel == shard && s.State == SegmentState.Flushed && (!s.IsSmall || parts.Eviction.LoadsAll))
                .Sum(EvictionPolicy.CostOf)
            where cost > 0
            orderby cost descending
            select shard;
        var limit = parts.Options.ShardsKeptOpen;
        return [.. OpenCount + arrived.Count <= limit ? arrived : parts.Eviction.LoadsAll ? costly : costly.Take(limit)];
    }

    /// <summary>Runners start and stop outside the lock, because they may continue on the same thread.</summary>
    private void Change(Action<List<Action>> change)
    {
        var afterwards = new List<Action>();
        lock (_gate)
        {
            change(afterwards);
        }

        afterwards.ForEach(action => action());
    }

    private ShardRunner Add(VChannel shard, OpenReason reason, List<Action> afterwards)
    {
        if (!_open.TryGetValue(shard, out var running))
        {
            var previous = _stopping.GetValueOrDefault(shard, Task.CompletedTask);
            var indexes = VectorIndexes(catalog.Current.FindCollection(shard.Collection));
            running = _open[shard] = new(create(shard, reason)) { Indexes = indexes };
            afterwards.Add(() =>
            {
                using var detached = ExecutionContext.SuppressFlow(); // The runner outlives the deadline and trace of its first request.
                _ = RunAsync(running, previous);
            });
        }

        return running.Runner;
    }

    private void Remove(Running running, List<Action> afterwards)
    {
        _open.TryRemove(running.Runner.Channel, out _);
        _stopping[running.Runner.Channel] = running.Ended.Task;
        afterwards.Add(running.Stop.Cancel);
    }

    private async Task RunAsync(Running running, Task previous)
    {
        try
        {
            await previous;
            await running.Runner.RunAsync(running.Stop.Token);
        }
        finally
        {
            running.Ended.SetResult();
            lock (_gate)
            {
                if (_stopping.GetValueOrDefault(running.Runner.Channel) == running.Ended.Task)
                {
                    _stopping.Remove(running.Runner.Channel);
                }
            }
        }
    }

    private sealed record Running(ShardRunner Runner)
    {
        /// <summary>It has no timer and no link, so it need not be disposed.</summary>
        public CancellationTokenSource Stop { get; } = new();

        public TaskCompletionSource Ended { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>The ids of the collection's vector indexes.</summary>
        public required ImmutableHashSet<long> Indexes { get; set; }
    }
}
