using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using MiniMilvus.Coordinator;
using MiniMilvus.Engine.ClusterView;
using MiniMilvus.Engine.Composition;
using MiniMilvus.Host;
using MiniMilvus.Proxy.Access;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.StreamingNode;
using MiniMilvus.Transport;

namespace MiniMilvus.Engine.Lifecycle;

/// <summary>
/// The gRPC services of a process. The ports open before the roles start, so each service is created at its first call from the parts that
/// have been published by then. An earlier call fails with an error that its caller retries.
/// </summary>
internal sealed class RoleServices(Roles roles)
{
    private readonly ConcurrentDictionary<Type, object> _started = new();

    /// <summary>Lets calls reach a part. Null stands for a role that this process does not run.</summary>
    [return: NotNullIfNotNull(nameof(part))]
    public T? Publish<T>(T? part)
        where T : class
    {
        if (part is not null)
        {
            _started[typeof(T)] = part;
        }

        return part;
    }

    public void AddTo(IServiceCollection services)
    {
        services.AddSingleton(_ => new ClusterGrpcService(Get<OpenProcess>().Process.View));
        services.AddSingleton(_ => new AccessInterceptor(Get<OpenProcess>().Access));
        services.AddSingleton(_ =>
        {
            var stores = Get<OpenProcess>().Stores;
            return new MetaGrpcService(stores.Meta, stores.Catalog.Relay);
        });
        services.AddSingleton(_ =>
        {
            var store = Get<OpenProcess>().Stores.LogStore ?? throw Starting();
            return new LogStoreGrpcService(store.Id, store.Store, () => store.Appends);
        });
        services.AddSingleton(_ => new CoordinatorGrpcService(Get<CoordinatorRole>(), Get<ICatalogLessor>));
        services.AddSingleton(_ => new AssignmentGrpcService(Get<CoordinatorRole>()));
        services.AddSingleton(_ => new HandlerGrpcService(Get<StreamingNodeRole>().Handler));
        services.AddSingleton(_ =>
        {
            var (role, node) = (Get<QueryNodeWiring>().Role, Get<Node>());
            return new QueryNodeGrpcService(role, role, node.Catalog, node.Data.Objects, node.Process.Stations, node.Time);
        });
        services.AddSingleton(_ => Get<ProxyWiring>().Role.Service);
        services.AddSingleton(_ => Get<ProxyWiring>().Role.Service.Subscriptions ?? throw Starting());
    }

    private T Get<T>() => (T)(_started.GetValueOrDefault(typeof(T)) ?? throw Starting());

    private Grpc.Core.RpcException Starting() => RpcErrors.Starting(
        _started.GetValueOrDefault(typeof(Node)) is Node node ? $"{roles} at {node.Address} is starting" : $"{roles} is starting");
}
