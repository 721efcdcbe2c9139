using System.ComponentModel;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Host.Security;

/// <summary>Closes connections from other accounts and machines before anything is read, like PostgreSQL's peer authentication.</summary>
internal static partial class OwnerOnlyPorts
{
    /// <summary>Applies to the ports that are added afterwards.</summary>
    public static void Use(KestrelServerOptions kestrel) => kestrel.ConfigureEndpointDefaults(listen =>
    {
        if (listen.IPEndPoint is not null) // The other endpoints receive connections that a port has already accepted.
        {
            var logger = kestrel.ApplicationServices.GetRequiredService<ILoggerFactory>().CreateLogger("MiniMilvus.Host");
            var rejected = 0L;
            listen.Use(next => async connection =>
            {
                if (await PeerAccount.IsOwnerAsync((IPEndPoint)connection.RemoteEndPoint!, (IPEndPoint)connection.LocalEndPoint!))
                {
                    await next(connection);
                }
                else if (!connection.ConnectionClosed.IsCancellationRequested // A closed connection no longer has an owner.
                    && Interlocked.Increment(ref rejected) is var count && long.IsPow2(count))
                {
                    LogRejected(logger, connection.RemoteEndPoint, connection.LocalEndPoint, count);
                }
            });
        }
    });

    /// <summary>Throws if this system would reject the owner too.</summary>
    public static async Task RequireSupportAsync(string remedy, CancellationToken ct)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        using var client = new TcpClient(AddressFamily.InterNetwork);
        listener.Start();
        await client.ConnectAsync((IPEndPoint)listener.LocalEndpoint, ct);
        var reason = "the connection is not listed";
        try
        {
            if (await PeerAccount.IsOwnerAsync((IPEndPoint)client.Client.LocalEndPoint!, (IPEndPoint)listener.LocalEndpoint))
            {
                return;
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or Win32Exception)
        {
            reason = e.Message;
        }

        throw MiniMilvusException.Invalid($"This system does not report the account of a local connection ({reason}). {remedy}");
    }

    [LoggerMessage(1072, LogLevel.Warning,
        "closed a connection from {Peer}: {Port} accepts only the account that runs this server ({Count} so far)")]
    private static partial void LogRejected(ILogger logger, EndPoint? peer, EndPoint? port, long count);
}
