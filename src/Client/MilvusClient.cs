using System.Globalization;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Text;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Grpc.Net.Client;
using MiniMilvus.Contracts;
using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Contracts.Wire.Milvus;

namespace MiniMilvus.Client;

/// <summary>
/// A connection to a MiniMilvus or Milvus server. It is thread-safe: create one and share it. It remembers the timestamp of its last write,
/// so that Session reads see that write. An error status from the server becomes a <see cref="MilvusException"/>. Connection failures,
/// timeouts, cancellations, rejected logins, missing privileges and oversized requests are reported as <see cref="RpcException"/>.
/// </summary>
public sealed partial class MilvusClient : IDisposable
{
    /// <summary>The port that Milvus listens on.</summary>
    public const int DefaultPort = 19530;

    /// <summary>The name to pass to OpenTelemetry's <c>AddSource</c> to collect the client's spans.</summary>
    public const string ActivitySourceName = "MiniMilvus.Client";

    private static readonly TimeSpan DefaultPollInterval = TimeSpan.FromMilliseconds(50);

    private readonly GrpcChannel? _ownedChannel;
    private readonly Metadata? _headers;
    private ulong _lastWrite;

    /// <summary>Connects lazily, on the first call.</summary>
    /// <param name="host">A host name or address.</param>
    /// <param name="port">The gRPC port.</param>
    /// <param name="username">The user name, if the server requires a login.</param>
    /// <param name="password">The user's password.</param>
    /// <param name="database">The database, or null for "default".</param>
    public MilvusClient(string host, int port = DefaultPort, string? username = null, string? password = null, string? database = null)
        : this(new Uri(string.Create(CultureInfo.InvariantCulture, $"http://{host}:{port}")), username, password, database)
    {
    }

    /// <summary>Connects lazily to an http or https address.</summary>
    public MilvusClient(Uri endpoint, string? username = null, string? password = null, string? database = null)
        : this(endpoint, new MilvusClientOptions { Username = username, Password = password, Database = database })
    {
    }

    /// <summary>Connects lazily to an http or https address.</summary>
    [OverloadResolutionPriority(-1)] // A second argument of null is a user name.
    public MilvusClient(Uri endpoint, MilvusClientOptions options)
        : this(Validated(options), OpenChannel(endpoint), endpoint)
    {
    }

    /// <summary>Uses an existing channel, which the caller must dispose.</summary>
    public MilvusClient(GrpcChannel channel, string? username = null, string? password = null, string? database = null)
        : this(channel, new MilvusClientOptions { Username = username, Password = password, Database = database })
    {
    }

    /// <summary>Uses an existing channel, which the caller must dispose.</summary>
    [OverloadResolutionPriority(-1)] // A second argument of null is a user name.
    public MilvusClient(GrpcChannel channel, MilvusClientOptions options)
        : this(Validated(options), (channel ?? throw new ArgumentNullException(nameof(channel))).CreateCallInvoker(), EndpointOf(channel))
    {
    }

