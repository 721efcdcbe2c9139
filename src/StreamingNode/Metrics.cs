using System.Diagnostics.Metrics;
using MiniMilvus.StreamingNode.Append;

namespace MiniMilvus.StreamingNode;

/// <summary>The streaming node's metrics, computed on each scrape.</summary>
internal sealed class Metrics : IDisposable
{
    private readonly Meter _meter = new("MiniMilvus.StreamingNode");

    public Metrics(AppendService service)
    {
        _meter.CreateObservableGauge("milvus_streamingnode_wal_tail_buffer_bytes", () => PerChannel(service, o => o.Tail.Bytes), "bytes",
            "Recent messages kept for tail readers");
        _meter.CreateObservableGauge("milvus_streamingnode_wal_backlog_bytes", () => PerChannel(service, o => o.Backlog.Bytes), "bytes",
            "Log bytes above the lowest checkpoint");
        _meter.CreateObservableGauge("milvus_streamingnode_wal_backlog_pressure", () => PerChannel(service, o => o.Throttle.Pressure),
            "", "Backpressure from the backlog: 0 = none, below 1 = throttled, 1 = rejected");
        _meter.CreateObservableCounter("milvus_streamingnode_wal_backlog_slowed_appends",
            () => PerChannel(service, o => o.Throttle.Delayed),
            "appends", "Appends delayed in this term because of the backlog or memory pressure");
        _meter.CreateObservableCounter("milvus_streamingnode_wal_backlog_refused_appends",
            () => PerChannel(service, o => o.Throttle.Rejected),
            "appends", "Appends rejected in this term because of the backlog or memory pressure");
        _meter.CreateObservableGauge("minimilvus_streamingnode_subscription_hold_used",
            () => PerChannel(service, o => o.SubscriptionHoldUsed),
            "", "Share of SubscriptionHoldBytes that the slowest named subscription uses; near 1 its position is truncated");
        _meter.CreateObservableGauge("milvus_streamingnode_wal_term", () => PerChannel(service, o => o.Assignment.Term.Value), "term",
            "The term in which a pchannel is owned");
    }

    public void Dispose() => _meter.Dispose();

    private static IEnumerable<Measurement<T>> PerChannel<T>(AppendService service, Func<ChannelOwner, T> value)
        where T : struct =>
        service.Owners.Select(
            o => new Measurement<T>(value(o), new KeyValuePair<string, object?>("channel_name", o.Assignment.Channel.Name))).ToArray();
}
