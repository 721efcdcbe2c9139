using System.Collections.Concurrent;
using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Messages;
using MiniMilvus.QueryNode.Loading;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.QueryNode.Channels;

/// <summary>
/// The shards that are assigned to this node, and a runner for each one that is <i>open</i>. A node with few shards keeps all of them
/// open. Otherwise a shard opens when it is read or written, and closes when it is idle and flushed. A closed shard has no state here.
/// </summary>
/// <param name="create">Its last argument tells whether the node has many shards.</param>
internal sealed class ShardRunners(Func<VChannel, bool, ShardRunner> create, CatalogView catalog, ShardParts parts)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<CollectionId, ImmutableArray<VChannel>> _assigned = [];
    private readonly ConcurrentDictionary<VChannel, Running> _open = [];

    /// <summary>A new runner first waits for the old one of its shard to exit.</summary>
    private readonly Dictionary<VChannel, Task> _stopping = [];
    private int _count;

    /// <summary>The runners of the open shards.</summary>
    public IEnumerable<ShardRunner> All => _open.Select(open => open.Value.Runner);

    public bool HasMany => _count > parts.Options.ShardsKeptOpen;

    public ShardRunner? Find(VChannel shard) => _open.GetValueOrDefault(shard)?.Runner;

    /// <summary>Whether the shard is assigned to this node and waits for its first use.</summary>
    public bool IsClosed(VChannel shard)
    {
        lock (_gate)
        {
            return HasMany && IsAssigned(shard) && Find(shard) is null && !IsActive(catalog.Current, shard);
        }
    }

    /// <summary>Returns the shard's runner, and opens the shard if necessary. Null if it is not assigned to this node.</summary>
    public ShardRunner? Use(VChannel shard) => Find(shard) is { } runner && runner.TryUse() ? runner : Open(shard);

    /// <summary>Opens the shard of a message that is not in files yet, so that the log need not be read again for it.</summary>
    public void OnWritten(LogMessage message)
    {
        if (message.Channel is { } shard && Find(shard) is null && !(message.Position < catalog.Current.CheckpointOf(shard)?.Position))
        {
            Open(shard);
        }
    }

    /// <summary>Applies the assignments of the collections that have changed.</summary>
    public void Reconcile(CatalogSnapshot view, IEnumerable<(CollectionId Id, ImmutableArray<VChannel> Shards)> changed)
    {
        var (toOpen, toStop) = (new List<VChannel>(), new List<Action>());
        lock (_gate)
        {
            var hadMany = HasMany;
            foreach (var (id, shards) in changed)
            {
                var (before, record) = (_assigned.GetValueOrDefault(id, []), view.FindCollection(id));
                _count += shards.Length - before.Length;
                _assigned.Remove(id);
                if (!shards.IsEmpty)
                {
                    _assigned.Add(id, shards);
                }

                foreach (var running in before.Select(_open.GetValueOrDefault).OfType<Running>())
                {
                    // Growing segments cannot switch indexes, so dropping an index forces a reload. The runner adopts new ones.
                    var indexes = VectorIndexes(record);
                    if (!shards.Contains(running.Runner.Channel) || !running.Indexes.IsSubsetOf(indexes))
                    {
                        toStop.Add(Remove(running));
                    }

                    running.Indexes = indexes;
                }

                toOpen.AddRange(shards);
            }

            toOpen = HasMany ? toOpen.FindAll(shard => IsActive(view, shard))
                : hadMany ? [.. _assigned.OrderBy(a => a.Key).SelectMany(a => a.Value)]
                : toOpen;
        }

        toStop.ForEach(stopRunner => stopRunner());
        toOpen.FindAll(shard => Find(shard) is null).ForEach(shard => Open(shard));
    }

    /// <summary>Closes the shards that have not been used for this long.</summary>
    public void CloseIdle(TimeSpan idleTime)
    {
        var toStop = new List<Action>();
        lock (_gate)
        {
            toStop.AddRange(_open.Values.OrderBy(r => r.Runner.Channel.Name, StringComparer.Ordinal) // Sorted for determinism.
                .Where(r => HasMany && r.Runner.TryClose(idleTime)).Select(Remove));
        }

        foreach (var stopRunner in toStop)
        {
            parts.Metrics.ShardsClosed.Add(1);
            stopRunner();
        }
    }

    /// <summary>Stops all runners and waits for them.</summary>
    public async Task StopAllAsync()
    {
        List<Action> toStop;
        Task ended;
        lock (_gate)
        {
            _assigned.Clear();
            _count = 0;
            toStop = [.. _open.Values.Select(Remove)];
            ended = Task.WhenAll(_stopping.Values);
        }

        toStop.ForEach(stopRunner => stopRunner());
        await ended;
    }

    private static ImmutableHashSet<long> VectorIndexes(CollectionRecord? collection) =>
        [.. collection?.Indexes.Where(i => collection.Schema.Find(i.Field)?.IsVector == true).Select(i => i.Id) ?? []];

    /// <summary>
    /// Whether the shard has unflushed data or is to be prewarmed. After a failover, it then opens before its first read.
    /// </summary>
    private bool IsActive(CatalogSnapshot view, VChannel shard) =>
        (view.CheckpointOf(shard) is { FollowsLog: false } && view.LogCheckpoints.ContainsKey(shard.PChannel))
        || view.SegmentsOf(shard.Collection).Values.Any(s => s.State == SegmentState.Growing && s.Channel == shard)
        || (view.FindCollection(shard.Collection) is { Prewarm: { } prewarm } record
            && (parts.Eviction.IsPinned(record) || parts.Eviction.AgeOf(prewarm) < LazyLoader.PrewarmTtl));

    private bool IsAssigned(VChannel shard) => _assigned.GetValueOrDefault(shard.Collection, []).Contains(shard);

    private ShardRunner? Open(VChannel shard)
    {
        Running running;
        Task? previous;
        lock (_gate)
        {
            if (Find(shard) is var known && (known is not null || !IsAssigned(shard)))
            {
                return known;
            }

            running = new(create(shard, HasMany), new CancellationTokenSource())
            {
                Indexes = VectorIndexes(catalog.Current.FindCollection(shard.Collection)),
            };
            previous = _stopping.GetValueOrDefault(shard);
            _open[shard] = running;
        }

        using (ExecutionContext.SuppressFlow()) // The runner outlives the request that opens it, and that request's deadline and trace.
        {
            _ = RunAsync(running, previous);
        }

        return running.Runner;
    }

    /// <returns>Stops the runner. Call it outside the lock, because the runner may continue on the same thread.</returns>
    private Action Remove(Running running)
    {
        _open.TryRemove(running.Runner.Channel, out _);
        _stopping[running.Runner.Channel] = running.Ended.Task;
        return () => _ = StopAsync(running);
    }

    private static async Task RunAsync(Running running, Task? previous)
    {
        try
        {
            await (previous ?? Task.CompletedTask);
            await running.Runner.RunAsync(running.Stop.Token);
        }
        finally
        {
            running.Ended.SetResult();
        }
    }

    private async Task StopAsync(Running running)
    {
        running.Stop.Cancel();
        await running.Ended.Task;
        running.Stop.Dispose();
        lock (_gate)
        {
            if (_stopping.GetValueOrDefault(running.Runner.Channel) == running.Ended.Task)
            {
                _stopping.Remove(running.Runner.Channel);
            }
        }
    }

    private sealed record Running(ShardRunner Runner, CancellationTokenSource Stop)
    {
        public TaskCompletionSource Ended { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>The ids of the collection's vector indexes.</summary>
        public required ImmutableHashSet<long> Indexes { get; set; }
    }
}
