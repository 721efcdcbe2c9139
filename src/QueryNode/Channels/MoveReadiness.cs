using System.Collections.Concurrent;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Time;
using MiniMilvus.QueryNode.Loading;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.QueryNode.Channels;

/// <summary>
/// Decides whether a newly loaded replica can take over from the old one without slowing reads (Q9). The new replica must have caught up
/// with the old one's tSafe, hold the same segments in memory, and have indexed its rows.
/// </summary>
/// <param name="connect">Creates a client for another query node's address. If null, only the indexes are checked.</param>
internal sealed class MoveReadiness(Func<string, IQueryNode>? connect, ShardParts parts, TimeProvider time)
{
    /// <summary>
    /// After this long, a replica that can read its segments counts as ready, because under heavy writes indexing never catches up on
    /// either node (W13).
    /// </summary>
    public static readonly TimeSpan WaitMax = TimeSpan.FromMinutes(2);

    private static readonly TimeSpan s_lagMax = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan s_callTimeout = TimeSpan.FromSeconds(2);
    private readonly ConcurrentDictionary<string, IQueryNode> _peers = [];

    public async ValueTask<bool> IsReadyAsync(ShardRunner runner, CatalogSnapshot view, CancellationToken ct)
    {
        if (runner.Ready is not { } shard)
        {
            return false;
        }

        var isOverdue = time.GetElapsedTime(runner.ReadySince) >= WaitMax;
        return view.ReplicasOf(runner.Channel).FirstOrDefault(r => r.State == ReplicaState.Leaving) is not { } old
            || view.Sessions[old.NodeId].Exclusion is not null
            || (await CanReadAsync(shard.Snapshot.Cold, ct) && (isOverdue || (IsIndexed(shard.Snapshot)
                && await AskPeerAsync(view.Sessions[old.NodeId].Address, MatchesAsync, ct) != false)));

        async ValueTask<bool> MatchesAsync(IQueryNode peer, CancellationToken token) =>
            RequestSegments(await peer.GetLoadStatusAsync(runner.Collection, token), shard.Snapshot.Cold) == 0
            && await peer.ReachAsync(runner.Collection, [shard.Channel], Timestamp.Eventually, token)
                <= shard.SafeTime.Value.Plus(s_lagMax);
    }

    /// <summary>
    /// Whether the node that a shard is leaving has any of its collection in memory. The shard then opens before it moves.
    /// </summary>
    public async ValueTask<bool> IsInUseAsync(VChannel shard, CatalogSnapshot view, CancellationToken ct) =>
        view.ReplicasOf(shard).FirstOrDefault(r => r.State == ReplicaState.Leaving) is { } old
        && await AskPeerAsync(view.Sessions[old.NodeId].Address,
            async (peer, token) => (await peer.GetLoadStatusAsync(shard.Collection, token)).Segments.Any(s => s.Bytes > 0), ct) == true;

    /// <summary>Loading reads no cold segment, so it proves nothing. <see cref="LazyLoader"/> retries a segment that fails here.</summary>
    private async Task<bool> CanReadAsync(IReadOnlyList<StoredSegment> cold, CancellationToken ct)
    {
        var unknown = cold.Where(s => !s.IsProbed).TakeWhile(_ => !cold.Any(s => s.HasFailedToLoad));
        await Concurrently.ForEachAsync(unknown, parts.Options.LoadConcurrency, async (segment, token) =>
        {
            try
            {
                await parts.Store.ProbeAsync(segment.Files, token);
            }
            catch (MiniMilvusException e)
            {
                segment.HasFailedToLoad = !SegmentStore.IsDamage(e); // Damage is the same on every node.
                segment.RequestLoad();
            }

            segment.IsProbed = true;
        }, ct);
        return cold.All(s => s is { IsProbed: true, HasFailedToLoad: false });
    }

    private bool IsIndexed(ShardSnapshot shard) =>
        !shard.Growing.Any(s => s.Vectors.Any(v => v.HasBacklog)) && !shard.Segments.Any(parts.Postings.HasBacklog);

    private async ValueTask<bool?> AskPeerAsync(
        string address, Func<IQueryNode, CancellationToken, ValueTask<bool>> ask, CancellationToken ct)
    {
        using var timeout = new CancellationTokenSource(s_callTimeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, timeout.Token);
        try
        {
            return connect is null ? null : await ask(_peers.GetOrAdd(address, connect), either.Token);
        }
        catch (MiniMilvusException)
        {
            return null; // The old node cannot serve the shard, so waiting gains nothing.
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            return false; // The old node is busy. If it has hung, its session will expire.
        }
    }

    /// <summary>
    /// Requests a load of the segments that are cold here but resident on the old node, and returns their number. A segment that recently
    /// did not fit is skipped, because it can be read on demand.
    /// </summary>
    private int RequestSegments(LoadStatus old, IEnumerable<StoredSegment> cold)
    {
        var (resident, now) = (old.Segments.Where(s => s.Bytes > 0).Select(s => s.Id).ToHashSet(), parts.Eviction.Now);
        var missing = cold.Where(s => resident.Contains(s.Id) && s.RetryAt <= now && !parts.Eviction.LoadsNone).ToList();
        foreach (var segment in missing)
        {
            segment.UsedAt = now;
            segment.RequestLoad();
        }

        return missing.Count;
    }
}
