using System.Net;
using System.Text.Json;
using MiniMilvus.Core;
using MiniMilvus.Launcher;

namespace MiniMilvus.EndToEnd.Chaos;

/// <summary>
/// etcd, MinIO and two processes of every role on loopback. Every connection between them passes through a <see cref="Relay"/>: each node
/// has its own to the coordinators, etcd and the bucket, and advertises one on 127.0.0.2 to its peers.
/// </summary>
internal sealed class ChaosCluster : IAsyncDisposable
{
    private const string AccessKey = "chaos", SecretKey = "only-the-tests-know";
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

    private readonly int _etcdPort = ReservedPorts.Take();
    private readonly int _minioPort = ReservedPorts.Take();
    private readonly int[] _coordinatorPorts = [ReservedPorts.Take(), ReservedPorts.Take()];
    private readonly List<Relay> _toCoordinator1 = [], _toCoordinator2 = [];
    private readonly List<ChaosNode> _nodes = [];
    private readonly string _folder;
    private readonly bool _hasLogStores;

    /// <param name="hasLogStores">Whether the log is on three log stores instead of in the bucket.</param>
    public ChaosCluster(string folder, bool hasLogStores)
    {
        (_folder, _hasLogStores) = (folder, hasLogStores);
        AddStorage();
        // The coordinators come last, because their partitions cut the relays of the other nodes.
        foreach (var role in (string[])["logstore", "streamingnode", "querynode", "datanode", "proxy", "coordinator"])
        {
            for (var index = 0; index < (role != "logstore" ? 2 : hasLogStores ? 3 : 0); index++)
            {
                AddRole(role, index);
            }
        }
    }

    public IReadOnlyList<ChaosNode> Nodes => _nodes;

    /// <summary>No partition cuts the client addresses.</summary>
    public Target Target => new([.. _nodes.Where(node => node.Role == "proxy").Select(ClientAddressOf)])
    {
        Login = ClusterWorkload.Root,
        ProcessAt = proxy => _nodes.Single(node => node.Port == proxy.Port).Process,
    };

    public static Uri ClientAddressOf(ChaosNode proxy) => new($"http://127.0.0.1:{proxy.Port}");

    /// <returns>The nodes that are not ready, except for one standby coordinator.</returns>
    public async Task<List<string>> NotReadyAsync()
    {
        var nodes = _nodes.FindAll(node => !node.IsAbandoned);
        nodes.ForEach(node => Assert.True(node.ExitCode is null, $"{node.Name} exited with code {node.ExitCode}"));
        var states = await Task.WhenAll(nodes.Select(async node => (node.Name, State: await node.StateAsync(_http))));
        var waiting = states.Where(s => s.State != "ready").ToList();
        return waiting is [{ State: "standby" }] ? []
            : waiting is [] && nodes.Count(node => node.Role == "coordinator") == 2 ? ["both coordinators are ready"]
            : waiting.ConvertAll(s => $"{s.Name}: {s.State}");
    }

    /// <returns>Null while no node of the role serves the fault's shard.</returns>
    public async Task<ChaosNode?> FindVictimAsync(Fault fault)
    {
        var nodes = _nodes.FindAll(node => node.Role == fault.Role);
        if (fault.Role is "streamingnode" or "querynode" or "datanode")
        {
            var address = await FindServerAsync(fault.Role, fault.Index);
            return nodes.Find(node => address?.EndsWith($":{node.Port}", StringComparison.Ordinal) == true);
        }

        return fault.Role != "coordinator" ? nodes[fault.Index % nodes.Count]
            : await nodes[0].StateAsync(_http) == "ready" ? nodes[0] : nodes[1];
    }

    /// <summary>Returns when the fault is in effect, which for SIGTERM is when the node has exited.</summary>
    public static async Task InjectAsync(FaultKind kind, ChaosNode node)
    {
        switch (kind)
        {
            case FaultKind.Kill or FaultKind.Terminate:
                await node.SignalAsync(kind == FaultKind.Kill ? "KILL" : "TERM");
                var code = await node.WaitForExitAsync(s_exitTimeMax);
                Assert.True(code == 0 || kind == FaultKind.Kill, $"{node.Name} exited with code {code} after SIGTERM");
                break;
            case FaultKind.Pause:
                await node.SignalAsync("STOP");
                break;
            default:
                Assert.NotEmpty(node.Links[kind]);
                node.Links[kind].ToList().ForEach(relay => relay.Cut());
                break;
        }
    }

    public static async Task RepairAsync(Fault fault, ChaosNode node)
    {
        switch (fault.Kind)
        {
            case var _ when fault.IsPermanent:
                node.IsAbandoned = true;
                break;
            case FaultKind.Kill or FaultKind.Terminate:
                node.Start();
                break;
            case FaultKind.Pause:
                await node.SignalAsync("CONT");
                break;
            default:
                node.Links[fault.Kind].ToList().ForEach(relay => relay.Heal());
                break;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_nodes.Select(node => node.DisposeAsync().AsTask()));
        foreach (var relay in _nodes.SelectMany(node => node.Links).SelectMany(relays => relays).Distinct())
        {
            relay.Dispose();
        }

        _http.Dispose();
    }

