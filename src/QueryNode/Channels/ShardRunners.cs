using System.Collections.Concurrent;
using System.Collections.Immutable;
using MiniMilvus.Core;

namespace MiniMilvus.QueryNode.Channels;

/// <summary>A shard that this node should have loaded, according to the catalog.</summary>
/// <param name="Indexes">The ids of the collection's vector indexes.</param>
internal readonly record struct WantedShard(CollectionId Collection, ImmutableHashSet<long> Indexes)
{
    /// <summary>
    /// Whether the running shard can be kept. Growing segments cannot switch indexes, so dropping an index forces a reload.
    /// </summary>
    public bool IsCompatibleWith(WantedShard latest) => Collection == latest.Collection && Indexes.IsSubsetOf(latest.Indexes);
}

/// <summary>
/// Keeps one runner per loaded shard. When a shard is released, its runner stops in the background. If the shard is loaded again, the new
/// runner first waits for the old one to exit.
/// </summary>
internal sealed class ShardRunners(Func<VChannel, CollectionId, ShardRunner> create)
{
    private readonly ConcurrentDictionary<VChannel, ShardRunner> _runners = [];
    private readonly Dictionary<VChannel, (WantedShard Shard, CancellationTokenSource Stop, Task Task)> _running = [];
    private readonly Dictionary<VChannel, Task> _stopping = [];

    public IEnumerable<ShardRunner> All => _runners.Values;

    public ShardRunner? Find(VChannel channel) => _runners.GetValueOrDefault(channel);

    /// <summary>
    /// Starts and stops runners to match the wanted shards. Cancelling <paramref name="ct"/> stops the new runners. Not thread-safe.
    /// </summary>
    public void Reconcile(IReadOnlyDictionary<VChannel, WantedShard> wanted, CancellationToken ct)
    {
        var unwanted = _running.Where(r => !wanted.TryGetValue(r.Key, out var latest) || !r.Value.Shard.IsCompatibleWith(latest));
        foreach (var (channel, (_, stop, task)) in unwanted.ToList())
        {
            _running.Remove(channel);
            _runners.TryRemove(channel, out _);
            _stopping[channel] = StopAsync(stop, task);
        }

        foreach (var (channel, shard) in wanted)
        {
            if (_running.TryGetValue(channel, out var running))
            {
                _running[channel] = running with { Shard = shard }; // The runner adopts new indexes, so dropping them forces a reload too.
                continue;
            }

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
