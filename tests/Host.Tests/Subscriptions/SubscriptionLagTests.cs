using System.Diagnostics.Metrics;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Subscriptions;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Host.Tests.Subscriptions;

/// <summary>The metrics of a proxy to which no consumer has ever connected, as after a restart or elsewhere in a cluster.</summary>
public sealed class SubscriptionLagTests
{
    private static readonly CollectionRecord s_collection = new()
    {
        Id = new(7),
        Database = "default",
        Name = "c",
        State = DdlState.Created,
        Channels = [],
        Partitions = [],
        Schema = new() { Name = "c", Fields = [] },
        CreatedAt = default,
        UpdatedAt = default,
    };

    private readonly ManualTime _time = new();

    [Fact]
    public async Task Lag_is_that_of_the_oldest_acknowledged_position()
    {
        using var meta = new MemoryMetaStore(TimeProvider.System);
        var catalog = new CatalogView(meta, TimeProvider.System);
        using var stop = new CancellationTokenSource();
        var watching = catalog.RunAsync(stop.Token);
        using var listener = new MeterListener();
        var (thread, gauges) = (Environment.CurrentManagedThreadId, new Dictionary<string, double>());
        listener.Start();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (Environment.CurrentManagedThreadId == thread) // Other tests create the same instruments.
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        using var registry = new SubscriberRegistry(meta, catalog, null!, new(), _time);
        listener.InstrumentPublished = null;
        listener.SetMeasurementEventCallback<double>((instrument, value, _, _) => gauges[instrument.Name] = value);

        await PutAsync(CatalogKeys.Collection(s_collection.Id), CatalogCodec.Encode(s_collection));
        await AcknowledgeAsync(s_collection.Id, "dead");
        await AcknowledgeAsync(new CollectionId(8), "of_a_dropped_collection");
        _time.Advance(TimeSpan.FromSeconds(60));
        await AcknowledgeAsync(s_collection.Id, "alive");
        _time.Advance(TimeSpan.FromSeconds(15));
        Assert.Equal((75, 0.75), Observe());

        _time.Advance(TimeSpan.FromSeconds(35));
        Assert.Equal((110, 1), Observe());

        await AcknowledgeAsync(s_collection.Id, "dead");
        Assert.Equal((50, 0.5), Observe());

        await stop.CancelAsync();
        await Task.WhenAny(watching);

        (double Lag, double HoldUsed) Observe()
        {
            listener.RecordObservableInstruments();
            return (gauges["minimilvus_proxy_subscriber_lag_seconds"], gauges["minimilvus_proxy_subscription_hold_used"]);
        }

        Task AcknowledgeAsync(CollectionId collection, string name)
        {
            var now = _time.GetUtcNow();
            var record = new SubscriptionRecord(collection, name, NamedSubscriptions.ByChannel(s_collection, []), now.AddSeconds(100))
            {
                Token = "token",
                Acknowledged = Timestamp.FromUnixMilliseconds(now.ToUnixTimeMilliseconds()),
            };
            return PutAsync(CatalogKeys.Subscription(collection, name), CatalogCodec.Encode(record));
        }

        async Task PutAsync(string key, ReadOnlyMemory<byte> value)
        {
            await meta.TransactAsync([], [new MetaOperation.Put(key, value)], default);
            await catalog.RefreshAsync(default);
        }
    }
}
