using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.QueryNode.Growing;

namespace MiniMilvus.QueryNode.Channels;

/// <summary>
/// Has growing segments sealed when their quota is full (Q8). Only a handoff frees it, and a data node in another process cannot see that
/// it is full: it would wait until the segments are idle or old, and reads of new rows would fail until then.
/// </summary>
/// <param name="seal">Asks a shard's streaming node to seal all of the shard's growing segments.</param>
internal sealed class SealRequests(ShardRunners shards, Func<VChannel, CancellationToken, ValueTask> seal, ILogger logger)
{
    private const int RequestsMax = 64;

    /// <summary>Seals the largest shards that together hold half of the unsealed rows.</summary>
    public Task SealLargestAsync(CancellationToken ct)
    {
        var unsealed = (
            from shard in shards.All
            let segments = (shard.LoadedShard?.Snapshot.Growing ?? []).Where(g => !g.IsSealRequested).ToList()
            select (shard.Channel, Segments: segments, Bytes: segments.Sum(g => g.Bytes)))
            .OrderByDescending(shard => shard.Bytes).ThenBy(shard => shard.Channel.Name, StringComparer.Ordinal).ToList();
        var (total, chosen, count) = (unsealed.Sum(shard => shard.Bytes), 0L, 0);
        while (2 * chosen < total)
        {
            chosen += unsealed[count++].Bytes;
        }

        return Concurrently.ForEachAsync(unsealed[..count], RequestsMax, (s, stop) => SealAsync(s.Channel, s.Segments, stop), ct);
    }

    private async Task SealAsync(VChannel channel, List<GrowingSegment> segments, CancellationToken ct)
    {
        try
        {
            await seal(channel, ct);
            segments.ForEach(segment => segment.IsSealRequested = true);
            Log.SealRequested(logger, channel);
        }
        catch (MiniMilvusException e)
        {
            Log.SealNotRequested(logger, channel, e.Message); // Retried while the quota is full.
        }
    }
}
