using Grpc.Core;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Time;
using MiniMilvus.Engine.ClusterView;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Engine.Links;
using MiniMilvus.Engine.Machine;
using MiniMilvus.Engine.Telemetry;
using MiniMilvus.Host;
using MiniMilvus.LiveView.Events;
using MiniMilvus.Transport;

namespace MiniMilvus.Engine.Lifecycle;

/// <summary>What the stores and roles of one process share. Each start creates a new one, and <see cref="CloseAsync"/> ends it.</summary>
internal sealed class ProcessContext
{
    private readonly ServerSetup _setup;
    private readonly PreparedPorts _prepared;

    private ProcessContext(ServerSetup setup, IPorts ports, PreparedPorts prepared, DeploymentPlan plan, StoreClients clients)
    {
        (Plan, Clients) = (plan, Owned.Add(clients));
        (_setup, Ports, _prepared) = (setup, ports, prepared);
        (Options, Memory) = setup.PlanMemory(setup.Options);
        var (platform, time) = (setup.Platform, setup.Platform.Time);
        Logger = Logs.CreateLogger("MiniMilvus.Host");
        Runner = new(Logger);
        Services = new(Options.Roles);
        Events = new(time, prepared.ShowsNames);
        var slowReads = new SlowReadLog(Options.Proxy.SlowReadTime, Logs.CreateLogger("MiniMilvus.SlowReads"), time);
        Stations = new[] { Events, prepared.Traces, slowReads, Hooks.Stations }.OfType<IStationSink>()
            .Aggregate((all, one) => new BothSinks(all, one));
        Connections = Owned.Add(Connections.ToRoles(Options.RoleSecret, Tls, time, platform.OpenChannel));
        Peers = new(Connections, time);
        View = new(Options, Peers, time);
        Platform = platform with { Processes = platform.Processes.WithExitsIn(platform.Folders, Options, plan, Owned) };
    }

    /// <summary>Raised before the ports close.</summary>
    public event Action? StopsServing;

    public HostOptions Options { get; }

    public DeploymentPlan Plan { get; }

    public StoreClients Clients { get; }

    public Platform Platform { get; }

    public IPorts Ports { get; }

    public MemoryBudget Memory { get; }

    /// <summary>The events of this process's stations, for the live view.</summary>
    public EventHub Events { get; }

    public IStationSink Stations { get; }

    public Connections Connections { get; }

    public ClusterClient Peers { get; }

    public ProcessView View { get; }

    public RoleServices Services { get; }

    public RoleRunner Runner { get; }

    public OwnedResources Owned { get; } = new();

    public ILogger Logger { get; }

    /// <summary>True from the end of the recovery until the process stops serving.</summary>
    public bool HasRecovered { get; set; }

    public bool Restarts => _setup.Restarts;

    public ServerHooks Hooks => _setup.Hooks;

    public ILoggerFactory Logs => _setup.Logs;

    public IRoleTls? Tls => _prepared.Tls;

    public Standby Standby => new(_setup.Candidate, Ports.StandBy, Hooks.WarmUpStandby ?? _prepared.WarmUpStandby);

    public TimeProvider Time => Platform.Time;

    /// <summary>Shared by all calls, so that they all learn which coordinator is the leader.</summary>
    public CallInvoker ToCoordinator => field ??= Connections.ConnectToCoordinator(Options.CoordinatorAddress);

    /// <summary>Has its own connections, because the cluster view closes one after a much shorter timeout.</summary>
    public ClusterClient Pings => field ??= new(Connections, Time) { ReportTimeout = LinkMonitor.ProbeTimeout };

    /// <summary>Finds out what the deployment is, without locking or writing to any of its stores.</summary>
    public static async Task<ProcessContext> ResolveAsync(ServerSetup setup, IPorts ports, PreparedPorts prepared, CancellationToken ct)
    {
        var clients = new StoreClients(setup.Options, setup.Platform, setup.Hooks);
        try
        {
            var plan = await DeploymentPlan.Of(setup.Options).ResolveAsync(clients, ct);
            setup.Resolved(plan);
            return new ProcessContext(setup, ports, prepared, plan, clients);
        }
        catch
        {
            clients.Dispose();
            throw;
        }
    }

    public CallInvoker Connect(string address) => Connections.Connect(address);

    /// <param name="address">Empty for a node in the coordinator's process.</param>
    public CallInvoker ConnectToNode(string address) => Connect(address.Length == 0 ? Options.CoordinatorAddress : address);

    public IComputePool CreatePool(string name, int threads, int nice = 0, IComputePool? first = null) =>
        Platform.CreatePool(Owned, name, threads, nice, first);

    /// <summary>Accepts no new work. Running calls may finish.</summary>
    public ValueTask StopServingAsync()
    {
        HasRecovered = false;
        StopsServing?.Invoke();
        return Events.CloseAsync();
    }

    /// <summary>Stops the roles and then closes the stores, each in the reverse order of their start.</summary>
    public async Task CloseAsync()
    {
        await Runner.DisposeAsync();
        await Owned.DisposeAsync();
    }
}
