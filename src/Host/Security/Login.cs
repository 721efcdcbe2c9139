using Grpc.AspNetCore.Server;
using Grpc.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Host.Http;
using MiniMilvus.Proxy.Access;
using MiniMilvus.Proxy.Grpc;
using MiniMilvus.Proxy.Rest;
using MiniMilvus.Proxy.Subscriptions;

namespace MiniMilvus.Host.Security;

/// <summary>
/// Asks whoever calls the API for user and password, before anything else that he sends is read; and whoever looks at /webui/, which shows
/// everything, for an administrator's.
/// </summary>
internal sealed class Login(AccessControl access)
{
    public async Task InvokeAsync(HttpContext context, RequestDelegate next)
    {
        var isPage = context.Request.Path.StartsWithSegments("/webui", StringComparison.OrdinalIgnoreCase);
        var metadata = context.GetEndpoint()?.Metadata;
        var isRest = metadata?.GetMetadata<RestEndpoint>() is not null;
        var service = metadata?.GetMetadata<GrpcMethodMetadata>()?.ServiceType;
        if (!isPage && !isRest && service != typeof(MilvusGrpcService) && service != typeof(SubscriptionGrpcService))
        {
            await next(context);
            return;
        }

        try
        {
            var credentials = context.Request.Headers.Authorization.ToString();
            var login = credentials.Length == 0 && isPage // A browser asks once without credentials.
                ? null
                : await access.LogInAsync(
                    credentials, context.Connection.RemoteIpAddress?.ToString() ?? "", context.RequestAborted);
            if (login is not null && (!isPage || access.IsAdministrator(login.User)))
            {
                context.Items[AccessInterceptor.UserKey] = login.User;
                context.Items[UserLogin.Key] = login;
                await (isPage ? ServePageAsync(context, next, login) : next(context));
                return;
            }

            if (login is not null)
            {
                access.Failures?.Denied(login.User, "/webui/");
            }

            await RefuseAsync(context, isPage, isRest, StatusCode.Unauthenticated, StatusCodes.Status401Unauthorized,
                credentials.Length == 0
                    ? "missing authorization in header: expected a user and a password"
                    : "auth check failure, please check username and password are correct");
        }
        catch (MiniMilvusException e) when (e.IsRetriable)
        {
            await RefuseAsync(context, isPage, isRest, StatusCode.Unavailable, StatusCodes.Status503ServiceUnavailable, e.Message);
        }
    }

    /// <summary>A browser answers a Basic challenge with a dialog, and hides the 401 from the script that has sent the request.</summary>
    public static string ChallengeFor(HttpRequest request) =>
        request.Headers.XRequestedWith.Count > 0 ? "Bearer" : "Basic realm=\"MiniMilvus\", charset=\"UTF-8\"";

    /// <summary>The event stream of the page stays open, so it is aborted as soon as a new request would be rejected.</summary>
    private async Task ServePageAsync(HttpContext context, RequestDelegate next, UserLogin login)
    {
        using var served = new CancellationTokenSource();
        var serving = next(context);
        if (await Task.WhenAny(serving, access.WaitUntilNotAdministratorAsync(login, served.Token)) != serving)
        {
            context.Abort();
        }

        served.Cancel();
        await serving;
    }

    private static Task RefuseAsync(HttpContext context, bool isPage, bool isRest, StatusCode status, int httpStatus, string reason)
    {
        if (isRest)
        {
            return RestApi.RefuseAsync(context, httpStatus, reason);
        }

        if (!isPage)
        {
            GrpcRefusal.Write(context.Response, status, reason);
            return Task.CompletedTask;
        }

        context.Response.StatusCode = httpStatus;
        context.Response.ContentType = "text/plain; charset=utf-8";
        context.Response.Headers.WWWAuthenticate = ChallengeFor(context.Request);
        return context.Response.WriteAsync(reason + "\n", context.RequestAborted);
    }
}
