using System.Net;
using System.Net.Sockets;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Configuration;
using MiniMilvus.Host.Cluster;

namespace MiniMilvus.Host.Tests;

public sealed class ClusterLayoutTests
{
    [Fact]
    public void Cluster_with_etcd_and_MinIO_has_two_of_each_role_and_three_log_stores()
    {
        Assert.Equal(
            "etcd minio coordinator-1 coordinator-2 logstore-1 logstore-2 logstore-3 streamingnode-1 streamingnode-2 "
            + "querynode-1 querynode-2 datanode-1 datanode-2 proxy-1 proxy-2",
            string.Join(' ', Build(etcd: "", s3: "").Select(n => n.Name)));
    }

    [Fact]
    public void Cluster_in_a_folder_has_two_streaming_nodes_unless_its_log_is_local()
    {
        Assert.Equal(2, CountStreamingNodes(Build(null, null)));
        Assert.Equal(1, CountStreamingNodes(Build(null, null, "--woodpecker.storage.type", "default")));

        static int CountStreamingNodes(IReadOnlyList<NodeSpec> nodes) => nodes.Count(n => Value(n, "--roles") == "StreamingNode");
    }

    [Fact]
    public void No_port_is_used_twice_or_outside_the_documented_range()
    {
        var nodes = Build(etcd: "", s3: "", "--grpcPort", "20000", "--woodpecker.replicas", "5");
        var ports = nodes.SelectMany(n => n.Ports).ToList();

        Assert.Equal([20_000, 9091], Node(nodes, "proxy-1").Ports);
        Assert.Equal(ports, ports.Distinct());
        Assert.All(ports.Except([9091]), port => Assert.InRange(port, 20_000, 20_000 + ClusterLayout.PortCount - 1));
    }

    [Fact]
    public void Both_coordinators_can_stand_by_and_every_other_node_knows_both()
    {
        var nodes = Build(null, null);

        Assert.Equal(2, nodes.Count(n => Value(n, "--coordinator.enableActiveStandby") == "true"));
        Assert.All(nodes.Where(n => n.Stage != Stage.Coordinators), n =>
            Assert.Equal($"{Node(nodes, "coordinator-1").Address},{Node(nodes, "coordinator-2").Address}", Value(n, "--coordinator")));
    }

    [Fact]
    public void Settings_reach_every_role_but_do_not_override_its_ports()
    {
        var nodes = Build(null, null, "--proxy.readTimeout", "00:00:07", "--grpcPort", "20000");

        Assert.All(nodes, n => Assert.Equal("00:00:07", Value(n, "--proxy.readTimeout")));
        Assert.Equal("20001", Value(Node(nodes, "proxy-2"), "--grpcPort"));
    }

    [Fact]
    public void Servers_at_an_address_are_used_and_not_started()
    {
        Assert.All(Build("127.0.0.1:1", "http://127.0.0.1:2"), n =>
            Assert.Equal(("127.0.0.1:1", "http://127.0.0.1:2"), (Value(n, "--etcd.endpoints"), Value(n, "--minio.address"))));
    }

    [Fact]
    public void Log_in_the_bucket_needs_no_log_stores() =>
        Assert.DoesNotContain(Build(null, "", "--woodpecker.storage.type", "default"), n => n.Stage == Stage.LogStores);

    [Fact]
    public void Generated_secrets_are_shared_and_stay_off_the_command_line()
    {
        var nodes = Build(null, "", "--common.security.authorizationEnabled", "true");
        var password = Node(nodes, "minio").Environment["MINIO_ROOT_PASSWORD"];
        var secret = Node(nodes, "proxy-1").Environment["MINIMILVUS__RoleSecret"];

        Assert.All(nodes.Skip(1), n => Assert.Equal(
            (password, secret), (n.Environment["MINIMILVUS__Minio__SecretAccessKey"], n.Environment["MINIMILVUS__RoleSecret"])));
        Assert.Empty(nodes.SelectMany(n => n.Command).Intersect([password, secret]));
    }

    [Theory]
    [InlineData("--listen", "0.0.0.0", "setting Listen: expected no value")]
    [InlineData("--logStore.appendPort", "7000", "setting LogStore:AppendPort: expected no value")]
    [InlineData("--grpcPort", "0", "--grpc-port: expected the first of 33 consecutive ports")]
    [InlineData("--grpcPort", "65530", "found 65530")]
    [InlineData("--httpPort", "0", "--http-port: expected a fixed port")]
    [InlineData("--httpPort", "19532", "found 19532, which coordinator-1 uses")]
    public void Setting_that_contradicts_the_layout_is_rejected(string option, string value, string message)
    {
        var error = Assert.Throws<MiniMilvusException>(() => Build(null, null, option, value));
        Assert.Contains(message, error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Port_in_use_is_reported_with_the_node_and_address()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var port = ((IPEndPoint)listener.LocalEndpoint).Port;
        var node = Node(Build(null, null), "querynode-2") with { Command = ProcessLauncher.Self, Ports = [port] };

        var error = Assert.Throws<MiniMilvusException>(() => ProcessLauncher.CheckCanStart(node));
        Assert.StartsWith($"querynode-2 cannot listen on 127.0.0.1:{port}: ", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Missing_program_is_reported_with_the_node_and_address()
    {
        var node = Node(Build("", null), "etcd") with { Command = ["no-such-etcd"] };

        var error = Assert.Throws<MiniMilvusException>(() => ProcessLauncher.CheckCanStart(node));
        Assert.StartsWith("etcd at 127.0.0.1:19545: expected the program 'no-such-etcd'", error.Message, StringComparison.Ordinal);
    }

    private static IReadOnlyList<NodeSpec> Build(string? etcd, string? s3, params string[] settings)
    {
        var values = settings.Chunk(2).Select(s => KeyValuePair.Create(s[0][2..].Replace('.', ':'), (string?)s[1]));
        return new ClusterLayout(Settings.Of(values, "test").Options, ["minimilvus"], settings) { Etcd = etcd, S3 = s3 }.Build();
    }

    private static NodeSpec Node(IReadOnlyList<NodeSpec> nodes, string name) => nodes.Single(n => n.Name == name);

    /// <summary>The last occurrence, which is the one that takes effect.</summary>
    private static string? Value(NodeSpec node, string option) =>
        node.Command.Zip(node.Command.Skip(1)).LastOrDefault(pair => pair.First == option).Second;
}
