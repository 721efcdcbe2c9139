using System.Collections.Concurrent;
using System.Collections.Immutable;
using MiniMilvus.Core;

namespace MiniMilvus.QueryNode.Channels;

/// <param name="Indexes">The ids of the collection's vector indexes.</param>
internal readonly record struct WantedShard(CollectionId Collection, ImmutableHashSet<long> Indexes)
{
    /// <summary>Growing segments cannot switch indexes, so dropping an index reloads the shard.</summary>
    public bool Serves(WantedShard now) => Collection == now.Collection && Indexes.IsSubsetOf(now.Indexes);
}

/// <summary>Keeps one runner per loaded shard. A released runner stops in the background; only its successor waits for it.</summary>
internal sealed class ShardRunners(Func<VChannel, CollectionId, ShardRunner> create)
{
    private readonly ConcurrentDictionary<VChannel, ShardRunner> _runners = [];
    private readonly Dictionary<VChannel, (WantedShard As, CancellationTokenSource Stop, Task Task)> _running = [];
    private readonly Dictionary<VChannel, Task> _stopping = [];

    public IEnumerable<ShardRunner> All => _runners.Values;

    public ShardRunner? Find(VChannel channel) => _runners.GetValueOrDefault(channel);

    /// <summary>Starts and stops runners to match the wanted shards. Not thread-safe. <paramref name="ct"/> also stops them.</summary>
    public void Reconcile(IReadOnlyDictionary<VChannel, WantedShard> wanted, CancellationToken ct)
    {
        var unwanted = _running.Where(r => !wanted.TryGetValue(r.Key, out var now) || !r.Value.As.Serves(now));
        foreach (var (channel, (_, stop, task)) in unwanted.ToList())
        {
            _running.Remove(channel);
            _runners.TryRemove(channel, out _);
            _stopping[channel] = StopAsync(stop, task);
        }

        foreach (var (channel, shard) in wanted.Where(w => !_running.ContainsKey(w.Key)))
        {
            var runner = create(channel, shard.Collection);
            var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
            _stopping.Remove(channel, out var previous);
            _runners[channel] = runner;
            _running[channel] = (shard, stop, RunAsync(runner, previous, stop.Token));
        }

        foreach (var (channel, _) in _stopping.Where(e => e.Value.IsCompleted).ToList())
        {
            _stopping.Remove(channel);
        }
    }

    /// <summary>Waits for all runners. The caller must first cancel the token that they were started with.</summary>
    public async Task WhenEndedAsync()
    {
        await Task.WhenAll([.. _running.Values.Select(r => r.Task), .. _stopping.Values]);
        foreach (var (_, stop, _) in _running.Values)
        {
            stop.Dispose();
        }

        _running.Clear();
        _runners.Clear();
    }

    private static async Task RunAsync(ShardRunner runner, Task? previous, CancellationToken ct)
    {
        if (previous is not null)
        {
            await previous;
        }

        await runner.RunAsync(ct);
    }

    private static async Task StopAsync(CancellationTokenSource stop, Task task)
    {
        stop.Cancel();
        await task;
        stop.Dispose();
    }
}
