using MiniMilvus.Core.Errors;
using MiniMilvus.DataNode;
using MiniMilvus.Engine.ClusterView;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Engine.Links;
using MiniMilvus.Engine.Security;
using MiniMilvus.Host;
using MiniMilvus.Proxy.Figures;
using MiniMilvus.Proxy.Grpc;
using MiniMilvus.StreamingNode;

namespace MiniMilvus.Engine.Composition;

/// <summary>
/// The started roles of a process, and the only place that knows them all. Each is constructed by its <c>…Wiring</c> class. Two roles
/// are connected directly if both run here, and over gRPC otherwise.
/// </summary>
internal sealed class RoleHost(ProcessContext process)
{
    public ProcessContext Process => process;

    // Each of these is null in a process without that role. The first two are null only in a process that is just a log store.
    public Node? Node { get; private init; }

    public CoordinatorWiring? Coordinator { get; private init; }

    public StreamingNodeRole? StreamingNode { get; private init; }

    public QueryNodeWiring? QueryNode { get; private init; }

    public DataNodeRole? DataNode { get; private init; }

    public ProxyWiring? Proxy { get; private init; }

    public MilvusGrpcService Service => Proxy?.Role.Service ?? throw new InvalidOperationException("this process has no proxy");

    public Task<Exception> Failed => process.Runner.Failed;

    public Readiness Readiness => !process.HasRecovered || Proxy?.LogReadiness is { IsWaiting: true }
        ? new(false, "starting")
        : process.View.Health?.Readiness ?? new(true);

    /// <summary>Starts the roles in the order in which they need each other. They accept requests while they recover.</summary>
    public static async Task<RoleHost> StartAsync(OpenProcess open, string address, CancellationToken ct)
    {
        var (process, stores) = (open.Process, open.Stores);
        var id = BitConverter.ToInt64(process.Platform.RandomBytes(8)) | 1;
        if (stores.LogStore is { } logStore)
        {
            await LogStoreWiring.StartAsync(process, logStore, address, ct);
        }

        if (stores.Data is not { } data)
        {
            HealthWiring.Start(process, stores, coordinator: null, address, id);
            return new RoleHost(process);
        }

        var roles = await StartNodeAsync(open, process.Services.Publish(new Node(process, stores, data, address, id)), ct);
        process.View.FaultsJson = () => ProcessFaults.JsonOf(roles);
        return roles;
    }

    /// <summary>Returns when the logs of this process are open and its collections are loaded, or after a time limit.</summary>
    public async Task WaitForRecoveryAsync(CancellationToken ct)
    {
        if (Node is { } node)
        {
            var began = node.Time.GetTimestamp();
            if (StreamingNode is not null)
            {
                await StreamingNodeWiring.WaitForChannelsAsync(node, StreamingNode, ct);
            }

            if (QueryNode is not null)
            {
                await QueryNode.WaitForLoadAsync(node, ct);
            }

            if (node.Time.GetElapsedTime(began) >= HostLimits.LoadTime - HostLimits.LoadPoll) // A timer may fire slightly early.
            {
                Log.SlowRecovery(process.Logger, HostLimits.LoadTime);
            }

            process.Runner.Start("cleanup", new OverdueCleanup(node, StreamingNode, DataNode).RunAsync);
        }

        process.HasRecovered = true;
    }

    /// <summary>Lets other nodes take over this one's channels and shards while it still serves.</summary>
    public async Task HandOverAsync()
    {
        if (Node is not { } node || Coordinator?.Remote is not { } coordinator || Failed.IsCompleted)
        {
            return;
        }

        using var limit = new CancellationTokenSource(node.Options.HandOverTimeout, node.Time);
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
            Log.NotHandedOver(process.Logger, e.Message); // They are reassigned once this process has exited.
        }
    }

    /// <summary>Null in a process that is only a log store.</summary>
    public Task<CollectionFigures[]>? ReadCollectionsAsync(CancellationToken ct) => Node is { } node
        ? new CollectionTable(OpenShardsOf(node), node.Options.Proxy, node.Time).ReadAllAsync(node.Catalog.Current, ct)
        : null;

    private static async Task<RoleHost> StartNodeAsync(OpenProcess open, Node node, CancellationToken ct)
    {
        var (process, options, services) = (node.Process, node.Options, node.Process.Services);

        // The coordinator grants timestamps and assigns work through the catalog, which every process follows.
        var coordinator = await CoordinatorWiring.StartAsync(node, ct);
        services.Publish(coordinator.Role);
        process.StopsServing += () => coordinator.Role?.KeepSessions();
        services.Publish(await CatalogWiring.StartAsync(node, ct));
        RootLogin.RequirePassword(options, open.Access);
        if (options.Security.AuthorizationEnabled)
        {
            await LoginChoice.RecordAsync(node.Stores.Meta, ct);
        }

        HealthWiring.Start(process, node.Stores, coordinator, node.Address, node.Id);
        await SpareNode.StartAsync(node, ct);

        // The streaming node writes the log. The coordinator needs it to finish interrupted schema changes.
        var streamingNode = options.Has(Roles.StreamingNode) ? services.Publish(StreamingNodeWiring.Start(node, coordinator)) : null;
        coordinator.Lead(node);
        process.View.Observe(streamingNode, node.QueryReads);

        // The query node and the data node read the log independently.
        var queryNode = options.Has(Roles.QueryNode) ? services.Publish(await QueryNodeWiring.StartAsync(node, coordinator, ct)) : null;
        var dataNode = options.Has(Roles.DataNode) ? DataNodeWiring.Start(node, coordinator, queryNode) : null;

        // The proxy serves the clients.
        var proxy = options.Has(Roles.Proxy)
            ? services.Publish(await ProxyWiring.StartAsync(node, coordinator, queryNode, open.Access, OpenShardsOf(node), ct))
            : null;
        process.StopsServing += () => proxy?.Role.Service.Subscriptions?.EndStreams();

        var pipeline = new RolePipelineSource(
            node.Catalog, node.Stores.Meta, node.Data.Log, streamingNode, queryNode?.Role, node.QueryReads, node.DataReads, node.Time);
        process.Events.Open(pipeline, process.Logger);
        return new RoleHost(process)
        {
            Node = node,
            Coordinator = coordinator,
            StreamingNode = streamingNode,
            QueryNode = queryNode,
            DataNode = dataNode,
            Proxy = proxy,
        };
    }

    /// <summary>The address is empty for a query node in the coordinator's process.</summary>
    private static AskOpenShards OpenShardsOf(Node node) => (address, request) => address == node.SessionAddress
        ? Task.FromResult(node.Process.View.CountOpenShards(request))
        : node.Process.Peers.OpenShardsAsync(address.Length == 0 ? node.Options.CoordinatorAddress : address, request);
}
