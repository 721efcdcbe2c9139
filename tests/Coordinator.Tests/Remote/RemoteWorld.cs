using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Contracts.Internal.Coordinator;
using MiniMilvus.Contracts.Internal.Meta;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Transport;

namespace MiniMilvus.Coordinator.Tests.Remote;

/// <summary>A coordinator with its gRPC services, and the clients that other processes use, on one thread.</summary>
internal sealed class RemoteWorld : IDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly MemoryMetaStore _store;

    public RemoteWorld(int channels = 2)
    {
        Meta = new CountingMeta(_store = new MemoryMetaStore(Steps.Time));
        Role = new CoordinatorRole(Meta, new MemoryObjectStore(), new RecordingLog(), new CoordinatorOptions { PChannels = channels },
            new Claim(), new EndedNodes(), Steps.Time, NullLogger<CoordinatorRole>.Instance);
        Steps.Run(Role.StartAsync(Stop));
        Catalog = new CatalogView(Meta, Steps.Time);
        _ = Catalog.RunAsync(Stop);
        MetaService.BindService(Network.Binder, new MetaGrpcService(Meta, Catalog.Relay));
        CoordinatorService.BindService(Network.Binder, new CoordinatorGrpcService(Role, () => throw new NotSupportedException()));
        AssignmentService.BindService(Network.Binder, new AssignmentGrpcService(Role));
    }

    public Stepper Steps { get; } = new();

    public FakeNetwork Network { get; } = new();

    public CountingMeta Meta { get; }

    public CoordinatorRole Role { get; }

    /// <summary>The coordinator's own view.</summary>
    public CatalogView Catalog { get; }

    public CancellationToken Stop => _stop.Token;

    public RemoteCoordinator Connect() => new(Network, Steps.Time, e => Assert.Fail($"session lost: {e}"), NullLogger.Instance);

    /// <param name="address">Null for a view without a feed, which watches everything.</param>
    public CatalogView Watch(string? address)
    {
        var view = new CatalogView(new RemoteMetaStore(Network), Steps.Time)
        {
            Feed = address is null ? null : new RemoteCatalogFeed(Network, address),
        };
        _ = view.RunAsync(Stop);
        Steps.Settle();
        return view;
    }

    public long Register(string role, string address) => Steps.Run(Role.RegisterAsync(role, address, Stop));

    /// <summary>Creates a collection and returns its shards.</summary>
    public IReadOnlyList<VChannel> Create(string name, int shards)
    {
        Steps.Run(Role.ExecuteAsync(World.Collection(name, shards: shards), Stop));
        return Catalog.Current.FindCollection("default", name)!.Channels;
    }

    /// <summary>Assigns a shard to a query node, as the replica balancer does.</summary>
    public void Serve(VChannel shard, long node) =>
        Put(CatalogKeys.Replicas(shard), CatalogCodec.Encode(new ShardReplicas(shard, [new ShardReplica(node, ReplicaState.Ready)])));

    /// <returns>The revision.</returns>
    public long Put(string key, ReadOnlyMemory<byte> value) =>
        Steps.Run(Meta.TransactAsync([], [new MetaOperation.Put(key, value)], Stop)).Revision;

    public void Dispose()
    {
        Role.KeepSessions();
        _stop.Cancel();
        Steps.Settle();
        Steps.Dispose();
        _store.Dispose();
        _stop.Dispose();
    }
}
