using System.Net.Security;
using System.Net.Sockets;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Grpc.Net.Client;
using MiniMilvus.Contracts;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage;

namespace MiniMilvus.Transport;

/// <summary>Connections to other processes, closed together.</summary>
/// <param name="shown">What each call shows of who makes it.</param>
/// <param name="certificate">What a connection with TLS shows when it is asked.</param>
internal sealed class Connections(Metadata.Entry? shown, SslStreamCertificateContext? certificate = null) : IDisposable
{
    /// <summary>Carries the secret that the roles of a cluster share.</summary>
    public const string SecretHeader = "minimilvus-role-secret";

    private readonly Dictionary<CallInvoker, IDisposable> _channels = [];

    /// <param name="secret">Empty if the cluster has none.</param>
    /// <param name="tls">Null if the cluster uses plaintext.</param>
    /// <param name="openChannel">Replaces gRPC's channels with other disposable ones.</param>
    public static Connections ToRoles(
        string secret, IRoleTls? tls = null, TimeProvider? time = null, Func<Uri, SocketsHttpHandler, ChannelBase>? openChannel = null) =>
        new(secret.Length == 0 ? null : new Metadata.Entry(SecretHeader, secret))
        {
            Tls = tls, Time = time ?? TimeProvider.System, OpenChannel = openChannel,
        };

    private TimeProvider Time { get; init; } = TimeProvider.System;

    private Func<Uri, SocketsHttpHandler, ChannelBase>? OpenChannel { get; init; }

    public IRoleTls? Tls { get; private init; }

    /// <summary>The deployment id. Once it is set, the coordinator of any other cluster rejects the calls.</summary>
    public string? Cluster { get; set; }

    /// <param name="address">HOST:PORT, or that with a scheme; Invalid when it is neither. Several, with commas between them, where the
    /// service runs at one of them.</param>
    public CallInvoker Connect(string address) =>
        Connect(address, static handler => handler.KeepAlivePingDelay = TransportLimits.PingDelay);

    /// <summary>The same, and notices within seconds that the machine at the other end is cut off.</summary>
    public CallInvoker ConnectToCoordinator(string address) => Connect(address, handler =>
    {
        handler.KeepAlivePingDelay = TransportLimits.CoordinatorPingDelay;
        handler.KeepAlivePingTimeout = TransportLimits.CoordinatorPingTimeout;
        var dialer = new CoordinatorDialer(address, Time);
        handler.ConnectCallback = (context, ct) => dialer.ConnectAsync(context.DnsEndPoint, ct);
    });

    private CallInvoker Connect(string address, Action<SocketsHttpHandler> configure)
    {
        if (address.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries) is { Length: > 1 } several)
        {
            return new AnyOfInvoker([.. several.Select(a => Connect(a, configure))], c => CoordinatorDialer.IsActiveAsync(c, Time), Time);
        }

        if (!Uri.TryCreate(address.Contains("://", StringComparison.Ordinal) ? address : $"http://{address}", UriKind.Absolute, out var uri)
            || (uri.Scheme != Uri.UriSchemeHttp && uri.Scheme != Uri.UriSchemeHttps))
        {
            throw MiniMilvusException.Invalid($"address of a server: expected HOST:PORT or https://HOST:PORT, found '{address}'");
        }

        var handler = Http2Handler.Create();
        handler.SslOptions.ClientCertificateContext = certificate;
        // SslOptions are fixed once the handler is in use, whereas a filter can present a renewed certificate on each connection.
        handler.PlaintextStreamFilter = Tls is { } tls ? (context, ct) => tls.ConnectAsync(context.PlaintextStream, ct) : null;
        // A callback also turns off gRPC's reconnect backoff, during which calls to a peer that has returned would still fail.
        handler.ConnectCallback = async (context, ct) =>
            new NetworkStream(await PeerDialer.Default.ConnectAsync(context.DnsEndPoint, ct), ownsSocket: true);
        configure(handler);
        var channel = OpenChannel?.Invoke(uri, handler) ?? GrpcChannel.ForAddress(uri, new GrpcChannelOptions
        {
            HttpHandler = handler,
            DisposeHttpClient = true,
            MaxReceiveMessageSize = TransportLimits.ResponseBytesMax,
            MaxSendMessageSize = TransportLimits.RequestBytesMax,
        });
        var invoker = channel.Intercept(new PeerNames(address)).Intercept(Identify);
        lock (_channels)
        {
            _channels[invoker] = (IDisposable)channel;
        }

        return invoker;
    }

    private Metadata Identify(Metadata headers)
    {
        headers.Add(CallerHeaders.OwnVersion);
        if (Cluster is { } cluster)
        {
            headers.Add(CallerHeaders.Cluster, cluster);
        }

        if (shown is not null)
        {
            headers.Add(shown);
        }

        return headers;
    }

    /// <summary>Ends a connection, to one address or several, and the calls that run on it.</summary>
    public void Close(CallInvoker connection)
    {
        foreach (var one in (connection as AnyOfInvoker)?.All ?? [])
        {
            Close(one);
        }

        IDisposable? channel;
        lock (_channels)
        {
            _channels.Remove(connection, out channel);
        }

        channel?.Dispose();
    }

    public void Dispose()
    {
        lock (_channels)
        {
            foreach (var channel in _channels.Values)
            {
                channel.Dispose();
            }
        }
    }
}
