using System.Diagnostics.Metrics;
using Grpc.Core;
using MiniMilvus.Coordinator;
using MiniMilvus.Coordinator.Channels;
using MiniMilvus.Coordinator.Replicas;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.DataNode;
using MiniMilvus.Engine.ClusterView;
using MiniMilvus.Engine.Http;
using MiniMilvus.Engine.Telemetry;
using MiniMilvus.Host;
using MiniMilvus.LiveView.Events;
using MiniMilvus.Maintenance;
using MiniMilvus.Maintenance.Verifying;
using MiniMilvus.Proxy;
using MiniMilvus.Proxy.Access;
using MiniMilvus.Proxy.Grpc;
using MiniMilvus.Proxy.Import;
using MiniMilvus.Proxy.Reading;
using MiniMilvus.Proxy.Rest;
using MiniMilvus.Proxy.Streaming;
using MiniMilvus.Proxy.Subscriptions;
using MiniMilvus.QueryNode;
using MiniMilvus.Segments;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.StreamingNode;
using MiniMilvus.StreamingNode.Reading;
using MiniMilvus.Transport;
using MiniMilvus.Woodpecker;
using MiniMilvus.Woodpecker.Inspection;
using MiniMilvus.Woodpecker.Quorum;

namespace MiniMilvus.Engine.Wiring;

