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

    /// <summary>The middleware that checks the cluster and protocol version of calls between roles.</summary>
    public static Task InvokeAsync(this ClusterVersion version, HttpContext context, RequestDelegate next)
    {
        var headers = context.Request.Headers;
        return context.GetEndpoint()?.Metadata.GetMetadata<RoleService>() is null ? next(context) : version.AdmitAsync(
            headers[CallerHeaders.Cluster].ToString(), CallerHeaders.ParseVersion(headers[CallerHeaders.Version]),
            () => next(context), reason => RejectAsync(context, reason));
    }

    /// <summary>With the kind Invalid, on which every release exits instead of retrying.</summary>
    private static Task RejectAsync(HttpContext context, string reason)
    {
        var connection = context.Connection;
        var rejection = RpcErrors.ToRpc(MiniMilvusException.Invalid($"coordinator at {connection.LocalIpAddress}:{connection.LocalPort} "
            + $"rejected the process at {connection.RemoteIpAddress}: {reason}"));
        GrpcRefusal.Write(context.Response, rejection.StatusCode, rejection.Status.Detail);
        foreach (var trailer in rejection.Trailers)
        {
            context.Response.Headers[trailer.Key] = trailer.Value;
        }

        return Task.CompletedTask;
    }
}
