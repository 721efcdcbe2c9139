using Etcdserverpb;
using Grpc.Core;
using Grpc.Net.Client;

namespace MiniMilvus.Storage.Etcd;

/// <summary>
/// One member of the cluster, through a client of dotnet-etcd that is connected to it alone: so one that never answers, or belongs to
/// another cluster, can be left.
/// </summary>
internal sealed class EtcdEndpoint : IDisposable
{
    private static readonly TimeSpan ReconnectFirst = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan ReconnectMax = TimeSpan.FromSeconds(1);

    private readonly GrpcChannel _channel;
    private readonly dotnet_etcd.EtcdClient _client;
    private int _isMember;

    public EtcdEndpoint(Uri address, EtcdOptions options)
    {
        Name = $"{address.Scheme}://{address.Authority}";
        // The client's own channel rejects a ConnectCallback, and retries transactions: after a lost reply, one would find its own write.
        _channel = GrpcChannel.ForAddress(Name, new GrpcChannelOptions
        {
            HttpHandler = EtcdTls.CreateHandler(options),
            DisposeHttpClient = true,
            MaxReceiveMessageSize = options.MessageBytesMax,
            InitialReconnectBackoff = ReconnectFirst,
            MaxReconnectBackoff = ReconnectMax,
        });
        _client = new dotnet_etcd.EtcdClient(_channel.CreateCallInvoker());
    }

    /// <summary>For messages.</summary>
    public string Name { get; }

    /// <summary>It has answered as a member of the cluster that all endpoints must belong to.</summary>
    public bool IsMember
    {
        get => Volatile.Read(ref _isMember) != 0;
        set => Volatile.Write(ref _isMember, value ? 1 : 0);
    }

    public Task<RangeResponse> RangeAsync(RangeRequest request, CallOptions call) =>
        _client.GetAsync(request, call.Headers, cancellationToken: call.CancellationToken);

    public Task<TxnResponse> TransactAsync(TxnRequest request, CallOptions call) =>
        _client.TransactionAsync(request, call.Headers, cancellationToken: call.CancellationToken);

    public Task<LeaseGrantResponse> GrantLeaseAsync(LeaseGrantRequest request, CallOptions call) =>
        _client.LeaseGrantAsync(request, call.Headers, cancellationToken: call.CancellationToken);

    public Task<LeaseRevokeResponse> RevokeLeaseAsync(LeaseRevokeRequest request, CallOptions call) =>
        _client.LeaseRevokeAsync(request, call.Headers, cancellationToken: call.CancellationToken);

    /// <summary>Once: the client's own loop keeps quiet about a lease that has run out.</summary>
    public async Task<LeaseKeepAliveResponse> KeepAliveAsync(LeaseKeepAliveRequest request, CallOptions call)
    {
        var reply = (LeaseKeepAliveResponse?)null;
        try
        {
            await _client.LeaseKeepAlive(request, answer => reply = answer, call.CancellationToken, call.Headers);
        }
        catch (Exception e) when (e is IOException or HttpRequestException)
        {
            throw EtcdStreams.Broken(e);
        }

        return reply ?? throw EtcdStreams.Ended();
    }

    public Task<AuthenticateResponse> AuthenticateAsync(AuthenticateRequest request, CancellationToken ct) =>
        _client.AuthenticateAsync(request, cancellationToken: ct);

    public Task<StatusResponse> StatusAsync(CallOptions call) =>
        _client.StatusAsync(new StatusRequest(), call.Headers, cancellationToken: call.CancellationToken);

    /// <summary>The bare stream: the client's own watches keep in memory all that comes while their reader is busy.</summary>
    public AsyncDuplexStreamingCall<WatchRequest, WatchResponse> Watch(CallOptions call) => _client.GetConnection().WatchClient.Watch(call);

    public void Dispose()
    {
        _client.Dispose();
        _channel.Dispose();
    }
}
