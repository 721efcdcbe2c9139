using Microsoft.Extensions.Logging;
using MiniMilvus.Core.Memory;
using MiniMilvus.Engine.Configuration;
using MiniMilvus.Engine.Wiring;
using MiniMilvus.Host;
using MiniMilvus.Index.Quantized.Kernels;
using MiniMilvus.Proxy.Grpc;

namespace MiniMilvus.Embedded;

/// <summary>All roles of a standalone server, wired as <c>minimilvus run</c> wires them, but without the web server.</summary>
internal sealed class Engine(RoleHost roles) : IAsyncDisposable
{
    public MilvusGrpcService Service => roles.Service;

    /// <summary>Completes with the first failure of a role, after which the engine must not be used.</summary>
    public Task<Exception> Failed => roles.Failed;

    public static async Task<Engine> StartAsync(HostOptions options, ILoggerFactory logs, CancellationToken ct)
    {
        InstructionSets.Choose(options.SimdType);
        var memoryBytes = MemoryShares.BytesMax(options, ProcessMemory.AvailableBytes);
        var roles = new RoleHost(
            MemoryShares.Fit(options, memoryBytes), Platform.Real, showsNames: true, new MemoryBudget(memoryBytes), traces: null);
        var engine = new Engine(roles);
        try
        {
            RequiredPackages.Check(options);
            await roles.OpenAsync(logs, ct).ConfigureAwait(false);
            await RequiredPackages.CheckAsync(roles.Meta, ct).ConfigureAwait(false);
            await roles.StartAsync("embedded", ct).ConfigureAwait(false);
            return engine;
        }
        catch
        {
            await engine.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await roles.StopServingAsync().ConfigureAwait(false);
        await roles.DisposeAsync().ConfigureAwait(false);
    }
}
