using Grpc.AspNetCore.Server;
using Grpc.Core;
using MiniMilvus.Engine;
using MiniMilvus.Proxy.Grpc;
using MiniMilvus.Proxy.Rest;
using MiniMilvus.Proxy.Subscriptions;

namespace MiniMilvus.Host.Http;

/// <summary>
/// Holds the calls of clients until the roles have started, so that they need not back off and retry. Health checks are answered at once,
/// and so are the calls between roles, on which a start may depend.
/// </summary>
internal sealed class HeldCalls(TimeProvider time)
{
    private readonly TaskCompletionSource<bool> _hasStarted = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public void Release() => _hasStarted.TrySetResult(true);

    public void Fail() => _hasStarted.TrySetResult(false);

    public Task InvokeAsync(HttpContext context, RequestDelegate next) =>
        _hasStarted.Task is { IsCompleted: true, Result: true } || !IsHeld(context) ? next(context) : HoldAsync(context, next);

    private static bool IsHeld(HttpContext context) => IsRest(context)
        || (context.GetEndpoint()?.Metadata.GetMetadata<GrpcMethodMetadata>() is { } rpc
            && (rpc.ServiceType == typeof(MilvusGrpcService) || rpc.ServiceType == typeof(SubscriptionGrpcService))
            && rpc.Method.Name is not (nameof(MilvusGrpcService.CheckHealth) or nameof(MilvusGrpcService.GetComponentStates)));

    private static bool IsRest(HttpContext context) => context.GetEndpoint()?.Metadata.GetMetadata<RestEndpoint>() is not null;

    private async Task HoldAsync(HttpContext context, RequestDelegate next)
    {
        var began = time.GetTimestamp();
        var timeout = IsRest(context) ? RestApi.TimeoutOf(context.Request) : TimeSpan.MaxValue; // gRPC enforces its own deadline.
        var wait = timeout < HostLimits.LoadTime ? timeout : HostLimits.LoadTime;
        await Task.WhenAny(_hasStarted.Task.WaitAsync(wait, time, context.RequestAborted));
        var hasEnded = _hasStarted.Task.IsCompleted;
        var hasStarted = hasEnded && await _hasStarted.Task;
        var remaining = timeout - time.GetElapsedTime(began);
        var reason = $"the server at {context.Request.Host} {(hasEnded && !hasStarted ? "failed to start" : "is starting")}";
        if (hasStarted && remaining > TimeSpan.Zero && !context.RequestAborted.IsCancellationRequested)
        {
            if (IsRest(context))
            {
                RestApi.SetTimeout(context.Request, remaining);
            }

            await next(context);
        }
        else if (IsRest(context))
        {
            await RestApi.RefuseAsync(context, StatusCodes.Status503ServiceUnavailable, reason);
        }
        else
        {
            GrpcRefusal.Write(context.Response, StatusCode.Unavailable, reason);
        }
    }
}