    /// <returns>The address of the node of a role that serves a shard of the workload, according to the cluster view.</returns>
    private async Task<string?> FindServerAsync(string role, int index)
    {
        try
        {
            var page = new Uri(_nodes.First(node => node.Role == "proxy").Health, "/webui/cluster.json");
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

    private void AddStorage()
    {
        var (client, peer) = ($"http://127.0.0.1:{_etcdPort}", $"http://127.0.0.1:{ReservedPorts.Take()}");
        Add("etcd", "etcd", _etcdPort, $"{client}/health", [],
        [
            "etcd", "--data-dir", Path.Combine(_folder, "etcd"), "--initial-cluster", $"default={peer}", "--listen-client-urls", client,
            "--advertise-client-urls", client, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
        ]);
        Add("minio", "minio", _minioPort, $"http://127.0.0.1:{_minioPort}/minio/health/cluster", [],
            ["minio", "server", Path.Combine(_folder, "minio"), "--address", $"127.0.0.1:{_minioPort}", "--certs-dir", "certs"],
            ("MINIO_ROOT_USER", AccessKey), ("MINIO_ROOT_PASSWORD", SecretKey), ("MINIO_BROWSER", "off"), ("MINIO_UPDATE", "off"));
    }

    private void AddRole(string role, int index)
    {
        var (name, health) = ($"{role}-{index + 1}", ReservedPorts.Take());
        var port = role == "coordinator" ? _coordinatorPorts[index] : ReservedPorts.Take();
        var links = new List<(FaultKind Kind, Relay Relay)>();
        List<string> command =
        [
            ServerProcess.Runner, ServerProcess.Executable, "run", "--exit-on-stdin-close", "--roles", role,
            "--data", Path.Combine(_folder, name),
            "--http-port", $"{health}", "--storageType", "remote", "--minio.cloudProvider", "minio", "--minio.accessKeyId", AccessKey,
            "--minio.secretAccessKey", SecretKey, "--minio.address", $"http://{Link(FaultKind.CutFromBucket, new(_minioPort)).Address}",
            .. ClusterWorkload.LoginSettings, .. ClusterWorkload.RoleSecret,
            .. s_settings, .. _hasLogStores ? ["--woodpecker.storage.type", "quorum"] : Array.Empty<string>(),
            .. role == "proxy" ? ["--grpc-port", $"{port}"] : new[] { "--grpc-port", "0", "--rolePort", $"{port}" },
        ];
        if (role == "coordinator")
        {
            links.AddRange((index == 0 ? _toCoordinator1 : _toCoordinator2).Select(relay => (FaultKind.CutFromPeers, relay)));
            command.AddRange(["--coordinator.enableActiveStandby", "true", "--metaType", "etcd"]);
            command.AddRange(["--etcd.endpoints", Link(FaultKind.CutFromEtcd, new(_etcdPort)).Address]);
        }
        else
        {
            _toCoordinator1.Add(Link(FaultKind.CutFromCoordinators, new(_coordinatorPorts[0])));
            _toCoordinator2.Add(Link(FaultKind.CutFromCoordinators, new(_coordinatorPorts[1])));
            command.AddRange(["--coordinator", $"{_toCoordinator1[^1].Address},{_toCoordinator2[^1].Address}"]);
        }

        if (role is "streamingnode" or "querynode" or "logstore")
        {
            command.AddRange(["--roleAdvertise", Link(FaultKind.CutFromPeers, new(port, new(s_advertised, port))).Address]);
        }

        if (role == "logstore")
        {
            var appends = ReservedPorts.Take();
            Link(FaultKind.CutFromPeers, new(appends, new(s_advertised, appends)));
            command.AddRange(["--logStore.appendPort", $"{appends}"]);
        }

        Add(role, name, port, $"http://127.0.0.1:{health}/healthz", links, command);

        Relay Link(FaultKind kind, Relay relay)
        {
            links.Add((kind, relay));
            return relay;
        }
    }

    private void Add(string role, string name, int port, string health, List<(FaultKind Kind, Relay Relay)> links, List<string> command,
        params (string Name, string Value)[] environment)
    {
        var start = ClusterWorkload.WithDefaultEnvironment(Tools.StartInfo(command[0], command.Skip(1), _folder));
        start.RedirectStandardInput = true;
        Array.ForEach(environment, variable => start.Environment[variable.Name] = variable.Value);
        _nodes.Add(new ChaosNode(role, name, start, new Uri(health), Path.Combine(_folder, $"{name}.log"))
        {
            Port = port,
            Links = links.ToLookup(link => link.Kind, link => link.Relay),
        });
    }
}
