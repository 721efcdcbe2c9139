using MiniMilvus.EndToEnd.Chaos;
using MiniMilvus.Experiments;
using MiniMilvus.Host.Cluster;
using MiniMilvus.Launcher;

namespace MiniMilvus.EndToEnd;

/// <summary>The nodes of the chaos and restart tests.</summary>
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

    /// <summary>Runs the server under test as in production.</summary>
    public static NodeSpec With(this NodeSpec node, string[] settings) => node with
    {
        Command = [.. ServerProgram.Command(ServerProcess.Executable), .. node.Command, .. settings],
        Environment = new Dictionary<string, string>(node.Environment) { ["MINIMILVUS_POISON"] = "0", ["MINIMILVUS_REHEARSE"] = "1" },
    };

    public static Uri Address(this ClusterNode node) => new($"http://{node.Spec.Address}");

    /// <summary>The proxies among the nodes.</summary>
    public static Target TargetOf(List<ClusterNode> nodes) => new([.. nodes.Where(n => n.Role == "proxy").Select(Address)])
    {
        Login = ClusterWorkload.Root,
        ProcessAt = proxy => nodes.Where(node => node.Address() == proxy).Select(node => $"{node.Name}#{node.Starts}").Single(),
    };
}
