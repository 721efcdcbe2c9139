using System.Diagnostics.Metrics;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Proxy.Subscriptions;

/// <summary>
/// The connected subscribers of this proxy. It writes one report per collection to the metadata. The report shows their lag, and holds
/// back truncation so that a token stays valid for a while after it was sent (C5).
/// </summary>
internal sealed class SubscriberRegistry : IDisposable
{
    /// <summary>How long after its expiry a subscription of a dropped collection can tell its consumer that a name has moved.</summary>
    private static readonly TimeSpan s_orphanTime = TimeSpan.FromDays(7);

    private readonly IMetaStore _meta;
    private readonly CatalogView _catalog;
    private readonly ITimestampOracle _oracle;
    private readonly ProxyOptions _options;
    private readonly TimeProvider _time;
    private readonly Meter _meter = new(ProxyMetrics.MeterName);
    private readonly Counter<long> _events;
    private readonly List<Subscriber> _subscribers = [];

    /// <summary>Guards the reports and orders their writes.</summary>
    private readonly AsyncGate _reporting = new();
    private readonly Dictionary<CollectionId, Report> _reports = [];
    private string? _name;

    public SubscriberRegistry(IMetaStore meta, CatalogView catalog, ITimestampOracle oracle, ProxyOptions options, TimeProvider time)
    {
        (_meta, _catalog, _oracle, _options, _time) = (meta, catalog, oracle, options, time);
        _events = _meter.CreateCounter<long>("minimilvus_proxy_subscription_events", description: "events sent to subscribers");
        _meter.CreateObservableGauge("minimilvus_proxy_subscribers", () => Connected().Count, description: "open subscription streams");
        _meter.CreateObservableGauge("minimilvus_proxy_subscriber_lag_seconds", () => LargestLag().TotalSeconds,
            description: "age of the oldest acknowledged position of a named subscription, or of the last event sent to an unnamed one");
        _meter.CreateObservableGauge("minimilvus_proxy_subscription_hold_used", LargestHoldUsed,
            description: "largest share of SubscriptionHoldTime that a named subscription has used; at 1 its position has expired");
    }

    /// <summary>Takes one of the proxy's slots until the result is disposed.</summary>
    /// <param name="isExempt">From <see cref="FairShare"/>.</param>
    public Subscriber Admit(Caller caller, string subscription, bool isExempt)
    {
        lock (_subscribers)
        {
            if (_subscribers.Count >= _options.SubscribersMax)
            {
                throw MiniMilvusException.Invalid(ErrorReason.CapacityExceeded,
                    $"too many subscribers: expected at most {_options.SubscribersMax} on this proxy (Proxy:SubscribersMax)");
            }

            FairShare.Require(
                isExempt ? null : caller.User, _subscribers.Count(s => s.User == caller.User), _options.SubscribersMax - _subscribers.Count,
                "streams on this proxy (Proxy:SubscribersMax)", ErrorReason.CapacityExceeded);
            _subscribers.Add(new Subscriber(this, caller.User, caller.Peer, subscription));
            return _subscribers[^1];
        }
    }

    /// <summary>Returns when the log is held from the subscriber's first position.</summary>
    public async ValueTask StartAsync(Subscriber subscriber, CollectionRecord collection, ResumeToken start, CancellationToken ct)
    {
        using var turn = await _reporting.EnterAsync(ct);
        subscriber.Sent = start;
        _reports.TryAdd(collection.Id, new Report(collection));
        await WriteAsync(_reports[collection.Id], ct);
    }

    /// <summary>Renews the reports, and deletes those that have expired and the records of dropped collections.</summary>
    public async ValueTask ReportAsync(CancellationToken ct)
    {
        using var turn = await _reporting.EnterAsync(ct);
        var (now, catalog) = (_time.GetUtcNow(), _catalog.Current);
        var active = Connected().Select(s => s.Sent?.Collection).ToHashSet();
        foreach (var (collection, report) in _reports.ToList())
        {
            if (report.HasSubscribers || active.Contains(collection))
            {
                await WriteAsync(report, ct);
            }
            else if (report.ExpiresAt <= now)
            {
                _reports.Remove(collection);
            }
        }

        var obsolete = catalog.Subscriptions.Where(s => catalog.FindCollection(s.Value.Collection) is null
            ? s.Value.OpenedAs is null or [] || s.Value.ExpiresAt <= now - s_orphanTime
            : !s.Value.IsNamed && s.Value.ExpiresAt <= now && !active.Contains(s.Value.Collection)).Select(s => s.Key).ToList();
        if (obsolete.Count > 0)
        {
            await _meta.DeleteAsync(obsolete, ct);
        }
    }

    public void Dispose() => _meter.Dispose();

