using System.Diagnostics.Metrics;
using MiniMilvus.Core.Catalog;
using MiniMilvus.LiveView.Cluster;

namespace MiniMilvus.Engine.Telemetry;

/// <summary>The cluster view as metrics of the leader. A snapshot is taken only when the metrics are collected.</summary>
internal sealed class ClusterMetrics : IDisposable
{
    private const string Prefix = "minimilvus_cluster_";
    private readonly Meter _meter = new("MiniMilvus.Cluster");
    private readonly Func<CancellationToken, Task<ClusterSnapshot>> _read;
    private volatile ClusterSnapshot _snapshot = ClusterSnapshot.Empty;

    public ClusterMetrics(Func<CancellationToken, Task<ClusterSnapshot>> read)
    {
        _read = read;

        // Instruments are observed in the order of their creation, so the first one takes the snapshot for all.
        _meter.CreateObservableGauge(Prefix + "leader", TakeSnapshot, "", "1 while this coordinator holds the leadership");
        Gauge("node_up", "1 if the node answers and is not excluded", s => s.Nodes.Select(n => Of(
            n.State is NodeView.Unreachable or NodeView.Down or NodeView.Excluded ? 0 : 1, [.. Tags(n), new("version", n.Version)])));
        Gauge("broken_links", "Links that a process reports as broken", s => s.Leader is null ? [] : [Of(s.BrokenLinks?.Count ?? 0)]);
        string[] kinds =
        [
            FaultReport.DamagedFile, FaultReport.FailingJob, FaultReport.FailingReads, FaultReport.RejectedWrites,
            FaultReport.PendingErasure,
        ];
        Gauge("faults", "Lasting conditions that affect users", s => kinds.Where(_ => s.Leader is not null)
            .Select(kind => Of(s.Faults?.Count(f => f.Kind == kind) ?? 0, [new("kind", kind)])));
        Gauge("channel_owner", "The node id of the channel's owner", s => s.Channels.Select(c => Of(c.Owner.Id ?? 0, Tag(c))));
        Gauge("channel_term", "The term of the channel's owner", s => s.Channels.Select(c => Of(c.Term, Tag(c))));
        Gauge("channel_open", "1 if the owner has the channel open", s => s.Channels.Select(
            c => Of(c.State == ChannelView.Open ? 1 : 0, Tag(c))));
        Gauge("query_node_shards", "Shard replicas that are assigned to the query node", s =>
            from node in s.Nodes
            where node.Role == NodeSession.QueryNode
            join shard in s.Shards on node.Id equals shard.Node?.Id into shards
            select Of(shards.Count(), Tags(node)));
        Gauge("unassigned_shards", "Loaded shards without a query node", s =>
            s.Leader is null ? [] : [Of(s.Shards.Count(r => r.Node is null))]);
        LagGauges("flush_lag", "not yet in files", s => s.Channels.Select(c => (c.FlushLag, new[] { Tag(c) })));
        LagGauges("query_lag", "that the query node has not applied", s => s.Nodes.Select(n => (n.Lag, Tags(n))));
        _meter.CreateObservableCounter(
            Prefix + "events",
            () => _snapshot.Totals.Select(t => Of(t.Count, new("kind", t.Kind), new("reason", t.Reason))),
            "",
            "Membership changes and moves since this coordinator became the leader");
    }

    public void Dispose() => _meter.Dispose();

    private static Measurement<double> Of(double value, params KeyValuePair<string, object?>[] tags) => new(value, tags);

    private static KeyValuePair<string, object?> Tag(ChannelView channel) => new("channel_name", channel.Name);

    private static KeyValuePair<string, object?>[] Tags(NodeView node) =>
        [new("role", node.Role), new("address", node.Address), new("node_id", node.Id)];

    /// <summary>Collection is synchronous. The wait is bounded by the deadline of a node's report.</summary>
    private int TakeSnapshot() => (_snapshot = _read(CancellationToken.None).GetAwaiter().GetResult()).Leader is null ? 0 : 1;

    private void Gauge(string name, string help, Func<ClusterSnapshot, IEnumerable<Measurement<double>>> measure) =>
        _meter.CreateObservableGauge(Prefix + name, () => measure(_snapshot), "", help);

    private void LagGauges(
        string name, string which, Func<ClusterSnapshot, IEnumerable<(Lag? Lag, KeyValuePair<string, object?>[] Tags)>> lags)
    {
        Gauge($"{name}_seconds", $"Age of the oldest log entry {which}", s => Measure(s, lag => lag.Seconds));
        Gauge($"{name}_bytes", $"Size of the log entries {which}", s => Measure(s, lag => lag.Bytes));

        IEnumerable<Measurement<double>> Measure(ClusterSnapshot snapshot, Func<Lag, double> value) =>
            lags(snapshot).Where(l => l.Lag is not null).Select(l => Of(value(l.Lag!), l.Tags));
    }
}
