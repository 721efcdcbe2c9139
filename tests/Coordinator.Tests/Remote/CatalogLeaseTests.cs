using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Contracts.Internal.Coordinator;
using MiniMilvus.Contracts.Internal.Meta;
using MiniMilvus.Coordinator.Sessions;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Transport;

namespace MiniMilvus.Coordinator.Tests.Remote;

/// <summary>Q12: after a change is acknowledged, no proxy admits a request on the old catalog.</summary>
public sealed class CatalogLeaseTests
{
    [Fact]
    public void Healthy_proxies_confirm_a_change_without_a_timer_and_requests_cost_no_call()
    {
        using var cluster = new Cluster();
        Proxy[] proxies = [cluster.Join(), cluster.Join()];
        cluster.Pass(seconds: 10);

        cluster.Run(cluster.MoveAlias());

        Assert.All(proxies, p => Assert.True(p.Target == "green" && p.Lease.Held == p.FirstId));
        proxies[0].Network.ResetCounts();
        cluster.Run(proxies[0].Request());
        Assert.Empty(proxies[0].Network.Calls);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Change_is_acknowledged_only_after_a_cut_off_proxy_has_lost_its_lease(bool losesOnlyReplies)
    {
        using var cluster = new Cluster();
        var proxy = cluster.Join(watchHangs: losesOnlyReplies);
        proxy.Network.IsCut = !losesOnlyReplies;
        proxy.Network.BeforeReply = () => throw new OperationCanceledException();

        var moving = cluster.MoveAlias();
        cluster.PassUntil(moving, () => proxy.Request());

        var request = proxy.Request();
        Assert.Equal(ErrorKind.Unavailable, Assert.Throws<MiniMilvusException>(() => cluster.PassUntil(request)).Kind);
        (proxy.Network.IsCut, proxy.Network.BeforeReply) = (false, () => Task.CompletedTask);
        cluster.Pass(seconds: 10);
        cluster.World.Steps.RunUntil(() => proxy.Lease.Held > proxy.FirstId);
        Assert.Equal("green", proxy.Target);
    }

    [Fact]
    public void Change_waits_for_a_proxy_whose_watch_hangs()
    {
        using var cluster = new Cluster();
        var proxy = cluster.Join(watchHangs: true);

        cluster.PassUntil(cluster.MoveAlias());

        Assert.Equal("green", proxy.Target);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void Successor_waits_for_a_cut_off_proxy_whenever_the_failover_happens()
    {
        for (var seconds = 0; seconds < 8; seconds++)
        {
            using var cluster = new Cluster();
            var (cut, healthy) = (cluster.Join(), cluster.Join());
            cut.Network.IsCut = true;
            cluster.Pass(seconds, () => cut.Request());
            cluster.StartCoordinator();

            cluster.PassUntil(cluster.MoveAlias(), () => cut.Request());

            Assert.Throws<MiniMilvusException>(() => cluster.PassUntil(cut.Request()));
            cluster.World.Steps.RunUntil(() => healthy.Lease.Held > healthy.FirstId);
            Assert.Equal("green", healthy.Target);
        }
    }

    [Fact]
    public void Outage_delays_no_request_and_acknowledges_no_change()
    {
        using var cluster = new Cluster();
        var proxy = cluster.Join();
        (cluster.Claim.IsHeld, proxy.Network.IsCut) = (false, true);

        cluster.Pass(seconds: 120, () => cluster.Run(proxy.Request()));

        Assert.Throws<MiniMilvusException>(() => cluster.Run(cluster.Lessor.AwaitProxiesAsync(0, default).AsTask()));
        Assert.Throws<MiniMilvusException>(() => cluster.Run(cluster.Lessor.RenewAsync(proxy.FirstId, 0, default).AsTask()));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Exited_proxy_delays_no_change_and_leaves_nothing(bool hasCrashed)
    {
        using var cluster = new Cluster();
        var proxy = cluster.Join();
        proxy.Network.IsCut = cluster.HaveProxiesCrashed = hasCrashed;
        proxy.Stop.Cancel();
        cluster.World.Steps.RunUntil(() => proxy.Lease.Held is null);

        var moving = cluster.MoveAlias();
        cluster.Pass(seconds: 0.5);

        cluster.Run(moving);
        cluster.World.Steps.RunUntil(() => cluster.World.Steps.Run(cluster.World.Meta.RangeAsync(CatalogKeys.LeasePrefix, default))
            .Entries.IsEmpty);
        Assert.False(cluster.World.Steps.Run(cluster.HasMarkerAsync(proxy.FirstId)));
    }

    [Fact]
    public void Move_waits_only_for_the_writes_under_its_name()
    {
        using var cluster = new Cluster();
        var proxy = cluster.Join();
        using var unrelated = proxy.Lease.Writes.Begin("default", "blue");
        var write = proxy.Lease.Writes.Begin("default", "c");

        var moving = cluster.MoveAlias();
        cluster.Pass(seconds: 1);

        Assert.False(moving.IsCompleted);
        write.Dispose();
        cluster.Run(moving);
    }

    private sealed record Proxy(long FirstId, FakeNetwork Network, CatalogView View, CatalogLease Lease, CancellationTokenSource Stop)
    {
        public string Target => View.Current.FindCollection("default", "c")!.Name;

        public Task Request() => Lease.RequireAsync(Stop.Token).AsTask();
    }

    private sealed class Cluster : IDisposable
    {
        private readonly MemoryObjectStore _objects = new();
        private readonly MetaGrpcService _meta;
        private CancellationTokenSource? _coordinator;
        private long _lastId;

        public Cluster()
        {
            _meta = new MetaGrpcService(World.Meta, World.Catalog.Relay);
            World.Create("blue", 1);
            World.Create("green", 1);
            World.Steps.Run(World.Role.ExecuteAsync(new CreateAlias("default", "blue", "c"), default));
            StartCoordinator();
        }

        public RemoteWorld World { get; } = new();

        public Claim Claim { get; } = new();

        public CatalogLessor Lessor { get; private set; } = null!;

        public bool HaveProxiesCrashed { get; set; }

        public void StartCoordinator()
        {
            _coordinator?.Cancel();
            _coordinator = CancellationTokenSource.CreateLinkedTokenSource(World.Stop);
            Lessor = new CatalogLessor(World.Meta, _objects, World.Catalog, Claim, _ => !HaveProxiesCrashed, TimeSpan.FromSeconds(3),
                World.Steps.Time, NullLogger.Instance);
            Run(Lessor.StartAsync(default));
            _ = Lessor.RunAsync(_coordinator.Token);
        }

        public Proxy Join(bool watchHangs = false)
        {
            var network = new FakeNetwork();
            MetaService.BindService(network.Binder, _meta);
            CoordinatorService.BindService(network.Binder, new CoordinatorGrpcService(World.Role, () => Lessor));
            var view = new CatalogView(new CountingMeta(new RemoteMetaStore(network)) { IsWatchSilent = true }, World.Steps.Time)
            {
                Feed = watchHangs ? null : new RemoteCatalogFeed(network, "proxy"),
            };
            var lease = new CatalogLease(view, new RemoteCatalogLessor(network), HasMarkerAsync, World.Steps.Time);
            var proxy = new Proxy(_lastId += 1000, network, view, lease, CancellationTokenSource.CreateLinkedTokenSource(World.Stop));
            _ = view.RunAsync(proxy.Stop.Token);
            _ = lease.RunAsync(proxy.FirstId, "proxy", proxy.Stop.Token);
            World.Steps.RunUntil(() => lease.Held is not null);
            return proxy;
        }

        public async Task<bool> HasMarkerAsync(long id) => await _objects.HeadAsync(CatalogKeys.Lease(id), default) is not null;

        public async Task MoveAlias() =>
            await Lessor.AwaitProxiesAsync(await World.Role.ExecuteAsync(new AlterAlias("default", "green", "c"), default), World.Stop);

        /// <summary>The task must complete without the clock advancing.</summary>
        public void Run(Task task) => World.Steps.Run(task);

        public void Pass(double seconds, Action? eachStep = null)
        {
            for (var step = 0; step < seconds * 10; step++)
            {
                eachStep?.Invoke();
                World.Steps.Advance(TimeSpan.FromMilliseconds(100));
            }
        }

        public void PassUntil(Task task, Action? eachStep = null)
        {
            for (var step = 0; step < 200 && !task.IsCompleted; step++)
            {
                Pass(0.1, eachStep);
            }

            Run(task);
        }

        public void Dispose()
        {
            World.Dispose();
            _coordinator?.Dispose();
        }
    }
}
