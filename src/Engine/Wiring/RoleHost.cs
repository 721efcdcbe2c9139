using System.Diagnostics.Metrics;
using MiniMilvus.Contracts.Internal.Cluster;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Memory;
using MiniMilvus.DataNode;
using MiniMilvus.Engine.ClusterView;
using MiniMilvus.Engine.Links;
using MiniMilvus.Engine.Telemetry;
using MiniMilvus.Host;
using MiniMilvus.LiveView.Events;
using MiniMilvus.Proxy.Access;
using MiniMilvus.Proxy.Figures;
using MiniMilvus.Proxy.Grpc;
using MiniMilvus.Proxy.Rest;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.StreamingNode;
using MiniMilvus.Transport;

namespace MiniMilvus.Engine.Wiring;

/// <summary>
/// The composition root. <see cref="OpenAsync"/> opens the <see cref="Stores"/>, and <see cref="StartRolesAsync"/> starts the roles of
/// this process, each by its file in <c>Roles/</c>. Two roles are connected directly if both run here, and over gRPC otherwise.
/// </summary>
/// <param name="showsNames">Whether the event stream may include the names of collections.</param>
/// <param name="traces">Null if traces are not collected.</param>
internal sealed class RoleHost(
    HostOptions options, Platform platform, bool showsNames, MemoryBudget memory, StationTraces? traces, IRoleTls? tls = null)
    : IAsyncDisposable
{
    private readonly Connections _connections = Connections.ToRoles(options.RoleSecret, tls, platform.Time, platform.OpenChannel);
    private readonly TaskCompletionSource<Exception> _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private ProcessContext? _process;
    private Stores? _stores;
    private AccessControl? _access;
    private ICatalogLessor? _lessor;
    private bool _hasRecovered;

    public ServerHooks Hooks { get; init; } = ServerHooks.None;

    // Each of these is null until it has started, and stays null in a process without that role.
    public Node? Node { get; private set; }

    public CoordinatorWiring? Coordinator { get; private set; }

    public ClusterVersion? Version { get; private set; }

    public StreamingNodeRole? StreamingNode { get; private set; }

    public QueryNodeWiring? QueryNode { get; private set; }

    public DataNodeRole? DataNode { get; private set; }

    public ProxyWiring? Proxy { get; private set; }

    public Readiness Readiness =>
        !_hasRecovered || Proxy?.LogReadiness is { IsWaiting: true } ? new(false, "starting") : Cluster.Health?.Readiness ?? new(true);

    public Action ReadinessMayHaveChanged { get; set; } = () => { };

    public TimeSpan DrainTime => options.Roles == Roles.Proxy ? HostLimits.ProxyDrainTime : HostLimits.DrainTime;

    /// <summary>The events of this process's stations, for the live view.</summary>
    public EventHub Events { get; } = new(platform.Time, showsNames);

    public ProcessView Cluster => field ??= new(options, Peers, platform.Time) { FaultsJson = () => ProcessFaults.JsonOf(this) };

    public Task<Exception> Failed => _failed.Task;

    public MemoryBudget Memory => memory;

    public IMetaStore Meta => Started(_stores).Meta;

    public AccessControl Access => Started(_access);

    /// <summary>Null until the proxy has started. Created on first use, because it needs ASP.NET Core.</summary>
    public RestApi? Rest => Proxy is null ? null : LazyInitializer.EnsureInitialized(ref field, () => new RestApi(
        Service, options.Security.AuthorizationEnabled ? new AccessInterceptor(Access) : null, memory.Messages,
        TransportLimits.RequestBytesMax, platform.Time, Started(_process).Logs.CreateLogger<RestApi>()));

    public MilvusGrpcService Service => Started(Proxy).Role.Service;

    private ClusterClient Peers => field ??= new(_connections, platform.Time);

    /// <summary>Errors: Unavailable in a process that is starting, or has only a log store.</summary>
    public Task<CollectionFigures[]> ReadCollectionsAsync(CancellationToken ct) => Node is { } node
        ? new CollectionTable(AskOpenShardsAsync, options.Proxy, platform.Time).ReadAllAsync(node.Catalog.Current, ct)
        : throw MiniMilvusException.Unavailable("this process is starting, or is a log store");

    public void ReportDenial(string user, string request) => Access.Failures?.Denied(user, request);

    public void AddServices(IServiceCollection services)
    {
        services.AddSingleton(_ => new AccessInterceptor(Access));
        services.AddSingleton(_ => new MetaGrpcService(Meta, Started(_stores).Catalog.Relay));
        services.AddSingleton(_ => new CoordinatorGrpcService(Started(Coordinator?.Role), () => Started(_lessor)));
        services.AddSingleton(_ => new AssignmentGrpcService(Started(Coordinator?.Role)));
        services.AddSingleton(_ => new HandlerGrpcService(Started(StreamingNode).Handler));
        services.AddSingleton(_ =>
        {
            var (role, node) = (Started(QueryNode).Role, Started(Node));
            return new QueryNodeGrpcService(role, role, node.Catalog, node.Data.Objects, node.Process.Stations, platform.Time);
        });
        services.AddSingleton(_ =>
        {
            var store = Started(_stores?.LogStore);
            return new LogStoreGrpcService(store.Id, store.Store, () => store.Appends);
        });
        services.AddSingleton(_ => Service);
        services.AddSingleton(_ => Started(Service.Subscriptions));
        services.AddSingleton(new ClusterGrpcService(Cluster));
    }

    /// <summary>Joins the cluster or becomes its coordinator, and opens the stores. The ports open afterwards.</summary>
    public async Task OpenAsync(ILoggerFactory logs, CancellationToken ct)
    {
        if (!options.Has(Roles.Coordinator) && options.CoordinatorAddress.Length == 0)
        {
            throw MiniMilvusException.Invalid(
                $"roles {options.Roles}: expected --coordinator HOST:PORT, because no coordinator runs in this process");
        }

        var owned = new OwnedResources();
        var slowReads = new SlowReadLog(options.Proxy.SlowReadTime, logs.CreateLogger("MiniMilvus.SlowReads"), platform.Time);
        var process = _process = new ProcessContext
        {
            Options = options,
            Platform = platform with { Processes = platform.Processes.WithExitsIn(platform.Folders, options, owned) },
            Owned = owned,
            Hooks = Hooks,
            Memory = memory,
            Stations = new[] { Events, traces, slowReads, Hooks.Stations }.OfType<IStationSink>()
                .Aggregate((all, one) => new BothSinks(all, one)),
            Logs = logs,
            Connections = _connections,
            Tls = tls,
            View = Cluster,
        };
        _ = ForwardFailureAsync(process.Runner);
        _connections.Cluster = options.Has(Roles.Coordinator) ? null : await ClusterJoin.RunAsync(process.ToCoordinator, process.Time, ct);
        var stores = _stores = await Stores.OpenAsync(process, ct);
        _access = new AccessControl(stores.Catalog, RootLogin.PasswordOf(options.Security), process.Time)
        {
            Failures = options.Security.AuthorizationEnabled && options.Has(Roles.Proxy)
                ? new AccessFailures(process.Owned.Add(new Meter("MiniMilvus.Access")), process.Logger, process.Time)
                : null,
        };
        var memoryMeter = process.Owned.Add(new Meter("MiniMilvus.Memory"));
        memoryMeter.CreateObservableGauge(
            "minimilvus_memory_reserved_bytes", () => memory.ReservedBytes, "bytes", "Memory reserved for data, indexes, buffers and jobs");
        memoryMeter.CreateObservableGauge(
            "minimilvus_memory_client_bytes", () => memory.Messages.ReservedBytes, "bytes", "Memory reserved for calls and streams");
        if (options.Has(Roles.Coordinator) && stores.Data is { } data)
        {
            Version = await ClusterVersion.OpenAsync(options, stores.Meta, data.LogStores, process.Time, process.Logger, ct);
        }
    }

    public async Task StartAsync(string address, CancellationToken ct)
    {
        await StartRolesAsync(address, ct);
        await WaitForRecoveryAsync(ct);
    }

    /// <summary>Starts the roles in the order in which they need each other. They accept requests while they recover.</summary>
    public async Task StartRolesAsync(string address, CancellationToken ct)
    {
        var (process, stores, id) = (Started(_process), Started(_stores), BitConverter.ToInt64(platform.RandomBytes(8)) | 1);
        if (stores.LogStore is { } logStore)
        {
            await LogStoreWiring.StartAsync(process, logStore, address, ct);
        }

        if (stores.Data is not { } data)
        {
            HealthWiring.Start(process, stores, coordinator: null, address, id, () => ReadinessMayHaveChanged());
            return;
        }

        // The coordinator grants timestamps and assigns work through the catalog, which every process follows.
        var node = Node = new Node(process, stores, data, address, id);
        var coordinator = Coordinator = await CoordinatorWiring.StartAsync(node, ct);
        _lessor = await CatalogWiring.StartAsync(node, ct);
        RootLogin.RequirePassword(options, Access);
        HealthWiring.Start(process, stores, coordinator, address, id, () => ReadinessMayHaveChanged());
        await SpareNode.StartAsync(node, ct);

        // The streaming node writes the log. The coordinator needs it to finish interrupted schema changes.
        StreamingNode = options.Has(Roles.StreamingNode) ? StreamingNodeWiring.Start(node, coordinator) : null;
        coordinator.Lead(node, Version);
        Cluster.Observe(StreamingNode, node.QueryReads);

        // The query node and the data node read the log independently.
        QueryNode = options.Has(Roles.QueryNode) ? await QueryNodeWiring.StartAsync(node, coordinator, ct) : null;
        DataNode = options.Has(Roles.DataNode) ? DataNodeWiring.Start(node, coordinator, QueryNode) : null;

        // The proxy serves the clients.
        Proxy = options.Has(Roles.Proxy)
            ? await ProxyWiring.StartAsync(node, coordinator, QueryNode, Access, AskOpenShardsAsync, ct)
            : null;

        var pipeline = new RolePipelineSource(
            node.Catalog, stores.Meta, data.Log, StreamingNode, QueryNode?.Role, node.QueryReads, node.DataReads, node.Time);
        Events.Open(pipeline, process.Logger);
    }

    /// <summary>Reports the process as ready once its logs are open and its collections loaded, or after a time limit.</summary>
    public async Task WaitForRecoveryAsync(CancellationToken ct)
    {
        if (Node is { } node)
        {
            var began = node.Time.GetTimestamp();
            await (StreamingNode is null ? Task.CompletedTask : StreamingNodeWiring.WaitForChannelsAsync(node, StreamingNode, ct));
            await (QueryNode?.WaitForLoadAsync(node, ct) ?? Task.CompletedTask);
            if (node.Time.GetElapsedTime(began) >= HostLimits.LoadTime - HostLimits.LoadPoll) // A timer may fire slightly early.
            {
                Log.SlowRecovery(node.Process.Logger, HostLimits.LoadTime);
            }

            node.Process.Runner.Start("cleanup", new OverdueCleanup(node, StreamingNode, DataNode).RunAsync);
        }

        _hasRecovered = true;
    }

    /// <summary>The first step of a shutdown: other nodes take over this one's channels and shards while it still serves.</summary>
    public async Task HandOverAsync()
    {
        if (Node is not { } node || Coordinator?.Remote is not { } coordinator || Failed.IsCompleted)
        {
            return;
        }

        using var limit = new CancellationTokenSource(options.HandOverTimeout, node.Time);
        try
        {
            await Task.WhenAll(
                StreamingNode?.LeaveAsync(limit.Token) ?? Task.CompletedTask,
                QueryNode is null
                    ? Task.CompletedTask
                    : ShardHandover.RunAsync(QueryNode.Role, node.Address, coordinator, node.Catalog, node.Time, limit.Token));
        }
        catch (Exception e) when (e is MiniMilvusException or OperationCanceledException)
        {
            Log.NotHandedOver(node.Process.Logger, e.Message); // They are reassigned once this process has exited.
        }
    }

    /// <summary>Accepts no new work. Running calls may finish.</summary>
    public ValueTask StopServingAsync()
    {
        _hasRecovered = false;
        Coordinator?.Role?.KeepSessions();
        Proxy?.Role.Service.Subscriptions?.EndStreams();
        return Events.CloseAsync();
    }

    public async ValueTask DisposeAsync()
    {
        if (_process is not null)
        {
            await _process.Runner.DisposeAsync();
            await _process.Owned.DisposeAsync();
        }

        _connections.Dispose();
        traces?.Dispose();
    }

    /// <param name="address">Empty for a query node in the coordinator's process.</param>
    private Task<OpenShardsResponse> AskOpenShardsAsync(string address, OpenShardsRequest request) => address == Node?.SessionAddress
        ? Task.FromResult(Cluster.CountOpenShards(request))
        : Peers.OpenShardsAsync(address.Length == 0 ? options.CoordinatorAddress : address, request);

    /// <summary>The port opens before the roles have started. Callers retry this error.</summary>
    private T Started<T>(T? part)
        where T : class => part ?? throw RpcErrors.Starting($"{options.Roles}{(Node is null ? "" : $" at {Node.Address}")} is starting");

    private async Task ForwardFailureAsync(RoleRunner runner) => _failed.TrySetResult(await runner.Failed);
}
