using System.Net;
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
        "--woodpecker.logstore.retentionPolicy.ttl", "00:00:05", "--coordinator.pChannels", "2",
    ];

    private readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(5) };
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

    /// <summary>The client addresses, which no partition cuts.</summary>
    public List<Uri> Proxies { get; } = [];

    /// <returns>The nodes that are not ready, except for one standby coordinator.</returns>
    public async Task<List<string>> NotReadyAsync()
    {
        _nodes.ForEach(node => Assert.True(node.ExitCode is null, $"{node.Name} exited with code {node.ExitCode}"));
        var states = await Task.WhenAll(_nodes.Select(async node => (node.Name, State: await node.StateAsync(_http))));
        var waiting = states.Where(s => s.State != "ready").ToList();
        return waiting is [{ State: "standby" }] ? []
            : waiting is [] ? ["both coordinators are ready"]
            : waiting.ConvertAll(s => $"{s.Name}: {s.State}");
    }

    public async Task<ChaosNode> TargetOfAsync(Fault fault)
    {
        var nodes = _nodes.FindAll(node => node.Role == fault.Role);
        return fault.Role != "coordinator" ? nodes[fault.Index % nodes.Count]
            : await nodes[0].StateAsync(_http) == "ready" ? nodes[0] : nodes[1];
    }

    /// <summary>Injects a fault, waits for its duration, and repairs it.</summary>
    public static async Task InjectAsync(Fault fault, ChaosNode node)
    {
        switch (fault.Kind)
        {
            case FaultKind.Kill or FaultKind.Terminate:
                await node.SignalAsync(fault.Kind == FaultKind.Kill ? "KILL" : "TERM");
                await Task.Delay(fault.Duration);
                var code = await node.WaitForExitAsync(s_exitTimeMax);
                Assert.True(code == 0 || fault.Kind == FaultKind.Kill, $"{node.Name} exited with code {code} after SIGTERM");
                node.Start();
                break;
            case FaultKind.Pause:
                await node.SignalAsync("STOP");
                await Task.Delay(fault.Duration);
                await node.SignalAsync("CONT");
                break;
            default:
                var relays = node.Links[fault.Kind].ToList();
                Assert.NotEmpty(relays);
                relays.ForEach(relay => relay.Cut());
                await Task.Delay(fault.Duration);
                relays.ForEach(relay => relay.Heal());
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

    private void AddStorage()
    {
        var (client, peer) = ($"http://127.0.0.1:{_etcdPort}", $"http://127.0.0.1:{ReservedPorts.Take()}");
        Add("etcd", "etcd", $"{client}/health", [],
        [
            "etcd", "--data-dir", Path.Combine(_folder, "etcd"), "--initial-cluster", $"default={peer}", "--listen-client-urls", client,
            "--advertise-client-urls", client, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
        ]);
        Add("minio", "minio", $"http://127.0.0.1:{_minioPort}/minio/health/cluster", [],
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

        if (role == "proxy")
        {
            Proxies.Add(new Uri($"http://127.0.0.1:{port}"));
        }

        Add(role, name, $"http://127.0.0.1:{health}/healthz", links, command);

        Relay Link(FaultKind kind, Relay relay)
        {
            links.Add((kind, relay));
            return relay;
        }
    }

    private void Add(string role, string name, string health, List<(FaultKind Kind, Relay Relay)> links, List<string> command,
        params (string Name, string Value)[] environment)
    {
        var start = Tools.StartInfo(command[0], command.Skip(1), _folder);
        start.RedirectStandardInput = true;
        Array.ForEach(environment, variable => start.Environment[variable.Name] = variable.Value);
        _nodes.Add(new ChaosNode(role, name, start, new Uri(health), Path.Combine(_folder, $"{name}.log"))
        {
            Links = links.ToLookup(link => link.Kind, link => link.Relay),
        });
    }
}
