using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Transport;

namespace MiniMilvus.Host.Http;

/// <summary>The middleware that rejects calls between roles if the caller has another protocol version or another cluster.</summary>
/// <param name="deployment">Null checks only the version.</param>
internal sealed class CallerCheck(string? deployment)
{
    public Task InvokeAsync(HttpContext context, RequestDelegate next)
    {
        if (context.GetEndpoint()?.Metadata.GetMetadata<RoleService>() is null || FindMismatch(context.Request.Headers) is not { } reason)
        {
            return next(context);
        }

        // On the kind Invalid, a process of any release exits instead of retrying.
        var connection = context.Connection;
        var rejection = RpcErrors.ToRpc(MiniMilvusException.Invalid($"server at {connection.LocalIpAddress}:{connection.LocalPort} "
            + $"rejected the process at {connection.RemoteIpAddress}: {reason}"));
        GrpcRefusal.Write(context.Response, rejection.StatusCode, rejection.Status.Detail);
        foreach (var trailer in rejection.Trailers)
        {
            context.Response.Headers[trailer.Key] = trailer.Value;
        }

        return Task.CompletedTask;
    }

    private string? FindMismatch(IHeaderDictionary headers)
    {
        var cluster = headers[CallerHeaders.Cluster].ToString();
        if (deployment is not null && cluster.Length > 0 && cluster != deployment)
        {
            return $"expected deployment {deployment}, found {cluster}";
        }

        return ClusterVersion.FindMismatch(CallerHeaders.ParseVersion(headers[CallerHeaders.Version]));
    }
}