/// <summary>
/// The composition root: makes the stores, then the roles, and joins them by interfaces - in this process directly, else over gRPC. Here,
/// and nowhere else, is it known whether a neighbor is a neighbor.
/// </summary>
/// <param name="showsNames">Whether whoever watches the event stream may be told collections' names.</param>
/// <param name="traces">Null when nobody collects traces.</param>
internal sealed partial class RoleHost(
    HostOptions options, Platform platform, bool showsNames, MemoryBudget memory, StationTraces? traces, IRoleTls? tls = null)
    : IAsyncDisposable
{
    private readonly TimeProvider _time = platform.Time;
    private readonly EventHub _events = new(platform.Time, showsNames);
    private readonly OwnedResources _owned = new();
    private readonly Connections _connections = Connections.ToRoles(options.RoleSecret, tls, platform.Time, platform.OpenChannel);
    private RoleRunner? _runner;
    private ILoggerFactory _logs = null!;
    private IMetaStore _meta = null!;
    private IOwnership? _ownership;
    private IObjectStore _objects = null!;
    private IWoodpecker _woodpecker = null!;
    private IDisk? _disk;
    private CatalogView _catalog = null!;
    private ICoordinator _coordinator = null!;
    private IChannelAssigner _assigner = null!;
    private CoordinatorRole? _coordinatorRole;
    private StreamingNodeRole? _streamingNode;
    private QueryNodeRole? _queryNode;
    private ProxyRole? _proxy;
    private LogStoreNode? _logStore;
    private StoreDirectory _logStores = null!;
    private readonly TaskCompletionSource<Exception> _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private volatile bool _isStopping;
    private string _address = "";

    public ServerHooks Hooks { get; init; } = ServerHooks.None;

    public ClusterVersion? Version { get; private set; }

    public TimeSpan DrainTime => options.Roles == Roles.Proxy ? HostLimits.ProxyDrainTime : HostLimits.DrainTime;

    public bool IsReady { get; private set; }

    /// <summary>What the stations of this process report, for whoever watches.</summary>
    public EventHub Events => _events;

    /// <summary>One for all calls: what one of them finds out about where the coordinator runs, the others know.</summary>
    private CallInvoker ToCoordinator => field ??= _connections.ConnectToCoordinator(options.CoordinatorAddress);

    private IStationSink Stations => field ??= new[] { traces, Hooks.Stations }.OfType<IStationSink>()
        .Aggregate((IStationSink)_events, (sinks, sink) => new BothSinks(sinks, sink));

    public ProcessView Cluster => field ??= new(options, new ClusterClient(_connections, _time), _time);

    public Task<Exception> Failed => _failed.Task;

    public MemoryBudget Memory => memory;

    public IMetaStore Meta => _meta;

    /// <summary>Who may do what; known once the stores are open.</summary>
    public AccessControl Access { get; private set; } = null!;

    /// <summary>Null until the proxy has started. Created on first use, because it needs ASP.NET Core.</summary>
    public RestApi? Rest => _proxy is null ? null : LazyInitializer.EnsureInitialized(ref field, () => new RestApi(
        _proxy.Service, options.Security.AuthorizationEnabled ? new AccessInterceptor(Access) : null, memory.Messages,
        TransportLimits.RequestBytesMax, _time, _logs.CreateLogger<RestApi>()));

    public MilvusGrpcService Service => Started(_proxy).Service;

    public void AddServices(IServiceCollection services)
    {
        services.AddSingleton(_ => new AccessInterceptor(Access));
        services.AddSingleton(_ => new MetaGrpcService(_meta, Started(_catalog).Relay));
        services.AddSingleton(_ => new CoordinatorGrpcService(Started(_coordinatorRole), () => Started(_lessor)));
        services.AddSingleton(_ => new AssignmentGrpcService(Started(_coordinatorRole)));
        services.AddSingleton(_ => new HandlerGrpcService(Started(_streamingNode).Handler));
        services.AddSingleton(_ => new QueryNodeGrpcService(Started(_queryNode), Started(_queryNode), _catalog, _objects));
        services.AddSingleton(_ => new LogStoreGrpcService(Started(_logStore).Id, _logStore!.Store, () => _logStore.Appends));
        services.AddSingleton(_ => Service);
        services.AddSingleton(_ => Service.Subscriptions!);
        services.AddSingleton(new ClusterGrpcService(Cluster));
    }

    /// <summary>Takes the ownership of what the roles of this process own, and opens the stores.</summary>
    public async Task OpenAsync(ILoggerFactory logs, CancellationToken ct)
    {
        if (!options.Has(Roles.Coordinator) && options.CoordinatorAddress.Length == 0)
        {
            throw MiniMilvusException.Invalid(
                $"roles {options.Roles}: expected --coordinator HOST:PORT, because no coordinator runs in this process");
        }

        _logs = logs;
        _runner = new RoleRunner(logs.CreateLogger("MiniMilvus.Host"));
        _ = ForwardFailureAsync(_runner);
        _connections.Cluster = options.Has(Roles.Coordinator) ? null : await ClusterJoin.RunAsync(ToCoordinator, _time, ct);
        var stores = new Stores(
            options, Hooks, platform, Stations, _owned, e => StopFor("metadata store", e), logs.CreateLogger("MiniMilvus.Host"))
        {
            Ping = Pings.PingAsync,
        };
        _meta = await stores.OpenMetaAsync(
            () => new RemoteMetaStore(ToCoordinator, new RepeatedCall(_time, TransportLimits.CoordinatorWait)), ct);
        if (options.Roles != Roles.LogStore)
        {
            _objects = await stores.OpenObjectsAsync(_meta, ct);
            _meta = options.Has(Roles.Coordinator) ? await stores.MarkProgressAsync(_meta, _objects, ct) : _meta;
        }

        (_ownership, _disk, _bucket) = (stores.Ownership, stores.Disk, stores.Bucket);
        if (options.Has(Roles.LogStore))
        {
            _logStore = await LogStoreNode.OpenAsync(
                options, _meta, platform, _owned, e => StopFor("log store", e), logs.CreateLogger("MiniMilvus.Host"), ct);
        }

        _owned.Add(new Meter("MiniMilvus.Memory")).CreateObservableGauge(
            "minimilvus_memory_reserved_bytes", () => memory.ReservedBytes, "bytes", "Memory reserved for data, indexes, buffers and jobs");
        _catalog = new CatalogView(_meta, _time);
        Access = new AccessControl(_catalog, options.Security.DefaultRootPassword, _time);
        if (options.Roles == Roles.LogStore)
        {
            return;
        }

        _logStores = new StoreDirectory(_meta.RangeAsync, _owned.Add(new LogStoreConnections(Connect, _time, tls)).Connect, _time);
        _woodpecker = await stores.OpenLogAsync(_meta, _objects, _logStores, memory, logs.CreateLogger("MiniMilvus.Woodpecker"), ct);
        Version = options.Has(Roles.Coordinator)
            ? await ClusterVersion.OpenAsync(options, _meta, _logStores, _time, logs.CreateLogger("MiniMilvus.Host"), ct) : null;
    }

    /// <summary>Starts the roles, in the order in which they need each other.</summary>
    public async Task StartAsync(string ownAddress, CancellationToken ct)
    {
        var runner = _runner!;
        _address = ownAddress;
        if (_logStore is { } logStore)
        {
            if (platform.OpenChannel is null)
            {
                var port = _owned.Add(logStore.Listen(AdvertisedAddress.LocalOf(options, ownAddress), tls));
                runner.Start("log store appends", port.RunAsync);
            }

            runner.Start("log store", token => logStore.RunAsync(ownAddress, token));
            if (await Task.WhenAny(logStore.Registered, Failed).WaitAsync(ct) == Failed)
            {
                throw await Failed;
            }
        }

        var client = BitConverter.ToInt64(platform.RandomBytes(8)) | 1;
        if (options.Roles == Roles.LogStore)
        {
            StartHealth(client, isAlone: false);
            IsReady = true;
            return;
        }

        var isAlone = (options.Roles & Roles.All) == Roles.All;
        var address = isAlone ? "" : ownAddress;
        var resolver = new AssignmentResolver(
            _catalog, address, a => new RemoteStreamingHandler(ConnectToNode(a), _connections.Close), _time);
        var streaming = new ChannelAppender(resolver, client, options.Proxy, _time, Stations, _logs);
        if (options.Has(Roles.Coordinator))
        {
            await Timelines.BeginAsync(_meta, client & long.MaxValue, ct);
            var channels = await ChannelCount.ResolveAsync(_meta, options.Coordinator, isCluster: !isAlone, ct);
            var role = new CoordinatorRole(
                _meta,
                _objects,
                streaming,
                options.Coordinator with { PChannels = channels, Compaction = options.DataCoord, Retention = options.Common },
                _ownership!,
                platform.PortProbe,
                _time,
                _logs.CreateLogger<CoordinatorRole>());
            await role.StartAsync(ct);
            role.History.LeaderElected(ownAddress);
            (_coordinatorRole, _coordinator, _assigner) = (role, role, role);
        }
        else
        {
            var remote = new RemoteCoordinator(ToCoordinator, _time, e => StopFor("coordinator session", e),
                _logs.CreateLogger("MiniMilvus.Host"));
            (_coordinator, _assigner) = (remote, remote);
            _catalog.Feed = new RemoteCatalogFeed(ToCoordinator, address);
        }

        // One answer that fails must not make a node load its segments anew. The data node tries again by itself, without an end.
        var files = RetryingObjectStore.ForReaders(_objects, _time);
        runner.Start("catalog view", _catalog.RunAsync);
        runner.Start("channel owners", resolver.RunAsync);
        await _catalog.RefreshAsync(ct);
        await StartLeasesAsync(isAlone, client >>> 2, ct);
        StartHealth(client, isAlone);
        if (Hooks.WarmUpStandby is { } warmUp && !options.Has(Roles.Coordinator | Roles.Proxy))
        {
            var logger = _logs.CreateLogger("MiniMilvus.Host");
            var spare = new SpareNode(address, _catalog, token => warmUp(options, _time, logger, token), _time);
            runner.Start("warm-up", spare.RunAsync);
            await spare.MayRegister.WaitAsync(ct);
        }

        if (options.Has(Roles.StreamingNode))
        {
            _streamingNode = new StreamingNodeRole(
                address, _woodpecker, _coordinator, _assigner, _catalog, _meta, options.StreamingNode, memory, _time, Stations,
                _logs.CreateLogger<StreamingNodeRole>()) { Objects = _objects };
            resolver.Local = _streamingNode.Handler;
            runner.Start("streaming node", _streamingNode.RunAsync);
        }

        if (_coordinatorRole is not null)
        {
            _owned.Add(Cluster.Lead(ownAddress, _coordinatorRole, _ownership!, _catalog, _meta, runner));
            runner.Start("coordinator", _coordinatorRole.RunAsync);
            runner.Start("cluster version", Version!.RunAsync);
            var balancer = new ReplicaBalancer(_meta, _catalog, _time, _logs.CreateLogger<ReplicaBalancer>());
            runner.Start("replica balancer", balancer.RunAsync);
            StartScrub(runner);
        }

        var queryReads = new TailingLogReader(_woodpecker, resolver, _time, Stations);
        var dataReads = new TailingLogReader(_woodpecker, resolver, _time, Stations);
        Cluster.Observe(_streamingNode, queryReads);
        var searching = (IComputePool?)null;
        if (options.Has(Roles.QueryNode))
        {
            searching = platform.CreatePool(_owned, "query", Environment.ProcessorCount + 1);
            var building = platform.CreatePool(_owned, "graph", options.QueryNode.GraphWorkers, BackgroundThread.Graphs, searching);
            var cache = await new QueryCache(options, _owned, _logs.CreateLogger("MiniMilvus.Cache"))
                .OpenAsync(files, _meta, memory, _time, ct);
            Cluster.Cache = cache;
            cache?.FindObsolete =
                keys => QueryCache.FindObsolete(keys, _catalog.Current, _time.GetUtcNow() - options.DataCoord.DropTolerance);
            _queryNode = new QueryNodeRole(
                Hooks.QueryLog(queryReads), _catalog, cache ?? (IObjectStore)files, _coordinator, searching, building, memory, _time,
                Stations, _logs,
                options.QueryNode with { Address = address, Labels = NodeLabels.Of(Environment.GetEnvironmentVariables()) })
            {
                ConnectToPeer = a => new RemoteQueryNode(ConnectToNode(a)),
            };
            if (options.QueryNode.MeasuresRecall)
            {
                var scanning = platform.CreatePool(_owned, "recall", 1, BackgroundThread.Graphs);
                Cluster.Recall = _owned.Add(_queryNode.MeasureRecall(scanning, new Random(client.GetHashCode())));
            }

            runner.Start("query node", _owned.Add(_queryNode).RunAsync);
        }

        if (options.Has(Roles.DataNode))
        {
            var flushing = platform.CreatePool(_owned, "flush", 1);
            var compute = platform.CreatePool(_owned, "data", Environment.ProcessorCount, BackgroundThread.Files, searching);
            var dataNode = _dataNode = _owned.Add(new DataNodeRole(
                dataReads, _coordinator, _catalog, _objects, flushing, compute, new LogSealRequester(streaming),
                isAlone ? _queryNode! : new ReplicaGraphs(
                    _catalog, a => a == address && _queryNode is { } own ? own : new RemoteQueryNode(ConnectToNode(a)), _time),
                memory, _time, Stations, _logs,
                options.DataNode with
                {
                    Address = address,
                    PChannels = [.. _coordinatorRole?.PChannels ?? []], // elsewhere the settings of the coordinator are not known
                    WritesColdIndexes = options.StorageType == StorageType.Remote,
                    Compaction = options.DataCoord,
                    Retention = options.Common,
                }));
            runner.Start("data node", dataNode.RunAsync);
        }

        if (options.Has(Roles.Proxy))
        {
            IQueryRouter router = isAlone
                ? new SingleQueryNode(_queryNode!)
                : new ReplicaRouter(
                    _catalog, a => a == address && _queryNode is { } own ? own : new RemoteQueryNode(ConnectToNode(a)), _time);
            _proxy = _owned.Add(new ProxyRole(
                new ProxyDependencies(_coordinator, _catalog, Access, streaming, router, _time, Stations, _logs, options.Proxy)
                {
                    ReadClusterVersion = token => Storage.DeploymentMark.FindVersionAsync(_meta, token),
                    Imports = new ImportPlace(
                        Hooks.Imports(await Stores.OpenImportsAsync(options, files, ct)),
                        platform.CreatePool(_owned, "import", 1), isAlone),
                    Subscriptions = new SubscriptionSources(
                        new TailingLogReader(_woodpecker, resolver, _time, NoStations.Instance) { StartsAnywhere = true }, _meta,
                        memory.Messages)
                    {
                        HasEntry = (channel, at, token) => _woodpecker.ReadAsync(channel.Name, at, at.Next, token).AnyAsync(token),
                    },
                    FindProblem = () => Cluster.Health?.Readiness.Problem,
                    MeasureProcess = new ProcessMeter(ownAddress, address, _coordinatorRole is not null, _disk, _time).Measure,
                }));
            runner.Start("proxy", _proxy.RunAsync);
            if (!options.Has(Roles.StreamingNode))
            {
                _logReadiness = new LogReadiness(_catalog, streaming, _time, _logs.CreateLogger("MiniMilvus.Host"));
                runner.Start("log readiness", _logReadiness.RunAsync);
            }
        }

        var pipeline = new RolePipelineSource(_catalog, _meta, _woodpecker, _streamingNode, _queryNode, queryReads, dataReads, _time);
        _events.Open(pipeline, _logs.CreateLogger("MiniMilvus.Host"));
        var waitBegan = _time.GetTimestamp();
        if (options.Has(Roles.StreamingNode))
        {
            await WaitForChannelsAsync(ct);
        }

        if (_queryNode is { } queryNode)
        {
            await WaitForLoadAsync(queryNode, ct);
        }

        if (_time.GetElapsedTime(waitBegan) >= HostLimits.LoadTime - HostLimits.LoadPoll) // A timer may fire slightly early.
        {
            Log.SlowRecovery(_logs.CreateLogger("MiniMilvus.Host"), HostLimits.LoadTime);
        }

        StartCleanup(runner, isAlone);
        IsReady = true;
    }

    /// <summary>Before anything stops: other nodes take over what this one has, while it still works.</summary>
    public async Task HandOverAsync()
    {
        if (_coordinatorRole is not null || Failed.IsCompleted)
        {
            return;
        }

        using var limit = new CancellationTokenSource(options.HandOverTimeout, _time);
        try
        {
            await Task.WhenAll(
                _streamingNode?.LeaveAsync(limit.Token) ?? Task.CompletedTask,
                _queryNode is { } node
                    ? ShardHandover.RunAsync(node, _address, _assigner, _catalog, _time, limit.Token)
                    : Task.CompletedTask);
        }
        catch (Exception e) when (e is MiniMilvusException or OperationCanceledException)
        {
            Log.NotHandedOver(_logs.CreateLogger("MiniMilvus.Host"), e.Message); // They are assigned anew once this process has ended.
        }
    }

    /// <summary>No new work; what runs may end.</summary>
    public ValueTask StopServingAsync()
    {
        IsReady = false;
        _coordinatorRole?.KeepSessions();
        _proxy?.Service.Subscriptions?.EndStreams();
        return _events.CloseAsync();
    }

    public async ValueTask DisposeAsync()
    {
        _isStopping = true;
        if (_runner is not null)
        {
            await _runner.DisposeAsync();
        }

        await _owned.DisposeAsync();
        _connections.Dispose();
        traces?.Dispose();
    }

    /// <summary>Beside the coordinator, so that a deployment has one.</summary>
    private void StartScrub(RoleRunner runner)
    {
        if (options.StorageType == StorageType.Remote && !options.Scrub.Remote)
        {
            return;
        }

        var reports = new DamageReports(_catalog, _coordinator!);
        var scrub = new Scrub(Begin, reports.ReportAsync, options.Scrub, _time, _logs.CreateLogger("MiniMilvus.Host"));
        _owned.Add(scrub);
        runner.Start("scrub", scrub.RunAsync);

        Verification Begin()
        {
            var folder = options.StorageType == StorageType.Remote ? null : new ReadOnlyDisk(new RealDisk(options.DataFolder));
            IObjectStore objects = folder is null
                ? RetryingObjectStore.ForReaders(_objects, _time)
                : LocalObjectStore.View(folder, "objects");
            return new(
                new LogInspector(folder, objects, _logStores, MetadataAsync, options.Woodpecker, _time, MetadataView.ConsumedOf),
                new ObjectCheck(objects, MetadataAsync));
        }

        async ValueTask<MetaRange?> MetadataAsync(CancellationToken ct) => await _meta.RangeAsync("", ct);
    }

    /// <summary>The port opens before the roles have started. Callers retry this error.</summary>
    private T Started<T>(T? role)
        where T : class => role ?? throw RpcErrors.Starting($"{options.Roles}{(_address.Length > 0 ? " at " : "")}{_address} is starting");

    private CallInvoker Connect(string address) => _connections.Connect(address);

    /// <param name="address">Empty for one in the coordinator's process.</param>
    private CallInvoker ConnectToNode(string address) => Connect(address.Length == 0 ? options.CoordinatorAddress : address);

    private async Task ForwardFailureAsync(RoleRunner runner) => _failed.TrySetResult(await runner.Failed);

    private void StopFor(string name, Exception failure)
    {
        if (!_isStopping)
        {
            _runner?.Fail(name, failure);
        }
    }
}
