using MiniMilvus.Core.Memory;
using MiniMilvus.Core;

namespace MiniMilvus.QueryNode.Channels;

/// <summary>
/// The shards whose flush is failing. Their rows stay in memory and may fill the growing quota. It is therefore raised by a quarter, which
/// only the other shards may use (D6). Unloading them instead would stop all reads when the whole store is down.
/// </summary>
internal sealed class UnflushedShards(MemoryQuota growing)
{
    private readonly long _limit = growing.BytesMax;
    private readonly HashSet<VChannel> _failing = [];
    private readonly Lock _lock = new();

    public void Set(VChannel shard, bool isFailing)
    {
        lock (_lock)
        {
            if (isFailing ? _failing.Add(shard) && _failing.Count == 1 : _failing.Remove(shard) && _failing.Count == 0)
            {
                // Graphs are charged even beyond the limit.
                growing.SetLimit(isFailing ? long.CreateSaturating(1.25 * Math.Max(_limit, growing.Used)) : _limit);
            }
        }
    }

    public bool MustWait(VChannel shard, long bytes)
    {
        lock (_lock)
        {
            return _failing.Contains(shard) && bytes > 0 && growing.Used > Math.Max(0, _limit - bytes);
        }
    }
}
