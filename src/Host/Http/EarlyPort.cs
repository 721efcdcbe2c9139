using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;

namespace MiniMilvus.Host.Http;

/// <summary>
/// Listens on the API port from the beginning of a start, and later passes the socket to the web server. Meanwhile, connections wait in the
/// operating system's queue. A refused client would instead sleep for its reconnect backoff, which starts at a second in most gRPC SDKs.
/// </summary>
internal sealed class EarlyPort : IDisposable
{
    private Socket? _socket;

    /// <summary>Only a standalone server listens early. Other processes may wait forever, and a standby's port must be closed.</summary>
    public EarlyPort(HostOptions options)
    {
        if (!options.IsStandalone || options.Coordinator.EnableActiveStandby || options.GrpcPort == 0)
        {
            return;
        }

        try
        {
            var endpoint = new IPEndPoint(ListenAddress.Of(options), options.GrpcPort);
            _socket = SocketTransportOptions.CreateDefaultBoundListenSocket(endpoint);
            _socket.Listen();
        }
        catch (SocketException)
        {
            Dispose(); // A predecessor may still have the port. The web server reports the conflict if it persists.
        }
    }

    public void AddServices(IServiceCollection services) => services.Configure<SocketTransportOptions>(transport =>
        transport.CreateBoundListenSocket = endpoint =>
            (endpoint.Equals(_socket?.LocalEndPoint) ? Interlocked.Exchange(ref _socket, null) : null)
            ?? SocketTransportOptions.CreateDefaultBoundListenSocket(endpoint));

    /// <summary>Resets the waiting connections, unless the web server has taken the socket.</summary>
    public void Dispose() => Interlocked.Exchange(ref _socket, null)?.Dispose();
}