    internal MilvusClient(MilvusClientOptions options, CallInvoker invoker, Uri? endpoint = null)
    {
        var limits = new RetryLimits(options);
        invoker = invoker.Intercept(new CallInterceptor(options, limits, invoker, endpoint));
        Service = new MilvusService.MilvusServiceClient(invoker);
        Subscriptions = new SubscriptionService.SubscriptionServiceClient(invoker);
        SubscriptionReader = new SubscriptionReader(Subscriptions, options, limits);
        Time = options.TimeProvider;
        var headers = new Metadata();
        if (options.Username is not null)
        {
            headers.Add("authorization", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{options.Username}:{options.Password}")));
        }
        if (options.Database is not null)
        {
            headers.Add("dbname", options.Database);
        }
        _headers = headers.Count > 0 ? headers : null;
    }

    private MilvusClient(MilvusClientOptions options, GrpcChannel ownedChannel, Uri endpoint)
        : this(options, ownedChannel.CreateCallInvoker(), endpoint) => _ownedChannel = ownedChannel;

    internal MilvusService.MilvusServiceClient Service { get; }

    internal SubscriptionService.SubscriptionServiceClient Subscriptions { get; }

    internal SubscriptionReader SubscriptionReader { get; }

    internal TimeProvider Time { get; }

    /// <summary>
    /// Connects lazily. Logs in with the <c>user:password</c> in MILVUS_TOKEN, or in the file named by MILVUS_TOKEN_FILE, if either is set.
    /// </summary>
    /// <param name="address">HOST:PORT, optionally preceded by http:// or https://.</param>
    public static MilvusClient FromEnvironment(string address) => FromEnvironment(address, new MilvusClientOptions());

    /// <summary>Like <see cref="FromEnvironment(string)"/>. A login in the options takes precedence over the environment.</summary>
    public static MilvusClient FromEnvironment(string address, MilvusClientOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        var endpoint = new Uri(address.Contains("://", StringComparison.Ordinal) ? address : $"http://{address}");
        if (options.Username is null && ClientToken.FromEnvironment()?.Split(':', 2) is { } login)
        {
            options = options with { Username = login[0], Password = login.Length > 1 ? login[1] : "" };
        }
        return new MilvusClient(endpoint, options);
    }

    /// <summary>The version that the server reports.</summary>
    public async Task<string> GetVersionAsync(CancellationToken cancellationToken = default)
    {
        var response = await Service.GetVersionAsync(new GetVersionRequest(), Options(cancellationToken)).ConfigureAwait(false);
        return response.Version;
    }

    /// <summary>Whether the server is ready to serve.</summary>
    public async Task<MilvusHealthState> HealthAsync(CancellationToken cancellationToken = default)
    {
        var response = await Service.CheckHealthAsync(new CheckHealthRequest(), Options(cancellationToken)).ConfigureAwait(false);
        return new MilvusHealthState(response.IsHealthy, response.Reasons);
    }

    /// <summary>Closes the connection, unless the channel was passed in.</summary>
    public void Dispose() => _ownedChannel?.Dispose();

    internal CallOptions Options(CancellationToken ct) => new(_headers, cancellationToken: ct);

    /// <summary>Shared by all collections, because a collection may have several names and timestamps come from one clock.</summary>
    internal ulong LastWrite => Volatile.Read(ref _lastWrite);

    /// <summary>Whether the server has been found to apply <see cref="QueryParameters.OrderByFields"/>.</summary>
    internal bool IsKnownToSort { get; set; }

    internal void WroteAt(ulong timestamp)
    {
        for (var known = LastWrite; known < timestamp;)
        {
            var found = Interlocked.CompareExchange(ref _lastWrite, timestamp, known);
            known = found == known ? timestamp : found;
        }
    }

    /// <summary>Polls until the probe returns true, the timeout expires (TimeoutException) or the token is cancelled.</summary>
    internal async Task PollAsync(
        Func<CancellationToken, Task<bool>> probe, TimeSpan? interval, TimeSpan? timeout, string awaited, CancellationToken ct)
    {
        var start = Time.GetTimestamp();
        using var late = timeout > TimeSpan.Zero && timeout < MilvusClientOptions.TimerMax
            ? new CancellationTokenSource(timeout.Value, Time)
            : new();
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, late.Token);
        try
        {
            while (!await probe(either.Token).ConfigureAwait(false))
            {
                if (timeout is { } limit && limit >= TimeSpan.Zero && Time.GetElapsedTime(start) >= limit)
                {
                    throw TooLate();
                }
                await Task.Delay(interval ?? DefaultPollInterval, Time, either.Token).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is OperationCanceledException or RpcException
            && late.IsCancellationRequested && !ct.IsCancellationRequested)
        {
            throw TooLate(); // The timeout also applies to a probe that gets no reply.
        }

        TimeoutException TooLate() => new($"{awaited} did not complete within {timeout}.");
    }

    private static MilvusClientOptions Validated(MilvusClientOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        return options;
    }

    private static GrpcChannel OpenChannel(Uri endpoint)
    {
        // Without a callback, gRPC manages the connection and fails all calls during its own reconnect backoff. With one, each attempt
        // connects, so only the retry policy decides how soon a restarted server is found.
        var handler = Http2Handler.Create();
        handler.ConnectCallback = ConnectAsync;
        return GrpcChannel.ForAddress(endpoint, new GrpcChannelOptions
        {
            HttpHandler = handler, DisposeHttpClient = true, MaxReceiveMessageSize = null, MaxSendMessageSize = null,
        });
    }

    private static async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken ct)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(context.DnsEndPoint, ct).ConfigureAwait(false);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Used only for the attributes of spans. Null if the channel's target is not HOST:PORT.</summary>
    private static Uri? EndpointOf(GrpcChannel channel) =>
        Uri.TryCreate($"tcp://{channel.Target}", UriKind.Absolute, out var endpoint) && endpoint.Port > 0 ? endpoint : null;
}
