using System.Net;
using System.Runtime.CompilerServices;
using Grpc.Core;
using Microsoft.AspNetCore.Connections.Features;
using MiniMilvus.Engine.Security;
using MiniMilvus.Host.Http;
using MiniMilvus.Proxy.Rest;

namespace MiniMilvus.Host.Security;

/// <summary>Rejects the requests of other accounts and machines, like PostgreSQL's peer authentication.</summary>
/// <param name="remedy">How to let others in.</param>
internal sealed class OwnerCheck(string remedy = OwnerCheck.ServerRemedy)
{
    private const string ServerRemedy = $"To serve others, start it with the variable {LoginChoice.Variable} set to true, "
        + "or to false to let everybody who can connect read, change and delete all data.";

    /// <summary>The answer for each open connection, because a lookup reads the system's whole table of sockets.</summary>
    private readonly ConditionalWeakTable<object, Lazy<Task<bool>>> _isOwner = [];

    /// <summary>Selects the requests that need no check.</summary>
    public Func<HttpContext, bool> IsOpen { get; init; } = _ => false;

    public async Task InvokeAsync(HttpContext context, RequestDelegate next)
    {
        await (IsOpen(context) || await IsOwnerAsync(context) ? next(context) : RejectAsync(context));
    }

    private Task<bool> IsOwnerAsync(HttpContext context)
    {
        var connection = context.Features.Get<IConnectionItemsFeature>()!.Items;
        return _isOwner.GetOrAdd(connection, static (_, ends) => new(() => LookUpAsync(ends)), context.Connection).Value;

        static Task<bool> LookUpAsync(ConnectionInfo ends) => PeerAccount.IsOwnerAsync(
            new IPEndPoint(ends.RemoteIpAddress!, ends.RemotePort), new IPEndPoint(ends.LocalIpAddress!, ends.LocalPort));
    }

    private Task RejectAsync(HttpContext context)
    {
        var reason = $"This program serves only the account that runs it, and this connection is not known to be from that. {remedy}";
        if (context.Request.ContentType?.StartsWith("application/grpc", StringComparison.OrdinalIgnoreCase) == true)
        {
            GrpcRefusal.Write(context.Response, StatusCode.PermissionDenied, reason);
            return Task.CompletedTask;
        }

        return RestApi.RefuseAsync(context, StatusCodes.Status403Forbidden, reason);
    }
}
