using System.Net;
using System.Security.Cryptography;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Deployment;

namespace MiniMilvus.Host.Cluster;

/// <summary>
/// Decides which processes make up a local cluster, with their ports and arguments. Ports are fixed offsets from the gRPC port, so a
/// restarted node keeps its address.
/// </summary>
/// <param name="server">The command that runs <c>minimilvus</c>.</param>
/// <param name="settings">The user's settings as command-line arguments, for every role.</param>
internal sealed class ClusterLayout(HostOptions options, IReadOnlyList<string> server, IReadOnlyList<string> settings)
{
    /// <summary>The number of consecutive ports that a cluster may use, starting at the gRPC port.</summary>
    public const int PortCount = MinioOffset + 1;

    private const int HttpOffset = 16;
    private const int ProxyOffset = 0, CoordinatorOffset = 2, StreamingNodeOffset = 4, QueryNodeOffset = 6, DataNodeOffset = 8;
    private const int LogStoreOffset = 10, EtcdOffset = 15, MinioOffset = 32;
    private const int NodesPerRole = 2;
    private const int SecretDigits = 32;

    private static readonly string[] s_managedSettings =
        ["Roles", "Listen", "RoleListen", "RoleAdvertise", "RolePort", "CoordinatorAddress", "LogStore.AppendPort"];

    /// <summary>Null: no etcd is requested. Empty: start one. Otherwise, the endpoints of a running etcd.</summary>
    public string? Etcd { get; init; }

    /// <summary>Null: no S3 server is requested. Empty: start MinIO. Otherwise, the address of a running server.</summary>
    public string? S3 { get; init; }

    private string Folder => Path.GetFullPath(options.DataFolder);

    private bool HasBucket => S3 is not null || DeploymentPlan.Of(options).HasBucket;

    private bool HasLogStores => options.Woodpecker.IsReplicated || !options.Given.Contains("options.Woodpecker.Storage");

    public static string AddressOf(int port) => FormattableString.Invariant($"127.0.0.1:{port}");

    /// <summary>The slot that proxy-1 leaves unused, or any free port if <c>--http-port</c> names that slot.</summary>
    public static int PagePortOf(HostOptions options) => options.GrpcPort + HttpOffset is var port && port != options.HttpPort ? port : 0;

    public IReadOnlyList<NodeSpec> Build()
    {
        Validate();
        var (nodes, shared, secrets) = (new List<NodeSpec>(), new List<string>(settings), new Dictionary<string, string>());
        if (Etcd is "")
        {
            nodes.Add(EtcdNode());
        }

        if (Etcd is not null)
        {
            shared.AddRange(["--metaType", "etcd", "--etcd.endpoints", Etcd is "" ? nodes[^1].Address : Etcd]);
        }

        if (S3 is "")
        {
            var (user, password) = (OrRandom(options.Minio.AccessKeyId), OrRandom(options.Minio.SecretAccessKey));
            (secrets["MINIMILVUS__Minio__AccessKeyId"], secrets["MINIMILVUS__Minio__SecretAccessKey"]) = (user, password);
            nodes.Add(MinioNode(user, password));
            shared.AddRange(["--minio.cloudProvider", "minio"]);
        }

        if (S3 is not null)
        {
            shared.AddRange(["--storageType", "remote", "--minio.address", S3 is "" ? $"http://{nodes[^1].Address}" : S3]);
        }

        if (HasLogStores)
        {
            shared.AddRange(["--woodpecker.storage.type", "quorum"]);
        }

        if (options.Security.AuthorizationEnabled)
        {
            secrets["MINIMILVUS__RoleSecret"] = OrRandom(options.RoleSecret);
        }

        // A log in a local folder has a single streaming node.
        (Roles Role, Stage Stage, int Offset, int Count)[] roles =
        [
            (Roles.Coordinator, Stage.Coordinators, CoordinatorOffset, NodesPerRole),
            (Roles.LogStore, Stage.LogStores, LogStoreOffset, HasLogStores ? options.Woodpecker.Replicas : 0),
            (Roles.StreamingNode, Stage.Workers, StreamingNodeOffset, HasBucket || HasLogStores ? NodesPerRole : 1),
            (Roles.QueryNode, Stage.Workers, QueryNodeOffset, NodesPerRole),
            (Roles.DataNode, Stage.Workers, DataNodeOffset, NodesPerRole),
            (Roles.Proxy, Stage.Proxies, ProxyOffset, NodesPerRole),
        ];
        nodes.AddRange(
            from r in roles
            from i in Enumerable.Range(0, r.Count)
            select RoleNode(r.Role, i + 1, r.Stage, Port(r.Offset + i), shared) with { Environment = secrets });
        var clash = nodes.Find(n => n.Ports[0] != options.GrpcPort && n.Ports.Contains(options.HttpPort));
        return clash is null && options.HttpPort != options.GrpcPort ? nodes : throw MiniMilvusException.Invalid(
            $"--http-port: expected a port of its own, found {options.HttpPort}, which {clash?.Name ?? "proxy-1"} uses");
    }

