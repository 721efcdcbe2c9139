using MiniMilvus.Core.Memory;
using MiniMilvus.QueryNode.Channels;

namespace MiniMilvus.QueryNode.Loading;

/// <summary>
/// Frees the space that is taken without waiting: by shards that open, by inverted indexes, and by writes. <see cref="EvictionPolicy"/>
/// decides what leaves.
/// </summary>
internal sealed class Reclaimer(ShardRunners shards, ShardParts parts, TimeProvider time)
{
    /// <summary>The share of the memory for segments to free when inverted indexes have filled it and cannot grow.</summary>
    private const double IndexHeadroom = 1.0 / 16;

    /// <summary>Indexes and writes take memory without a signal, but an idle process should rarely wake.</summary>
    private static readonly TimeSpan s_restMax = TimeSpan.FromSeconds(20);

    private readonly int _idleShardsMax = Math.Max(parts.Options.IdleShardsMax, parts.Options.ShardsKeptOpen);
    private readonly TimeSpan _timeout = parts.Options.ShardIdleTimeout;

    private bool MayClose => _timeout < TimeSpan.MaxValue || shards.OpenCount > _idleShardsMax;

    public async Task RunAsync(CancellationToken ct)
    {
        while (true)
        {
            await Task.Delay(TimeSpan.FromSeconds(Math.Clamp(_timeout.TotalSeconds, 0.1, 1)), time, ct);
            var changed = parts.ResidencyChanged.Next;
            CloseShards();
            DropFilterIndexes();
            parts.Pages.Trim();
            EvictSegments();
            if (!MayClose)
            {
                await changed.TryWaitAsync(s_restMax, time, ct);
            }
        }
    }

    /// <summary>Only idle shards count, so that thousands of unflushed ones cannot force all others to close.</summary>
    private void CloseShards()
    {
        var idle = MayClose ? InOrder(shards.All.Where(r => r.IsIdle)) : [];
        var expired = idle.FindAll(runner => parts.Eviction.Now - runner.UsedAt >= _timeout);
        expired.Union(idle).Take(Math.Max(expired.Count, idle.Count - _idleShardsMax)).ToList().ForEach(shards.Close);
    }

    /// <summary>An idle index costs memory, and work for each insert, also in a shard that no filter reads any more.</summary>
    private void DropFilterIndexes()
    {
        foreach (var runner in parts.Sealed.IndexFullness < 1 ? shards.All : InOrder(shards.All))
        {
            runner.Ready?.OnFiltered([]);
        }
    }

    /// <summary>A full quota of growing rows throttles writes too, but no eviction would help it.</summary>
    private void EvictSegments()
    {
        var forWrites = parts.Memory.UsedBytes - (MemoryBudget.SlowFrom * parts.Memory.BytesMax);
        var forIndexes = parts.Sealed.Used < parts.Sealed.BytesMax ? 0 : IndexHeadroom * parts.Sealed.BytesMax;
        parts.Eviction.FindVictims(parts.Sealed.Residents, (long)Math.Max(forWrites, forIndexes)).ForEach(v => v.Shard!.Evict(v));
    }

    private List<ShardRunner> InOrder(IEnumerable<ShardRunner> runners) =>
        [.. runners.OrderBy(parts.Eviction.ValueOf).ThenBy(r => r.UsedAt).ThenBy(r => r.Channel.Name, StringComparer.Ordinal)];
}
