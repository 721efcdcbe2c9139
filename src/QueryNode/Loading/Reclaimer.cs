using MiniMilvus.Core.Memory;
using MiniMilvus.QueryNode.Channels;

namespace MiniMilvus.QueryNode.Loading;

/// <summary>
/// Frees the space that is taken without waiting: by shards that open, by filter indexes, and by writes. <see cref="EvictionPolicy"/>
/// decides what leaves.
/// </summary>
internal sealed class Reclaimer(ShardRunners shards, ShardParts parts, TimeProvider time)
{
    private readonly int _idleShardsMax = Math.Max(parts.Options.IdleShardsMax, parts.Options.ShardsKeptOpen);
    private readonly TimeSpan _timeout = parts.Options.ShardIdleTimeout;

    private bool MayHaveToClose => shards.OpenCount > (_timeout < TimeSpan.MaxValue ? 0 : _idleShardsMax);

    public async Task RunAsync(CancellationToken ct)
    {
        parts.Memory.Join(parts.SpaceNeeded);
        try
        {
            for (var needed = Task.CompletedTask; ; await needed.WaitAsync(ct))
            {
                // A pass visits every open shard, so requests are batched.
                await Task.Delay(TimeSpan.FromSeconds(Math.Clamp(_timeout.TotalSeconds, 0.1, 1)), time, ct);
                needed = parts.SpaceNeeded.Next;
                CloseShards();
                DropFilterIndexes();
                EvictForWrites();
                needed = MayHaveToClose ? Task.CompletedTask : needed;
            }
        }
        finally
        {
            parts.Memory.Leave(parts.SpaceNeeded);
        }
    }

    /// <summary>Only idle shards count, so that thousands of unflushed ones cannot force all others to close.</summary>
    private void CloseShards()
    {
        var idle = MayHaveToClose ? InOrder(shards.All.Where(runner => runner.IsIdle)) : [];
        var expired = idle.FindAll(runner => parts.Eviction.Now - runner.UsedAt >= _timeout);
        expired.Union(idle).Take(Math.Max(expired.Count, idle.Count - _idleShardsMax)).ToList().ForEach(shards.Close);
    }

    private void DropFilterIndexes()
    {
        foreach (var runner in parts.Sealed.IndexFullness < 1 ? [] : InOrder(shards.All).TakeWhile(_ => parts.Sealed.IndexFullness >= 1))
        {
            runner.Ready?.OnFiltered([]);
        }
    }

    /// <summary>A full quota of growing rows throttles writes too, but no eviction would help it.</summary>
    private void EvictForWrites()
    {
        var excess = parts.Memory.UsedBytes - (MemoryBudget.SlowFrom * parts.Memory.BytesMax);
        foreach (var victim in excess > 0 ? parts.Eviction.FindVictims(parts.Sealed.Residents).TakeWhile(_ => excess > 0) : [])
        {
            excess -= victim.Space.Memory;
            victim.Shard!.Evict(victim);
        }
    }

    private List<ShardRunner> InOrder(IEnumerable<ShardRunner> runners) =>
        [.. runners.OrderBy(parts.Eviction.ValueOf).ThenBy(r => r.UsedAt).ThenBy(r => r.Channel.Name, StringComparer.Ordinal)];
}
