using MiniMilvus.EndToEnd.Chaos;
using MiniMilvus.Experiments;
using MiniMilvus.Host.Cluster;
using MiniMilvus.Launcher;

namespace MiniMilvus.EndToEnd;

/// <summary>The nodes of the chaos and upgrade tests.</summary>
internal static class TestNodes
{
    /// <summary>The nodes of <c>minimilvus cluster up</c>, with logins and three log stores. Their commands lack the server.</summary>
    /// <param name="hasServices">Whether etcd and MinIO replace the shared folder.</param>
    public static IReadOnlyList<NodeSpec> Layout(string folder, bool hasServices)
    {
        new ClusterFolder(folder).Acquire().Dispose();
        var (port, service) = (ReservedPorts.Take(ClusterLayout.PortCount + 1), hasServices ? "" : null);
        var options = new Host.HostOptions { DataFolder = folder, GrpcPort = port, HttpPort = port + ClusterLayout.PortCount };
        string[] settings = [.. ClusterWorkload.LoginSettings, .. ClusterWorkload.RoleSecret];
        return new ClusterLayout(options, server: [], settings) { Etcd = service, S3 = service }.Build();
    }

    /// <summary>Runs as in production. The rehearsal of an earlier release is not under test, so only long runs pay for it.</summary>
    public static NodeSpec On(this NodeSpec node, string server, params string[] settings) => node with
    {
        Command = [.. ServerProgram.Command(server), .. node.Command, .. settings],
        Environment = new Dictionary<string, string>(node.Environment)
        {
            ["MINIMILVUS_POISON"] = "0",
            ["MINIMILVUS_REHEARSE"] = server == ServerProcess.Executable || Tools.IsLong ? "1" : "0",
        },
    };

    public static bool IsCurrentRelease(this ClusterNode node) => node.Spec.Command.Contains(Path.GetFullPath(ServerProcess.Executable));

    public static Uri Address(this ClusterNode node) => new($"http://{node.Spec.Address}");

    /// <summary>The proxies among the nodes.</summary>
    public static Target TargetOf(List<ClusterNode> nodes) => new([.. nodes.Where(n => n.Role == "proxy").Select(Address)])
    {
        Login = ClusterWorkload.Root,
        ProcessAt = proxy => nodes.Single(n => n.Address() == proxy) is var node && node.IsCurrentRelease()
            ? $"{node.Name}#{node.Starts}"
            : null,
    };
}