    private void Validate()
    {
        if (Array.Find(s_managedSettings, s => options.Given.Contains($"options.{s}")) is { } managed)
        {
            throw MiniMilvusException.Invalid(
                $"setting {managed.Replace('.', ':')}: expected no value, because `cluster up` chooses the role and address of each node");
        }

        const int FirstPortMax = IPEndPoint.MaxPort - PortCount + 1;
        if (options.GrpcPort is 0 or > FirstPortMax)
        {
            throw MiniMilvusException.Invalid(
                $"--grpc-port: expected the first of {PortCount} consecutive ports, 1 to {FirstPortMax}, found {options.GrpcPort}");
        }

        if (options.HttpPort == 0)
        {
            throw MiniMilvusException.Invalid("--http-port: expected a fixed port for the health checks of proxy-1, found 0");
        }
    }

    private NodeSpec RoleNode(Roles role, int number, Stage stage, int port, List<string> shared)
    {
        var name = $"{role.ToString().ToLowerInvariant()}-{number}";
        var http = port == options.GrpcPort ? options.HttpPort : port + HttpOffset;
        var coordinators = string.Join(',', Enumerable.Range(CoordinatorOffset, NodesPerRole).Select(i => AddressOf(Port(i))));
        // The node's own settings come last and by key, so that they override the user's.
        string[] command =
        [
            .. server, "run", "--exit-on-stdin-close", "--roles", $"{role}", .. shared,
            "--dataFolder", role == Roles.LogStore ? Path.Combine(Folder, $"store-{number}") : Folder,
            "--httpPort", $"{http}",
            .. role == Roles.Proxy ? ["--grpcPort", $"{port}"] : new[] { "--grpcPort", "0", "--rolePort", $"{port}" },
            .. role == Roles.Coordinator ? ["--coordinator.enableActiveStandby", "true"] : new[] { "--coordinator", coordinators },
        ];
        return new(name, stage, command, [port, http], new($"http://{AddressOf(http)}/healthz"));
    }

    private NodeSpec EtcdNode()
    {
        int[] ports = [Port(EtcdOffset), Port(EtcdOffset + HttpOffset)];
        var (client, peer) = ($"http://{AddressOf(ports[0])}", $"http://{AddressOf(ports[1])}");
        string[] command =
        [
            "etcd", "--data-dir", Path.Combine(Folder, "etcd"), "--initial-cluster", $"default={peer}",
            "--listen-client-urls", client, "--advertise-client-urls", client,
            "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
            "--auto-compaction-mode", "periodic", "--auto-compaction-retention", "5m",
        ];
        return new("etcd", Stage.Storage, command, ports, new($"{client}/health"));
    }

    private NodeSpec MinioNode(string user, string password)
    {
        var (folder, address) = (Path.Combine(Folder, "minio"), AddressOf(Port(MinioOffset)));
        string[] command = ["minio", "server", Path.Combine(folder, "data"), "--address", address, "--certs-dir", $"{folder}/certs"];
        return new("minio", Stage.Storage, command, [Port(MinioOffset)], new($"http://{address}/minio/health/cluster"))
        {
            Environment = new Dictionary<string, string>
            {
                ["MINIO_ROOT_USER"] = user, ["MINIO_ROOT_PASSWORD"] = password, ["MINIO_BROWSER"] = "off", ["MINIO_UPDATE"] = "off",
            },
        };
    }

    private int Port(int offset) => options.GrpcPort + offset;

    private static string OrRandom(string secret) => secret.Length > 0 ? secret : RandomNumberGenerator.GetHexString(SecretDigits);
}
