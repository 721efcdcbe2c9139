using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Composition;

namespace MiniMilvus.Engine.Lifecycle;

// A start has five stages, and a stop undoes them from the last to the first:
//
//   stage    what it does                                                          undone by
//   resolve  checks the settings, and decides what the deployment is               release: the ports free what they prepared
//   open     becomes the owner of the metadata or joins it, and opens the stores   close: the roles stop, then the stores close
//   listen   opens the ports; calls of clients wait                                drain: the ports close, running calls finish
//   start    starts the roles, which accept calls at once
//   recover  waits until the logs are taken over and the collections are loaded    handover: other nodes take this one's work
//
// There is no separate path for a crash. Every start fences the previous writer of each log and replays the log from the last checkpoint.
// The roles do this in the background from the moment they start, so a call waits only for the channel or shard that it needs.
//
// Invariants:
//   - Each stage returns the state that the next one requires: ProcessContext, OpenProcess, an address, RoleHost.
//   - No port serves before the stores are open, so other processes recognize a standby by its closed port.
//   - A start that fails stops in the same way, beginning with the stage that failed. It hands nothing over.
//   - The executable, the embedded database and the simulation all run this class, each with its own IPorts.
//
// Left out: waiting for an unreachable store, and starting again afterwards (OutageLoop).

/// <summary>One run of the roles of a process, from its start to its stop. Dispose it to stop it.</summary>
internal sealed class Server : IAsyncDisposable
{
    private readonly Stages _stages;
    private Task? _stopping;

    private Server(Stages stages, RoleHost roles, StageTimes startTimes)
    {
        _stages = stages;
        Roles = roles;
        StartTimes = startTimes;
    }

    public RoleHost Roles { get; }

    /// <summary>The five stages, preceded by <c>launch</c>: the time from the start of the process to the first stage.</summary>
    public StageTimes StartTimes { get; }

    /// <summary>Completes with the first failure of a role. The caller must then stop the server.</summary>
    public Task<Exception> Failed => Roles.Failed;

    /// <summary>Returns when the server is ready. A standby coordinator waits in the stage "open" until it owns the metadata.</summary>
    public static async Task<Server> StartAsync(ServerSetup setup, IPorts ports, CancellationToken ct)
    {
        var stages = new Stages(setup.Platform.Time);
        try
        {
            stages.OnStop("release", ports.ReleaseAsync);
            var process = await ResolveAsync(setup, ports, ct);
            stages.Finish("resolve");

            stages.OnStop("close", process.CloseAsync);
            var open = await OpenAsync(process, ports, ct);
            stages.Finish("open");

            stages.OnStop("drain", () => DrainAsync(process, ports));
            var address = await ports.ListenAsync(open, ct);
            stages.Finish("listen");

            var roles = await RoleHost.StartAsync(open, address, ct);
            ports.Serve(roles);
            stages.Finish("start");

            await roles.WaitForRecoveryAsync(ct);
            ports.ReportReadiness();
            stages.Finish("recover");
            stages.OnStop("handover", roles.HandOverAsync);

            var times = stages.Started.AfterLaunch(setup.ProcessAge());
            Log.Started(process.Logger, times);
            return new Server(stages, roles, times);
        }
        catch
        {
            await stages.StopAsync();
            throw;
        }
    }

    public ValueTask DisposeAsync() => new(_stopping ??= StopAsync());

    /// <summary>Invalid settings are rejected here, before any store is changed.</summary>
    private static async Task<ProcessContext> ResolveAsync(ServerSetup setup, IPorts ports, CancellationToken ct)
    {
        var options = setup.Options;
        var prepared = await ports.PrepareAsync(setup, ct);
        if (!options.Has(Host.Roles.Coordinator) && options.CoordinatorAddress.Length == 0)
        {
            throw MiniMilvusException.Invalid(
                $"roles {options.Roles}: expected --coordinator HOST:PORT, because no coordinator runs in this process");
        }

        return await ProcessContext.ResolveAsync(setup, ports, prepared, ct);
    }

    /// <summary>The ports are built meanwhile, because that takes about as long and needs no store.</summary>
    private static async Task<OpenProcess> OpenAsync(ProcessContext process, IPorts ports, CancellationToken ct)
    {
        using var abandon = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var building = ports.BuildAsync(process);
        var opening = OpenProcess.OpenAsync(process, abandon.Token);
        if (await Task.WhenAny(building, opening) == building && building.IsFaulted)
        {
            abandon.Cancel(); // Otherwise a standby would report the error only when it is needed.
        }

        await Task.WhenAll(building, opening);
        return await opening;
    }

    private static async Task DrainAsync(ProcessContext process, IPorts ports)
    {
        await process.StopServingAsync();
        await ports.DrainAsync(process.Options.Roles == Host.Roles.Proxy ? HostLimits.ProxyDrainTime : HostLimits.DrainTime);
    }

    private async Task StopAsync()
    {
        await _stages.StopAsync();
        Log.Stopped(Roles.Process.Logger, _stages.Stopped);
    }
}
