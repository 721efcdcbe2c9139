using System.Collections.Concurrent;
using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Proxy.Reading;

/// <summary>
/// Chooses query nodes from the assigned replicas of each shard. It prefers ready replicas to loading ones, then the least busy node, and
/// breaks ties round-robin.
/// </summary>
/// <param name="connect">Creates a client for a query node's address.</param>
public sealed class ReplicaRouter(CatalogView catalog, Func<string, IQueryNode> connect, TimeProvider time) : IQueryRouter
{
    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(100), s_refreshTimeout = TimeSpan.FromSeconds(2);

    /// <summary>After this delay, a pending read starts checking whether its node has been replaced.</summary>
    private static readonly TimeSpan s_quiet = TimeSpan.FromMilliseconds(250);

    private readonly ConcurrentDictionary<string, QueryNodeLink> _links = new();
    private long _turn;

    public IReadOnlyList<QueryTarget> For(CollectionRecord collection, IReadOnlySet<IQueryNode> without)
    {
        var view = catalog.Current;
        var able = collection.Channels.ToDictionary(c => c, c => Candidates(view, c, without));
        var left = collection.Channels.Where(c => able[c].Count > 0).ToList();
        var targets = new List<QueryTarget>();
        while (left.Count > 0)
        {
            // Among equally busy nodes, prefer one that serves more of the shards, which saves a round trip.
            var link = left.SelectMany(c => able[c]).Distinct()
                .OrderBy(l => l.Running).ThenByDescending(l => left.Count(c => able[c].Contains(l))).ThenBy(l => l.Turn).First();
            link.Turn = Interlocked.Increment(ref _turn);
            var channels = left.Where(c => able[c].Contains(link)).ToImmutableArray();
            left.RemoveAll(c => channels.Contains(c));
            targets.Add(new QueryTarget(link, channels)
            {
                WhenSilentAsync = ct => WhenReplacedAsync(link, channels, ct),
                WhenSuspectedAsync = channels.All(c => able[c].Count > 1) ? link.WhenSilentAsync : null,
            });
        }

        return targets;
    }

    public async ValueTask<bool> MayChangeAsync(CancellationToken ct)
    {
        await Task.Delay(s_pause, time, ct);
        return true;
    }

    public async ValueTask<bool> RefreshAsync(CollectionRecord collection, CancellationToken ct)
    {
        using var timeout = new CancellationTokenSource(s_refreshTimeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, timeout.Token);
        try
        {
            var (known, current) = (catalog.Current, await catalog.RefreshAsync(either.Token));
            return collection.Channels.Any(c => !known.ReplicasOf(c).SequenceEqual(current.ReplicasOf(c)));
        }
        catch (Exception e) when (e is MiniMilvusException { IsRetriable: true } or OperationCanceledException)
        {
            ct.ThrowIfCancellationRequested();
            return false; // The read reports its own failure.
        }
    }

    /// <summary>
    /// Completes when the node has lost one of the shards, or its session, and the shards have been reassigned. This lets a read fail over
    /// when its only replica is unreachable.
    /// </summary>
    private async Task WhenReplacedAsync(QueryNodeLink link, ImmutableArray<VChannel> channels, CancellationToken ct)
    {
        await Task.Delay(s_quiet, time, ct);
        for (var view = catalog.Current; ; view = await catalog.ChangedAsync(view.Revision, ct))
        {
            if (channels.Any(c => !view.ReplicasOf(c).Any(r => LinkTo(view.Sessions[r.NodeId].Address) == link))
                && channels.All(c => view.ReplicasOf(c).Any(r => r.State != ReplicaState.Full)))
            {
                return;
            }
        }
    }

    /// <summary>The best available replicas of a shard. A ready one that responds slowly is still better than a loading one.</summary>
    private List<QueryNodeLink> Candidates(CatalogSnapshot view, VChannel channel, IReadOnlySet<IQueryNode> without) =>
        view.ReplicasOf(channel).Where(r => r.State != ReplicaState.Full && view.Sessions.ContainsKey(r.NodeId))
            .Select(r => (Replica: r, Link: LinkTo(view.Sessions[r.NodeId].Address)))
            .Where(r => !without.Contains(r.Link))
            .GroupBy(r => (!r.Replica.Answers, r.Link.IsSilent)).MinBy(g => g.Key)?.Select(r => r.Link).ToList() ?? [];

    private QueryNodeLink LinkTo(string address) =>
        _links.GetOrAdd(address, a => new QueryNodeLink(connect(a), a, time));
}
