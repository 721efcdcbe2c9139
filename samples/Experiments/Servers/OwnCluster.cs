using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Host;
using MiniMilvus.Host.Cluster;
using MiniMilvus.Launcher;
using MiniMilvus.LiveView.Cluster;

namespace MiniMilvus.Experiments;

/// <summary>
/// The processes of <c>minimilvus cluster up</c>, except that the experiment decides when a node restarts. Clients connect to the first
/// proxy. Disposing of it ends the processes and deletes the data.
/// </summary>
internal sealed class OwnCluster : Server
{
    private static readonly TimeSpan s_quietTime = TimeSpan.FromSeconds(3);

    private readonly HostOptions _options;
    private readonly IReadOnlyList<NodeSpec> _nodes;
    private readonly Dictionary<string, ClusterNode> _processes;
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly LinkCuts _cuts;
    private readonly LinkRelay? _relay;
    private bool _hasObjectsElsewhere;

    private OwnCluster(HostOptions options, IReadOnlyList<NodeSpec> nodes, bool cutsLinks)
        : base(ClusterLayout.AddressOf(options.GrpcPort))
    {
        (_options, _nodes) = (options, nodes);
        _cuts = new(nodes);
        _relay = cutsLinks ? new(nodes, _cuts) : null;
        _processes = nodes.ToDictionary(node => node.Name, node => new ClusterNode(node, new(options.DataFolder)));
    }

    public static bool CanStartMinio => ChildProcess.Find("minio") is not null;

