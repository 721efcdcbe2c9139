using System.Globalization;
using Grpc.Core;
using MiniMilvus.Client;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Rag.Server;

/// <summary>
/// The connection to the server named by --address, or else to the data folder's server. That is a child process of this or another
/// process with the same folder, or a standalone server on the store's port that already holds it (<see cref="ServerClaim"/>).
/// </summary>
internal sealed class ServerConnection : IDatabaseServer, IAsyncDisposable
{
    private const string DefaultHost = "127.0.0.1";
    private const string Plain = "http://";
    private const string Tls = "https://";
    private static readonly TimeSpan HandoverTime = TimeSpan.FromSeconds(30);

    private readonly IDatabaseServer _server;
    private readonly IAsyncDisposable _owned;
    private IDisposable?[] _held = [];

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

    public static string LockFolderOf(string dataFolder) => Path.Combine(dataFolder, "locks", "server");

    public static async Task<ServerConnection> OpenAsync(
        string? address, string dataFolder, ServerPorts ports, CancellationToken ct, string collection = RagOptions.DefaultCollection)
    {
        if (address is not null)
        {
            return Found(address, ports, "was specified with --address");
        }
        var claim = new ServerClaim(dataFolder, collection); // Before the lock makes a new store look used.
        var locks = LockFolderOf(dataFolder);
        FolderLock? parentLock;
        for (var waited = TimeSpan.Zero; (parentLock = SharedStore.TryLock(locks)) is null; waited += SharedStore.PollInterval)
        {
            if (waited > HandoverTime + ServerProcess.StartTime)
            {
                throw new TimeoutException($"{dataFolder} is in use by {FolderLock.FindOwner(locks)}, whose server cannot be reached.");
            }
            if (SharedStore.ReadAddress(locks) is { } sibling && await FoundServer.IsListeningAsync(DefaultHost, Parse(sibling).Port, ct))
            {
                return Found(sibling, ports, "was already running", isBorrowed: true);
            }
            await Task.Delay(SharedStore.PollInterval, ct);
        }
        IDisposable?[] held = [TryReserve(ports.Grpc), parentLock];
        try
        {
            SharedStore.WriteAddress(locks, "");
            var server = await FindOrStartAsync(Path.Combine(dataFolder, "server"), ports, isReserved: held[0] is not null, claim, ct);
            if (server.State.ProcessId is not null)
            {
                SharedStore.WriteAddress(locks, server.Address);
                (server._held, held) = (held, []);
            }
            return server;
        }
        finally
        {
            Array.ForEach(held, h => h?.Dispose());
        }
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
        Array.ForEach(_held, h => h?.Dispose());
    }

    private static async Task<ServerConnection> FindOrStartAsync(
        string folder, ServerPorts ports, bool isReserved, ServerClaim claim, CancellationToken ct)
    {
        // The server of a killed parent may still be shutting down. One that stays was started on this folder by hand.
        for (var waited = TimeSpan.Zero; waited < HandoverTime && IsInUse(); waited += SharedStore.PollInterval)
        {
            await Task.Delay(SharedStore.PollInterval, ct);
        }
        var port = isReserved ? ports.Grpc : 0;
        if (port != 0 && await FoundServer.IsListeningAsync(DefaultHost, port, ct))
        {
            var address = string.Create(CultureInfo.InvariantCulture, $"{DefaultHost}:{port}");
            if (await claim.IsHeldAsync(address, IsInUse(), ct))
            {
                return Found(address, ports, "was already running");
            }
            port = 0;
        }
        folder = ServerFolder.Open(folder);
        PrivateFolder.TryCreate(folder); // It may have been moved. ProtectStore has already reported a failure.
        var kept = await KeptServer.StartAsync(folder, ports with { Grpc = port }, ct);
        var reason = port == ports.Grpc ? "" : $"because port {ports.Grpc} is in use (--address names a running server), ";
        var server = new ServerConnection(kept, kept, $"{reason}process {kept.State.ProcessId}, data in {folder}");
        await claim.MarkAsync(server.Client, ct);
        return server;

        bool IsInUse() => FolderLock.FindOwner(Path.Combine(folder, "meta")) is not null;
    }

    private static ServerConnection Found(string address, ServerPorts ports, string origin, bool isBorrowed = false)
    {
        var (host, port) = Parse(address);
        var http = string.Create(CultureInfo.InvariantCulture, $"{host}:{ports.FoundHttp}");
        var refusal = $"This server {origin}: only a server that this program started can be killed here.";
        var found = new FoundServer(host, port, new ServerState(address, http, null, IsUp: true, null, refusal));
        return new ServerConnection(found, found, "a running server") { IsBorrowed = isBorrowed };
    }

    /// <summary>
    /// Reserves a port against the account's other stores, even while the server starts or restarts. Stores have no folder in common, so
    /// the lock is the existence of a named mutex. Returns null if the port cannot be reserved.
    /// </summary>
    private static Mutex? TryReserve(int port)
    {
        try
        {
            var visibility = new NamedWaitHandleOptions { CurrentUserOnly = true, CurrentSessionOnly = false };
            var mutex = new Mutex(initiallyOwned: false, $"minimilvus-rag-port-{port}", visibility, out var isNew);
            if (isNew)
            {
                return mutex;
            }
            mutex.Dispose();
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or WaitHandleCannotBeOpenedException)
        {
            return null;
        }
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
internal sealed record ServerPorts(int Grpc = MilvusClient.DefaultPort, int FoundHttp = 9091, int Http = 0, bool IsOwnerOnly = true);