    /// <summary>Named subscriptions count whether or not a consumer is connected, so every proxy reports all of them.</summary>
    private TimeSpan LargestLag()
    {
        var sent = Connected().Where(s => s.Subscription.Length == 0).Select(s => s.Sent?.Tick);
        var oldest = Named().Select(s => (Timestamp?)s.Acknowledged).Concat(sent).Min();
        return oldest is { } tick ? SubscriberLag.Age(tick, _time.GetUtcNow()) : TimeSpan.Zero;
    }

    /// <summary>Uses each record's own expiry, because the setting may have changed since its last acknowledgment.</summary>
    private double LargestHoldUsed()
    {
        var now = _time.GetUtcNow();
        return Named().Select(UsedBy).DefaultIfEmpty().Max();

        double UsedBy(SubscriptionRecord named)
        {
            var lag = SubscriberLag.Age(named.Acknowledged, now);
            return named.ExpiresAt <= now ? 1 : lag / (lag + (named.ExpiresAt - now));
        }
    }

    /// <summary>The record of a dropped collection stays for a while, but has nothing left to deliver.</summary>
    private IEnumerable<SubscriptionRecord> Named()
    {
        var catalog = _catalog.Current;
        return catalog.Subscriptions.Values.Where(s => s.IsNamed && catalog.FindCollection(s.Collection) is not null);
    }

    private List<Subscriber> Connected()
    {
        lock (_subscribers)
        {
            return [.. _subscribers];
        }
    }

    private async ValueTask WriteAsync(Report report, CancellationToken ct)
    {
        _name ??= FormattableString.Invariant($"~{(await _oracle.AllocateTimestampsAsync(1, ct)).First.Value}");
        var (now, collection) = (_time.GetUtcNow(), report.Collection);
        var connected = Connected().Select(s => (s.Peer, s.Subscription, Token: s.Sent)).Where(s => s.Token?.Collection == collection.Id)
            .ToList();

        // A token that is sent just before the next report must still have its whole window.
        var window = _options.SubscriptionResumeWindow + _options.SubscriberReportInterval;
        var current = connected.Select(s => s.Token!).Where(t => SubscriberLag.Age(t.Tick, now) < _options.SubscriptionHoldTime);
        report.Remember([.. current], now, _options.SubscriberReportInterval, window);
        var record = new SubscriptionRecord(
            collection.Id, _name, NamedSubscriptions.ByChannel(collection, report.Oldest.Positions), now + window)
        {
            SnapshotAt = report.Oldest.SnapshotAt,
            Subscribers = [.. connected.Select(s => new SubscriberRecord(s.Peer, s.Subscription, s.Token!.Tick, now))],
        };
        var key = CatalogKeys.Subscription(collection.Id, _name);
        await _meta.TransactAsync([], [new MetaOperation.Put(key, CatalogCodec.Encode(record))], ct);
        (report.HasSubscribers, report.ExpiresAt) = (connected.Count > 0, record.ExpiresAt);
    }

    public sealed class Subscriber(SubscriberRegistry registry, string user, string peer, string subscription) : IDisposable
    {
        private volatile ResumeToken? _sent;

        public string User => user;

        public string Peer => peer;

        public string Subscription => subscription;

        /// <summary>The last token that was sent. Null before the stream starts, and for DumpMessages.</summary>
        public ResumeToken? Sent { get => _sent; set => _sent = value; }

        public void Count(int events) => registry._events.Add(events);

        public void Dispose()
        {
            lock (registry._subscribers)
            {
                registry._subscribers.Remove(this);
            }
        }
    }

    /// <summary>What some tokens need: the lowest position on each pchannel, and the oldest unfinished snapshot.</summary>
    private sealed record Need(LogPosition[] Positions, Timestamp? SnapshotAt)
    {
        public static readonly Need None = new([], null);

        public Need And(Need other) => Positions.Length == 0 ? other : other.Positions.Length == 0 ? this
            : new([.. Positions.Zip(other.Positions, LogPosition.Min)], new[] { SnapshotAt, other.SnapshotAt }.Min());
    }

    /// <summary>The needs of a collection's subscribers during the last window, with one sample per interval.</summary>
    private sealed class Report(CollectionRecord collection)
    {
        private readonly List<(DateTimeOffset Until, Need Need)> _samples = [];

        public CollectionRecord Collection => collection;

        public bool HasSubscribers { get; set; }

        public DateTimeOffset ExpiresAt { get; set; }

        public Need Oldest => _samples.Aggregate(Need.None, (all, sample) => all.And(sample.Need));

        public void Remember(List<ResumeToken> tokens, DateTimeOffset now, TimeSpan interval, TimeSpan window)
        {
            if (_samples.Count == 0 || _samples[^1].Until <= now)
            {
                _samples.Add((now + interval, Need.None));
            }

            var need = tokens.Aggregate(_samples[^1].Need, (all, t) => all.And(new Need([.. t.HeldPositions], t.ScannedAt)));
            _samples[^1] = (_samples[^1].Until, need);
            _samples.RemoveAll(sample => sample.Until + window <= now);
        }
    }
}
