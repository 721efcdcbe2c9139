using System.Net;
using System.Text.Json;
using MiniMilvus.Core;
using MiniMilvus.Experiments;
using MiniMilvus.Host.Cluster;
using MiniMilvus.Launcher;

namespace MiniMilvus.EndToEnd.Chaos;

/// <summary>
/// etcd, MinIO and two processes of every role on loopback. Every connection between them passes through a <see cref="Relay"/>: each node
/// has its own to the coordinators, etcd and the bucket, and advertises one on 127.0.0.2 to its peers.
/// </summary>
internal sealed class ChaosCluster : IAsyncDisposable
{
    private static readonly IPAddress s_advertised = IPAddress.Parse("127.0.0.2");
    private static readonly TimeSpan s_exitTimeMax = TimeSpan.FromMinutes(1);

    /// <summary>Small limits, so that segments are flushed and compacted and logs are truncated during the faults.</summary>
    private static readonly string[] s_settings =
    [
        "--streamingNode.segmentRowsMax", "200", "--streamingNode.truncationInterval", "00:00:02",
        "--dataCoord.compaction.mix.triggerInterval", "00:00:05", "--woodpecker.segmentAgeMax", "00:00:20",
        "--woodpecker.logstore.retentionPolicy.ttl", "00:00:05",
    ];

    private readonly HttpClient _http = new()
    {
        Timeout = TimeSpan.FromSeconds(5),
        DefaultRequestHeaders = { Authorization = new("Bearer", $"{ClusterWorkload.Root.User}:{ClusterWorkload.Root.Password}") },
    };

    private readonly List<(string Node, FaultKind Kind, Relay Relay)> _links = [];
    private readonly List<ClusterNode> _nodes;
    private readonly HashSet<ClusterNode> _abandoned = [];

    /// <param name="hasLogStores">Whether the log is on three log stores instead of in the bucket.</param>
    public ChaosCluster(string folder, bool hasLogStores)
    {
        var specs = TestNodes.Layout(folder, hasServices: true).Where(spec => hasLogStores || spec.Stage != Stage.LogStores).ToList();
        string[] settings = [.. s_settings, "--woodpecker.storage.type", hasLogStores ? "quorum" : "default"];
        _nodes = specs.ConvertAll(spec => new ClusterNode(spec.Stage == Stage.Storage ? spec : Server(spec), new(folder)));

        NodeSpec Server(NodeSpec spec) => (spec with { Command = ThroughRelays(spec, specs) })
            .With([.. settings, "--dataFolder", Path.Combine(folder, spec.Name)]);
    }

    public IReadOnlyList<ClusterNode> Nodes => _nodes;

    /// <summary>No partition cuts the client addresses.</summary>
    public Target Target => TestNodes.TargetOf(_nodes);

    /// <returns>The nodes that are not ready, except for one standby coordinator.</returns>
    public async Task<List<string>> NotReadyAsync()
    {
        var nodes = _nodes.Except(_abandoned).ToList();
        await Task.WhenAll(nodes.Select(node => node.ThrowIfExitedAsync()));
        var states = await Task.WhenAll(nodes.Select(async node => (node.Name, Health: await node.ProbeAsync(default))));
        var waiting = states.Where(s => s.Health.State != NodeState.Ready).ToList();
        return waiting is [{ Health.State: NodeState.Standby }] ? []
            : waiting is [] && nodes.Count(node => node.Role == "coordinator") == 2 ? ["both coordinators are ready"]
            : waiting.ConvertAll(s => $"{s.Name}: {s.Health}");
    }

    /// <returns>Null while no node of the role serves the fault's shard.</returns>
    public async Task<ClusterNode?> FindVictimAsync(Fault fault)
    {
        var nodes = _nodes.FindAll(node => node.Role == fault.Role);
        if (fault.Role is "streamingnode" or "querynode" or "datanode")
        {
            var address = await FindServerAsync(fault.Role, fault.Index);
            return nodes.Find(node => address?.EndsWith($":{node.Spec.Ports[0]}", StringComparison.Ordinal) == true);
        }

        return fault.Role != "coordinator" ? nodes[fault.Index % nodes.Count]
            : await nodes[0].ProbeAsync(default) is (NodeState.Ready, _) ? nodes[0]
            : await nodes[1].ProbeAsync(default) is (NodeState.Ready, _) ? nodes[1]
            : null;
    }

