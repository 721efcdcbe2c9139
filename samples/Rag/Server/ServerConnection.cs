using System.Globalization;
using Grpc.Core;
using MiniMilvus.Client;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Rag.Server;

/// <summary>
/// The connection to the server named by --address, or else to 127.0.0.1:19530. If nothing listens there, a server is started as a child
/// process, which other Milvus clients can use too.
/// </summary>
internal sealed class ServerConnection : IDatabaseServer, IAsyncDisposable
{
    private const string DefaultHost = "127.0.0.1";
    private const string Plain = "http://";
    private const string Tls = "https://";
    private static readonly TimeSpan HandoverTime = TimeSpan.FromSeconds(30);

    private readonly IDatabaseServer _server;
    private readonly IAsyncDisposable _owned;
    private FolderLock? _parentLock;

    private ServerConnection(IDatabaseServer server, IAsyncDisposable owned, string description)
    {
        (_server, _owned, Description) = (server, owned, description);
        Client = Connect();
    }

    public string Address => State.Address;
    public string Description { get; }
    public MilvusClient Client { get; }
    public ServerState State => _server.State;
    public Task Changed => _server.Changed;

    /// <summary>The server is the child of another process with this data folder, and exits with it.</summary>
    public bool IsBorrowed { get; private init; }

    public static async Task<ServerConnection> OpenAsync(string? address, string dataFolder, ServerPorts ports, CancellationToken ct)
    {
        var known = address ?? string.Create(CultureInfo.InvariantCulture, $"{DefaultHost}:{ports.Grpc}");
        var (host, port) = Parse(known);
        var parentLock = address is null ? await LockAsync(dataFolder, port, ct) : null;
        if (address is not null || (port != 0 && await FoundServer.IsListeningAsync(host, port, ct)))
        {
            var refusal = address is not null
                ? "This server was specified with --address: only a server that this program started can be killed here."
                : "This server was already running: only a server that this program started can be killed here.";
            var http = string.Create(CultureInfo.InvariantCulture, $"{host}:{ports.FoundHttp}");
            var found = new FoundServer(host, port, new ServerState(known, http, null, IsUp: true, null, refusal));
            parentLock?.Dispose();
            return new ServerConnection(found, found, "a running server") { IsBorrowed = address is null && parentLock is null };
        }
        var folder = ServerFolder.Open(Path.Combine(dataFolder, "server"));
        var kept = await KeptServer.StartAsync(folder, port, ports.Http, ct);
        var place = string.Create(CultureInfo.InvariantCulture, $"process {kept.State.ProcessId}, data in {folder}");
        return new ServerConnection(kept, kept, place) { _parentLock = parentLock };
    }

    /// <summary>Opens another connection to the same server, with credentials from the environment.</summary>
    public MilvusClient Connect()
    {
        var (host, port) = Parse(Address);
        var scheme = Address.StartsWith(Tls, StringComparison.OrdinalIgnoreCase) ? Tls : Plain;
        // RestartRetry repeats work as soon as the server is back. The client's backoff would only lengthen the measured outage.
        var options = new MilvusClientOptions { Retry = MilvusRetryPolicy.None };
        return MilvusClient.FromEnvironment(string.Create(CultureInfo.InvariantCulture, $"{scheme}{host}:{port}"), options);
    }

    public bool IsLost(Exception e) =>
        IsBorrowed && e is RpcException { StatusCode: StatusCode.Unavailable } or MilvusException { IsRetriable: true };

    public Task KillAsync(CancellationToken ct) => _server.KillAsync(ct);

    public async ValueTask DisposeAsync()
    {
        Client.Dispose();
        await _owned.DisposeAsync();
        _parentLock?.Dispose();
    }

    /// <summary>Takes the right to start the data folder's server. Returns null if another process has started it.</summary>
    private static async Task<FolderLock?> LockAsync(string dataFolder, int port, CancellationToken ct)
    {
        var metadata = Path.Combine(dataFolder, "server", "meta");
        var held = SharedStore.TryLock(Path.Combine(dataFolder, "locks", "server"));
        // The server of a killed parent may still be shutting down, and that of a live one may still be starting.
        for (var waited = TimeSpan.Zero; waited < HandoverTime && await IsInTransitionAsync(); waited += SharedStore.PollInterval)
        {
            await Task.Delay(SharedStore.PollInterval, ct);
        }
        return held;

        async Task<bool> IsInTransitionAsync() => held is null
            ? port != 0 && !await FoundServer.IsListeningAsync(DefaultHost, port, ct)
            : FolderLock.FindOwner(metadata) is not null;
    }

    private static (string Host, int Port) Parse(string address)
    {
        address = address[(address.IndexOf("://", StringComparison.Ordinal) is >= 0 and var scheme ? scheme + 3 : 0)..].TrimEnd('/');
        var colon = address.LastIndexOf(':');
        return colon > 0 && int.TryParse(address.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var port)
            ? (address[..colon], port)
            : (address, MilvusClient.DefaultPort);
    }
}

/// <param name="Grpc">The port of a running server, or of the one to start; 0 starts one on any free port.</param>
/// <param name="FoundHttp">The port of the live log of a server that was already running.</param>
/// <param name="Http">The HTTP port of a server that is started; 0 is any free port.</param>
internal sealed record ServerPorts(int Grpc = MilvusClient.DefaultPort, int FoundHttp = 9091, int Http = 0);