    /// <summary>Keeps the metadata in etcd if it is on the PATH. Without <c>--s3</c>, a bucket is a MinIO from the PATH.</summary>
    /// <param name="cutsLinks">Adds the relay, which costs latency. Keeps the flush budget, and adds MinIO to log stores.</param>
    public static async Task<OwnCluster> StartAsync(
        RunSettings run, string backend, string program, IReadOnlyDictionary<string, string> settings, string parentFolder, bool cutsLinks,
        CancellationToken ct)
    {
        var (name, port) = ($"data-{Guid.NewGuid():N}", ReservedPorts.Take(ClusterLayout.PortCount + 1));
        var all = new Dictionary<string, string>(settings, StringComparer.OrdinalIgnoreCase)
        {
            ["DataFolder"] = Path.Combine(parentFolder, name),
            ["GrpcPort"] = $"{port}",
            ["HttpPort"] = $"{port + ClusterLayout.PortCount}",
            ["Woodpecker:Storage:Type"] = backend == Backends.Quorum ? "Quorum" : "Default",
        };
        var s3 = backend != Backends.Quorum ? run.S3 ?? "" : cutsLinks && CanStartMinio ? "" : null;
        if (s3 is { Length: > 0 })
        {
            OwnServer.UseBucket(all, s3, name);
        }

        var options = ServerSettings.Parse(all).Options;
        var server = ServerProgram.Command(program);
        var nodes = new ClusterLayout(options, server, []) { Etcd = ChildProcess.Find("etcd") is null ? null : "", S3 = s3 }.Build();
        var variables = ServerSettings.ToVariables(all);
        nodes = [.. nodes.Select(n => n with { Environment = n.Environment.UnionBy(variables, v => v.Key).ToDictionary() })];
        var cluster = new OwnCluster(options, nodes, cutsLinks) { Run = run };
        try
        {
            new ClusterFolder(options.DataFolder).Acquire().Dispose();
            foreach (var stage in nodes.GroupBy(n => n.Stage).OrderBy(g => g.Key))
            {
                await Task.WhenAll(stage.Select(node => cluster.RestoreAsync(node.Name, ct)));
            }

            cluster._hasObjectsElsewhere = s3 is { Length: > 0 };
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>The names of the nodes of a role, such as <c>logstore</c> or <c>etcd</c>.</summary>
    public List<string> NodesOf(string role) => [.. _nodes.Select(n => n.Name).Where(name => NodeSpec.RoleOf(name) == role)];

    /// <summary>The node of a role that serves the only loaded shard. All log stores do, so it is the first of them.</summary>
    public async Task<string> ServingAsync(string role, CancellationToken ct)
    {
        var view = await ViewAsync(ct);
        var shard = view.Shards.First(s => s.State == "ready");
        var channel = view.Channels.Single(c => c.Name == new VChannel(shard.Name).PChannel.Name);
        var address = role switch
        {
            "coordinator" => view.Leader,
            "proxy" => Address,
            NodeSession.StreamingNode => channel.Owner.Address,
            NodeSession.QueryNode => shard.Node!.Address,
            NodeSession.DataNode => channel.DataNode!.Address,
            _ => Find(NodesOf(role)[0]).Address,
        };
        return _nodes.Single(n => n.Address == address).Name;
    }

    /// <summary>When the leader was elected, saw a node come or go, or assigned work for another reason than balance.</summary>
    public async Task<IEnumerable<DateTimeOffset>> ChangesAsync(CancellationToken ct) =>
        (await ViewAsync(ct)).Events
            .Where(e => e is { Kind: not ClusterEvent.ShardReady, Reason: not (MoveReason.Rebalance or MoveReason.UnevenWrites) })
            .Select(e => e.Time);

    /// <summary>SIGKILL. Returns when the process has exited.</summary>
    public Task KillAsync(string node) => _processes[node].EndAsync(NodeSignal.Kill);

    /// <summary>SIGTERM. Returns when the process has exited.</summary>
    public Task StopAsync(string node) => _processes[node].EndAsync(NodeSignal.Terminate);

    public Task PauseAsync(string node) => _processes[node].SendAsync(NodeSignal.Pause);

    /// <summary>As <c>minimilvus cluster cut</c>.</summary>
    public void Cut(string node, string peer, bool isRefused) => _cuts.Cut(node, peer, isRefused);

    public void Repair() => _cuts.Clear();

    /// <summary>Acts as a load balancer: if the clients' proxy is unready and the other is ready, drops their calls and switches.</summary>
    public async Task ChooseProxyAsync(CancellationToken ct)
    {
        var proxies = _nodes.Where(n => n.Stage == Stage.Proxies).OrderBy(n => n.Address != Address).ToList();
        if (await _processes[proxies[0].Name].ProbeAsync(ct) is (NodeState.Unready, _)
            && await _processes[proxies[1].Name].ProbeAsync(ct) is (NodeState.Ready, _))
        {
            Address = proxies[1].Address;
            Reconnect();
        }
    }

    /// <summary>Waits until every node is ready and in use, and no work has moved for some seconds.</summary>
    public async Task WaitUntilSettledAsync(CancellationToken ct)
    {
        const int MinutesMax = 6; // The probation of a node that fails repeatedly lasts up to five minutes.
        for (var began = Clock.Real.Now; Clock.Real.Now - began < MinutesMax * 60;)
        {
            await Task.Delay(s_quietTime / 2, ct);
            var view = await ViewAsync(ct);
            if (view.BrokenLinks is null && view.Nodes.All(n => n.State is NodeView.Up or NodeView.Leader)
                && view.Shards.All(s => s.State == "ready") && view.Events.All(e => view.Time - e.Time > s_quietTime))
            {
                await WaitUntilReadyAsync(ct);
                return;
            }
        }

        throw new TimeoutException($"the cluster did not settle within {MinutesMax} minutes");
    }

    /// <summary>Resumes a paused node, or starts one that is not running, and returns when it is ready.</summary>
    public async Task RestoreAsync(string name, CancellationToken ct)
    {
        var node = _processes[name];
        if (node.IsRunning)
        {
            await node.SendAsync(NodeSignal.Resume);
        }
        else
        {
            node.Spec = _relay?.Attach(Find(name)) ?? Find(name);
            node.Start();
        }

        await node.WaitUntilReadyAsync(ct);
    }

    public Task WaitUntilReadyAsync(CancellationToken ct) => Task.WhenAll(_processes.Values.Select(node => node.WaitUntilReadyAsync(ct)));

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        await Task.WhenAll(_processes.Values.Select(node => node.DisposeAsync().AsTask()));
        await (_relay?.DisposeAsync() ?? ValueTask.CompletedTask);
        ReservedPorts.Release(_options.GrpcPort, ClusterLayout.PortCount + 1);
        _http.Dispose();
        if (Directory.Exists(_options.DataFolder))
        {
            Directory.Delete(_options.DataFolder, recursive: true);
        }

        await (_hasObjectsElsewhere ? OwnServer.DeleteObjectsAsync(_options) : Task.CompletedTask);
    }

    private NodeSpec Find(string name) => _nodes.Single(n => n.Name == name);

    /// <summary>The cluster view, as soon as there is a leader.</summary>
    private async Task<ClusterSnapshot> ViewAsync(CancellationToken ct)
    {
        var uri = new Uri(Find("proxy-1").Health, "/webui/cluster.json");
        for (var began = Clock.Real.Now; ; await Task.Delay(ClusterNode.PollInterval, ct))
        {
            var view = ClusterSnapshot.Parse(await _http.GetByteArrayAsync(uri, ct));
            if (view.Leader is not null)
            {
                return view;
            }

            if (Clock.Real.Now - began > ClusterNode.ReadyTimeMax.TotalSeconds)
            {
                throw new TimeoutException($"the cluster had no leader for {ClusterNode.ReadyTimeMax.TotalMinutes} minutes: {view.Error}");
            }
        }
    }
}
