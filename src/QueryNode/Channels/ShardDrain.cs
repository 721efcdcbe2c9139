using MiniMilvus.Core;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.QueryNode.Channels;

/// <summary>
/// Keeps serving a shard that has moved to another node for as long as reads still arrive (Q9). Proxies do not register with the
/// coordinator, so the absence of reads is the only sign that all of them have switched to the new node.
/// </summary>
internal sealed class ShardDrain(TimeProvider time)
{
    /// <summary>A draining shard is released after it has received no read for this long.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(750);

    /// <summary>Limits the drain, because a proxy that cannot reach the coordinator never switches to the new node (W13).</summary>
    private const int IntervalsMax = 40;

    private Dictionary<ShardRunner, (long CheckedAt, int Intervals)> _draining = [];

    public bool IsActive => _draining.Count > 0;

    public IEnumerable<CollectionId> Collections => _draining.Keys.Select(r => r.Collection);

    public bool IsDraining(ShardRunner? runner) => runner is not null && _draining.ContainsKey(runner);

    /// <summary>
    /// Updates the set of draining shards. Call it after each catalog change, and once per interval while any shard is draining.
    /// </summary>
    /// <param name="runners">Those of the collections that have changed or are draining.</param>
    public void Update(IEnumerable<ShardRunner> runners, CatalogSnapshot view, long node)
    {
        var draining = new Dictionary<ShardRunner, (long, int)>();
        foreach (var runner in runners.Where(r => r.Ready is not null && HasMoved(r)))
        {
            if (_draining.TryGetValue(runner, out var last) && time.GetElapsedTime(last.CheckedAt) < Interval)
            {
                draining[runner] = last;
            }
            else if (runner.WasRead && last.Intervals < IntervalsMax)
            {
                runner.WasRead = false;
                draining[runner] = (time.GetTimestamp(), last.Intervals + 1);
            }
        }

        _draining = draining;

        // Draining requires a live session. Without one, the log that this node still needs may be truncated (S3).
        bool HasMoved(ShardRunner runner) => view.Sessions.ContainsKey(node) && view.Replicas.TryGetValue(runner.Channel, out var assigned)
            && assigned.Replicas.All(r => r.NodeId != node) && assigned.Replicas.Any(r => r.Answers);
    }
}