    /// <summary>Returns when the fault is in effect, which for SIGTERM is when the node has exited.</summary>
    public async Task InjectAsync(FaultKind kind, ClusterNode node)
    {
        switch (kind)
        {
            case FaultKind.Kill or FaultKind.Terminate:
                var code = await node.EndAsync(kind == FaultKind.Kill ? NodeSignal.Kill : NodeSignal.Terminate).WaitAsync(s_exitTimeMax);
                Assert.True(code == 0 || kind == FaultKind.Kill, $"{node.Name} exited with code {code} after SIGTERM");
                break;
            case FaultKind.Pause:
                await node.SendAsync(NodeSignal.Pause);
                break;
            default:
                Assert.NotEmpty(LinksOf(node, kind));
                LinksOf(node, kind).ForEach(relay => relay.Cut());
                break;
        }
    }

    public async Task RepairAsync(Fault fault, ClusterNode node)
    {
        switch (fault.Kind)
        {
            case var _ when fault.IsPermanent:
                _abandoned.Add(node);
                break;
            case FaultKind.Kill or FaultKind.Terminate:
                node.Start();
                break;
            case FaultKind.Pause:
                await node.SendAsync(NodeSignal.Resume);
                break;
            default:
                LinksOf(node, fault.Kind).ForEach(relay => relay.Heal());
                break;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_nodes.Select(node => node.DisposeAsync().AsTask()));
        _links.ForEach(link => link.Relay.Dispose());
        _http.Dispose();
    }

    /// <returns>The address of the node of a role that serves a shard of the workload, according to the cluster view.</returns>
    private async Task<string?> FindServerAsync(string role, int index)
    {
        try
        {
            var page = new Uri(_nodes.First(node => node.Role == "proxy").Spec.Health, "/webui/cluster.json");
            var view = JsonElement.Parse(await _http.GetStringAsync(page));
            var shard = view.GetProperty("shards").EnumerateArray().FirstOrDefault(s => Text(s, "collection") == ChaosClient.Collection
                && Text(s, "name")!.EndsWith($"v{index % ChaosClient.Shards}", StringComparison.Ordinal) && Text(s, "state") == "ready");
            var name = new VChannel(Text(shard, "name") ?? "").PChannel.Name;
            var log = view.GetProperty("channels").EnumerateArray()
                .FirstOrDefault(c => Text(c, "name") == name && Text(c, "state") == "open");
            return role == "querynode" ? Text(shard, "node", "address") : Text(log, role == "datanode" ? "data_node" : "owner", "address");
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException)
        {
            return null;
        }

        static string? Text(JsonElement json, params string[] path) => path is [] ? json.GetString()
            : json.ValueKind == JsonValueKind.Object && json.TryGetProperty(path[0], out var member) ? Text(member, path[1..])
            : null;
    }

    private List<Relay> LinksOf(ClusterNode node, FaultKind kind) =>
        [.. _links.Where(link => link.Node == node.Name && link.Kind == kind).Select(link => link.Relay)];

    /// <summary>The node's command, with a relay in place of each address that it connects to or advertises.</summary>
    private List<string> ThroughRelays(NodeSpec node, List<NodeSpec> all)
    {
        var (command, role) = (node.Command.ToList(), NodeSpec.RoleOf(node.Name));
        foreach (var peer in all.Where(peer => node.Command.Any(argument => argument.Contains(peer.Address, StringComparison.Ordinal))))
        {
            var relay = Link(new(peer.Ports[0]), peer.Name switch
            {
                "etcd" => FaultKind.CutFromEtcd,
                "minio" => FaultKind.CutFromBucket,
                _ => FaultKind.CutFromCoordinators,
            });
            _links.Add((peer.Name, FaultKind.CutFromPeers, relay));
            command = command.ConvertAll(argument => argument.Replace(peer.Address, relay.Address, StringComparison.Ordinal));
        }

        if (role is "streamingnode" or "querynode" or "logstore")
        {
            command.AddRange(["--roleAdvertise", Advertise(node.Ports[0]).Address]);
        }

        if (role == "logstore")
        {
            var appends = ReservedPorts.Take();
            Advertise(appends);
            command.AddRange(["--logStore.appendPort", $"{appends}"]);
        }

        return command;

        Relay Advertise(int port) => Link(new(port, new(s_advertised, port)), FaultKind.CutFromPeers);

        Relay Link(Relay relay, FaultKind kind)
        {
            _links.Add((node.Name, kind, relay));
            return relay;
        }
    }
}
