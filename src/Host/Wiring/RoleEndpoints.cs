using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.ClusterView;
using MiniMilvus.Engine.Composition;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Host.Http;
using MiniMilvus.Proxy.Grpc;
using MiniMilvus.Proxy.Subscriptions;
using MiniMilvus.Transport;

namespace MiniMilvus.Host.Wiring;

/// <summary>Connects the gRPC services of a <see cref="RoleHost"/> to the web server.</summary>
internal static class RoleEndpoints
{
    public static void Map(IEndpointRouteBuilder endpoints, HostOptions options)
    {
        endpoints.MapGrpcService<ClusterGrpcService>().WithMetadata(RoleService.Mark);
        if (options.Has(Roles.Coordinator))
        {
            endpoints.MapGrpcService<MetaGrpcService>().WithMetadata(RoleService.Mark);
            endpoints.MapGrpcService<CoordinatorGrpcService>().WithMetadata(RoleService.Mark);
            endpoints.MapGrpcService<AssignmentGrpcService>().WithMetadata(RoleService.Mark);
        }

        if (options.Has(Roles.StreamingNode))
        {
            endpoints.MapGrpcService<HandlerGrpcService>().WithMetadata(RoleService.Mark);
        }

        if (options.Has(Roles.QueryNode))
        {
            endpoints.MapGrpcService<QueryNodeGrpcService>().WithMetadata(RoleService.Mark);
        }

        if (options.Has(Roles.LogStore))
        {
            endpoints.MapGrpcService<LogStoreGrpcService>().WithMetadata(RoleService.Mark);
        }

        if (options.Has(Roles.Proxy))
        {
            endpoints.MapGrpcService<MilvusGrpcService>();
            endpoints.MapGrpcService<SubscriptionGrpcService>();
        }
    }
}
