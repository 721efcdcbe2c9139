using System.Net;
using System.Net.Sockets;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using MiniMilvus.Contracts;
using MiniMilvus.Proxy.Access;
using MiniMilvus.Proxy.Writes;

namespace MiniMilvus.Proxy.Rest;

/// <summary>What the handlers of gRPC calls know of a call, here of one that came as JSON.</summary>
internal sealed class RpcContext : ServerCallContext
{
    private readonly string _rpc;
    private readonly string _peer;

    /// <param name="rpc">The method's name.</param>
    /// <param name="http">The request that it serves.</param>
    public RpcContext(string rpc, HttpContext http, CancellationToken ct)
    {
        (_rpc, CancellationTokenCore, HostCore) = (rpc, ct, http.Request.Host.Value ?? "");
        _peer = PeerOf(http.Connection.RemoteIpAddress, http.Connection.RemotePort);
        RequestHeadersCore = new Metadata { { "user-agent", http.Request.Headers.UserAgent.ToString() } };
        foreach (var key in http.Request.Headers[IdempotencyHeaders.Key])
        {
            RequestHeadersCore.Add(IdempotencyHeaders.Key, key ?? "");
        }

        if (http.Items.TryGetValue(AccessInterceptor.UserKey, out var user))
        {
            UserState[AccessInterceptor.UserKey] = user!;
        }

        if (http.Items.TryGetValue(UserLogin.Key, out var login))
        {
            UserState[UserLogin.Key] = login!;
        }
    }

    /// <summary>Set for a write whose message depends on the schema.</summary>
    public RequestConverter? Converter { get; init; }

    protected override string MethodCore => $"/milvus.proto.milvus.MilvusService/{_rpc}";
    protected override string HostCore { get; }
    protected override string PeerCore => _peer;
    protected override DateTime DeadlineCore => DateTime.MaxValue;
    protected override Metadata RequestHeadersCore { get; }
    protected override CancellationToken CancellationTokenCore { get; }
    protected override Metadata ResponseTrailersCore { get; } = [];
    protected override Status StatusCore { get; set; }
    protected override WriteOptions? WriteOptionsCore { get; set; }
    protected override AuthContext AuthContextCore { get; } = new(null, []);

    protected override Task WriteResponseHeadersAsyncCore(Metadata responseHeaders) => Task.CompletedTask;

    protected override ContextPropagationToken CreatePropagationTokenCore(ContextPropagationOptions? options) =>
        throw new NotSupportedException("a REST call cannot be propagated");

    /// <summary>As gRPC writes it: whoever counts wrong passwords compares the address.</summary>
    private static string PeerOf(IPAddress? address, int port) => address?.AddressFamily switch
    {
        AddressFamily.InterNetwork => $"ipv4:{address}:{port}",
        AddressFamily.InterNetworkV6 => $"ipv6:[{address}]:{port}",
        _ => $"unknown:{port}",
    };
}
