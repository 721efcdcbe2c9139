using Grpc.Core;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Time;
using MiniMilvus.Engine.ClusterView;
using MiniMilvus.Engine.Links;
using MiniMilvus.Host;
using MiniMilvus.Transport;

namespace MiniMilvus.Engine.Wiring;

/// <summary>What the stores and roles of one process share.</summary>
internal sealed class ProcessContext
{
    public required HostOptions Options { get; init; }

    public required Platform Platform { get; init; }

    public required ServerHooks Hooks { get; init; }

    public required MemoryBudget Memory { get; init; }

    public required IStationSink Stations { get; init; }

    public required ILoggerFactory Logs { get; init; }

    public required Connections Connections { get; init; }

    public required IRoleTls? Tls { get; init; }

    public required ProcessView View { get; init; }

    public required OwnedResources Owned { get; init; }

    public RoleRunner Runner => field ??= new(Logger);

    public ILogger Logger => field ??= Logs.CreateLogger("MiniMilvus.Host");

    public TimeProvider Time => Platform.Time;

    /// <summary>Whether this is a standalone server, which runs every role.</summary>
    public bool IsAlone => Options.Roles.HasFlag(Roles.All);

    /// <summary>Shared by all calls, so that they all learn which coordinator is the leader.</summary>
    public CallInvoker ToCoordinator => field ??= Connections.ConnectToCoordinator(Options.CoordinatorAddress);

    /// <summary>Has its own connections, because the cluster view closes one after a much shorter timeout.</summary>
    public ClusterClient Pings => field ??= new(Connections, Time) { ReportTimeout = LinkMonitor.ProbeTimeout };

    public CallInvoker Connect(string address) => Connections.Connect(address);

    /// <param name="address">Empty for a node in the coordinator's process.</param>
    public CallInvoker ConnectToNode(string address) => Connect(address.Length == 0 ? Options.CoordinatorAddress : address);

    public IComputePool CreatePool(string name, int threads, int nice = 0, IComputePool? first = null) =>
        Platform.CreatePool(Owned, name, threads, nice, first);
}
