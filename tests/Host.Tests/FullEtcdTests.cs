using System.Collections.Immutable;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.ClusterView;
using MiniMilvus.Host.Tests.Subscriptions;
using MiniMilvus.Storage.Meta;
using static MiniMilvus.Host.Tests.Subscriptions.SubscriptionServer;

namespace MiniMilvus.Host.Tests;

public sealed class FullEtcdTests : IAsyncLifetime
{
    private readonly SubscriptionServer _server = new();
    private readonly Etcd _etcd = new(new MemoryMetaStore(TimeProvider.System));

    public async ValueTask InitializeAsync()
    {
        // Timestamps remain available, and every append needs a new log segment.
        _server.Configure = options => options with
        {
            MetaType = MetaType.Etcd,
            Etcd = options.Etcd with { SessionTimeToLive = TimeSpan.FromMinutes(5) },
            Coordinator = options.Coordinator with { TimestampWindow = TimeSpan.FromMinutes(10) },
            Woodpecker = options.Woodpecker with { SegmentBlocksMax = 1, MetadataAttemptsMax = 2 },
        };
        _server.Hooks = new() { SharedMeta = _etcd };
        await _server.InitializeAsync();
    }

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Server_reports_the_fault_and_keeps_reading_while_a_log_waits_to_roll_over() // (Q8, D7)
    {
        await _server.CreateAsync("c", shards: 1);
        await _server.WriteAsync("insert", "c", 1, [1]);
        Assert.Equal(1, await CountAsync("Strong"));

        _etcd.IsFull = true;
        var waiting = _server.WriteAsync("insert", "c", 1, [2]);
        await UntilAsync(() => Task.FromResult(_etcd.RejectedRollovers > 1));

        Assert.Equal("degraded: etcd is full", await PageAsync("/healthz"));
        Assert.Contains("etcd is full", await PageAsync(ProcessFaults.JsonPath), StringComparison.Ordinal);
        Assert.Equal((1, 1, 1), (await CountAsync("Strong"), await CountAsync("Bounded"), await CountAsync("Eventually")));
        using var rejected = await _server.SendAsync("entities/delete", new { collectionName = "c", filter = "id in [1]" });
        Assert.Contains("etcd is full", await rejected.Content.ReadAsStringAsync(), StringComparison.Ordinal);

        _etcd.IsFull = false;
        await waiting;
        Assert.Equal(2, await CountAsync("Strong"));
        await UntilAsync(async () => await PageAsync("/healthz") == "OK");
    }

    private async Task<int> CountAsync(string consistencyLevel) =>
        (await _server.PostAsync("entities/query", new { collectionName = "c", filter = "id > 0", consistencyLevel })).GetArrayLength();

    private async Task<string> PageAsync(string path)
    {
        using var http = new HttpClient();
        return await http.GetStringAsync(new Uri($"http://{_server.Server.HttpAddress}{path}"));
    }

    /// <summary>While it is full, it rejects every transaction that contains a put, whatever its comparisons yield.</summary>
    private sealed class Etcd(IMetaStore inner) : IMetaStore
    {
        public bool IsFull { get; set; }

        public int RejectedRollovers { get; private set; }

        public ValueTask<MetaTransactionResult> TransactAsync(
            ImmutableArray<MetaCompare> compares, ImmutableArray<MetaOperation> operations, CancellationToken ct)
        {
            if (!IsFull || operations.OfType<MetaOperation.Put>().FirstOrDefault() is not { } put)
            {
                return inner.TransactAsync(compares, operations, ct);
            }

            if (put.Value.Span.IndexOf("\"Completed\""u8) >= 0)
            {
                RejectedRollovers++;
            }

            throw MiniMilvusException.Unavailable(ErrorReason.DiskFull, "etcd is full");
        }

        public ValueTask<MetaEntry?> GetAsync(string key, CancellationToken ct) => inner.GetAsync(key, ct);

        public ValueTask<MetaRange> RangeAsync(string prefix, CancellationToken ct) => inner.RangeAsync(prefix, ct);

        public IAsyncEnumerable<MetaWatchBatch> WatchAsync(string prefix, long fromRevision, CancellationToken ct) =>
            inner.WatchAsync(prefix, fromRevision, ct);

        public ValueTask<long> GrantLeaseAsync(TimeSpan timeToLive, CancellationToken ct) => inner.GrantLeaseAsync(timeToLive, ct);

        public ValueTask KeepAliveAsync(long lease, CancellationToken ct) => inner.KeepAliveAsync(lease, ct);

        public ValueTask RevokeLeaseAsync(long lease, CancellationToken ct) => inner.RevokeLeaseAsync(lease, ct);
    }
}
