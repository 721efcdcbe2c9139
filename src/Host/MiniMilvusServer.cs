using MiniMilvus.Core.Memory;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Host.Http;
using MiniMilvus.Proxy.Grpc;

namespace MiniMilvus.Host;

/// <summary>A running MiniMilvus: some or all roles in this process, on one data folder. Dispose it to stop them in order.</summary>
public sealed class MiniMilvusServer : IAsyncDisposable
{
    private readonly Server _server;
    private readonly KestrelPorts _ports;
    private readonly WebAddresses _addresses;
    private Task? _stopping;

    private MiniMilvusServer(Server server, KestrelPorts ports)
    {
        (_server, _ports) = (server, ports);
        _addresses = ports.Announce();
    }

    /// <summary>HOST:PORT of the Milvus API, for gRPC and for REST.</summary>
    public string GrpcAddress => _addresses.Grpc;

    /// <summary>HOST:PORT at which roles in other processes reach this one.</summary>
    public string RoleAddress => _addresses.Role;

    /// <summary>HOST:PORT of health, metrics and the page at <c>/webui/</c>.</summary>
    public string HttpAddress => _addresses.Http;

    /// <summary>Completes with the first failure of a role; whoever started the server stops it then.</summary>
    public Task<Exception> Failed => _server.Failed;

    internal StageTimes StartTimes => _server.StartTimes;

    internal MemoryBudget Memory => _server.Roles.Process.Memory;

    internal MilvusGrpcService Service => _server.Roles.Service;

    /// <summary>
    /// Starts the roles and returns when they serve. Errors: Conflict when another process owns the data folder or a
    /// port, Invalid for bad settings.
    /// </summary>
    public static Task<MiniMilvusServer> StartAsync(HostOptions options, CancellationToken ct) => StartAsync(options, ServerHooks.None, ct);

    internal static async Task<MiniMilvusServer> StartAsync(HostOptions options, ServerHooks hooks, CancellationToken ct)
    {
        var ports = new KestrelPorts(options);
        try
        {
            return new MiniMilvusServer(await Server.StartAsync(ports.Setup with { Hooks = hooks }, ports, ct), ports);
        }
        catch
        {
            await ports.DisposeAsync();
            throw;
        }
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => new(_stopping ??= StopAsync());

    private async Task StopAsync()
    {
        await using (_ports)
        {
            await _server.DisposeAsync();
        }
    }
}
