using MiniMilvus.Contracts.Internal.Cluster;
using MiniMilvus.Coordinator.History;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.LiveView.Cluster;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Woodpecker.LogStore;

namespace MiniMilvus.Engine.ClusterView;

/// <summary>Combines the leader's catalog with the reports of the other processes.</summary>
/// <param name="reports">By address. Null: the process did not answer. Absent: it was not asked, or is too old to report.</param>
internal sealed class SnapshotBuilder(CatalogSnapshot catalog, IReadOnlyDictionary<string, ProcessReport?> reports, DateTimeOffset now)
{
    private readonly ILookup<PChannel, VChannel> _shards = catalog.Collections.Values.SelectMany(c => c.Channels).ToLookup(s => s.PChannel);

    public ClusterSnapshot Build(string leader, IReadOnlyList<StoreStatus> stores, ClusterHistory history)
    {
        var lags = catalog.QueryNodes.SelectMany(QueryLags).ToList();
        var (byNode, byChannel) = (lags.ToLookup(l => l.Node, l => l.Lag), lags.ToLookup(l => l.Channel, l => l.Lag));
        NodeView[] nodes =
        [
            new(NodeIdentity.Coordinator, leader, NodeView.Leader) { Version = VersionAt(leader) },
            .. catalog.Sessions.Values.OrderBy(s => s.Role, StringComparer.Ordinal).ThenBy(s => s.NodeId)
                .Select(s => ViewOf(s) with { Lag = Lag.Worst([.. byNode[s.NodeId]]) }),
            .. stores.OrderBy(s => s.Address, StringComparer.Ordinal).Select(ViewOf),
        ];
        var loaded = catalog.Collections.Values.Where(c => c is { IsLoaded: true, State: DdlState.Created }).OrderBy(c => c.Id);
        var measured = catalog.QueryNodes.DistinctBy(n => n.Address)
            .SelectMany(n => RecallReports.Parse(reports.GetValueOrDefault(n.Address)?.Recall));
        return new(
            now,
            nodes,
            [.. catalog.Assignments.Values.Select(a => ViewOf(a) with { QueryLag = Lag.Worst([.. byChannel[a.Channel]]) })],
            [.. loaded.SelectMany(ShardsOf)],
            history.Events,
            [.. history.Totals.Select(t => new EventTotal(t.Kind, t.Count, t.Reason))])
        {
            Leader = leader,
            Faults = catalog.Faults(reports.Values.SelectMany(r => ProcessFaults.Parse(r?.Faults).Faults)) is [_, ..] all ? all : null,
            Subscribers = Subscribers().ToList() is { Count: > 0 } subscribers ? subscribers : null,
            Recall = RecallReports.Combine(catalog, measured).ToList() is { Count: > 0 } recall ? recall : null,
        };
    }

    private NodeView ViewOf(NodeSession node)
    {
        var state = node.Exclusion is not null ? NodeView.Excluded
            : IsSilent(node.Address) ? NodeView.Unreachable
            : node.IsLeaving ? NodeView.Leaving
            : NodeView.Up;
        return new(node.Role, node.Address, state, node.NodeId) { Version = node.Version };
    }

    private NodeView ViewOf(StoreStatus store)
    {
        var state = store switch
        {
            { HasSession: false } => NodeView.Down,
            _ when IsSilent(store.Address) => NodeView.Unreachable,
            { IsFull: true } => NodeView.Full,
            { IsDraining: true } => NodeView.Draining,
            _ => NodeView.Up,
        };
        return new(NodeIdentity.LogStore, store.Address, state) { Version = store.Version };
    }

    private ChannelView ViewOf(ChannelAssignment assignment)
    {
        var open = FindOpen(assignment.Channel);
        var state = !catalog.Sessions.ContainsKey(assignment.NodeId) ? ChannelView.Unowned
            : open is not null ? ChannelView.Open
            : IsSilent(assignment.Address) ? ChannelView.Unreachable
            : reports.ContainsKey(assignment.Address) ? ChannelView.Opening
            : ChannelView.Unknown;
        var owner = new NodeIdentity(NodeSession.StreamingNode, assignment.Address, assignment.NodeId);
        return new(assignment.Channel.Name, owner, assignment.Term.Value, state)
        {
            GraphBacklog = GraphBacklogOf(assignment.Channel),
            DataNode = catalog.DataNodeOf(assignment.Channel) is { } node ? NodeIdentity.Of(node) : null,
            FlushLag = open is null ? null : Lag.Worst(
            [
                Lag.None,
                .. _shards[assignment.Channel].Select(catalog.CheckpointOf)
                    .Select(c => LogLag.Of(open, c?.Position ?? LogPosition.Beginning, c?.Tick is { Value: > 0 } tick ? tick : null, now)),
            ]),
        };
    }

    private long? GraphBacklogOf(PChannel channel) => catalog.QueryNodes
        .SelectMany(node => reports.GetValueOrDefault(node.Address)?.Reads ?? [])
        .Where(read => read.Channel == channel.Name && read.HasGraphBacklog).Max(read => (long?)read.GraphBacklog);

    private IEnumerable<SubscriberView> Subscribers() =>
        from records in catalog.Subscriptions.Values.GroupBy(s => s.Collection)
        let collection = catalog.FindCollection(records.Key)
        where collection is not null
        from subscriber in SubscriberLag.Of([.. records], now)
        select new SubscriberView(
            ShardStatus.NameOf(collection), subscriber.Subscription?.Name, subscriber.Peers.Count, subscriber.Lag.TotalSeconds);

    private IEnumerable<ShardView> ShardsOf(CollectionRecord collection) =>
        from shard in collection.Channels
        from replica in catalog.ReplicasOf(shard).DefaultIfEmpty()
        let node = replica is null ? null : NodeIdentity.Of(catalog.Sessions[replica.NodeId])
        let state = replica?.State.ToString().ToLowerInvariant() ?? ShardView.Unassigned
        select new ShardView(shard.Name, state, node, ShardStatus.NameOf(collection));

    private IEnumerable<(long Node, PChannel Channel, Lag Lag)> QueryLags(NodeSession node) =>
        from read in reports.GetValueOrDefault(node.Address)?.Reads ?? []
        let channel = new PChannel(read.Channel)
        let open = FindOpen(channel)
        where open is not null
        select (node.NodeId, channel, LogLag.Of(open, new LogPosition(read.Segment, read.Entry), null, now));

    /// <summary>Null unless the current owner has the channel open in the current term.</summary>
    private OpenChannel? FindOpen(PChannel channel) => catalog.AssignmentOf(channel) is { } owner
        ? reports.GetValueOrDefault(owner.Address)?.Channels.FirstOrDefault(c => c.Name == channel.Name && c.Term == owner.Term.Value)
        : null;

    private bool IsSilent(string address) => reports.TryGetValue(address, out var report) && report is null;

    private int? VersionAt(string address) => reports.GetValueOrDefault(address)?.Version;
}
