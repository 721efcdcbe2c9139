using System.Net;
using System.Net.Sockets;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Grpc.Net.Client;
using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Contracts.Internal.Coordinator;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Schema;
using MiniMilvus.Engine.Composition;
using MiniMilvus.Engine.Configuration;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Host.Cli;
using MiniMilvus.Host.Security;
using MiniMilvus.Host.Wiring;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Transport;

namespace MiniMilvus.Host.Tests;

/// <summary>A misconfigured node ends with one line instead of waiting, and the coordinator continues to serve the others.</summary>
public sealed class ClusterJoinTests(SecuredCoordinator coordinator) : IClassFixture<SecuredCoordinator>
{
    private HostOptions Node => coordinator.Node;

    [Theory]
    [InlineData("current")]
    [InlineData("alternate")]
    public async Task Node_with_either_secret_registers_its_version(string secret)
    {
        await using var node = await MiniMilvusServer.StartAsync(Node with { RoleSecret = secret }, default);
        using var verb = Commands.Of(Node, TextWriter.Null).Connect();
        var meta = verb.ConnectMetadata(coordinator.Address);
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        NodeSession? session;
        while ((session = (await meta.RangeAsync(CatalogKeys.SessionPrefix, limit.Token)).Entries.Select(CatalogCodec.Session)
            .FirstOrDefault(s => s.Address == node.RoleAddress)) is null)
        {
            await Task.Delay(20, limit.Token);
        }

        Assert.Equal(ProtocolVersion.Current, session.Version);
    }

    [Theory]
    [InlineData("a guess", "another")]
    [InlineData("", "none")]
    public Task Wrong_secret_is_rejected(string secret, string found) => AssertRejectedAsync(
        Node with { RoleSecret = secret },
        $"coordinator at {coordinator.Address}: expected the RoleSecret of this deployment, found {found}");

    [Fact]
    public Task Plaintext_node_is_rejected() => AssertRejectedAsync(Node with { Security = new() }, "found a plaintext connection");

    [Fact]
    public async Task Certificates_of_another_authority_are_rejected_in_both_directions()
    {
        using var other = new CertificateFolder();
        var stranger = Node with { InternalTls = SecuredCoordinator.With(other).InternalTls };
        var reason = $"coordinator at {coordinator.Address}: expected a valid certificate for servers and clients";
        await AssertRejectedAsync(stranger, reason);

        // Now the node trusts the coordinator, and only the coordinator can object.
        await File.AppendAllTextAsync(other.Authority, "\n" + await File.ReadAllTextAsync(coordinator.Certificates.Authority));
        await AssertRejectedAsync(stranger, reason);
    }

    [Fact]
    public async Task Client_without_a_certificate_is_rejected_although_it_has_the_secret()
    {
        var trust = RoleTls.Load(Node, TimeProvider.System)!.ServerOptions(_ => true).CertificateChainPolicy;
        using var handler = new SocketsHttpHandler { UseProxy = false, SslOptions = { CertificateChainPolicy = trust } };
        using var channel = GrpcChannel.ForAddress($"https://{coordinator.Address}", new() { HttpHandler = handler });
        var meta = new RemoteMetaStore(channel.Intercept(_ =>
            new Metadata { CallerHeaders.OwnVersion, { Connections.SecretHeader, "current" } }));

        var e = await Assert.ThrowsAsync<MiniMilvusException>(async () => await meta.GetAsync("key", default));

        Assert.EndsWith("expected a certificate, found none", e.Message);
    }

    [Fact]
    public async Task Own_certificate_is_checked_before_connecting()
    {
        using var other = new CertificateFolder();
        await AssertRejectedAsync(
            Node with { InternalTls = Node.InternalTls with { Sni = "roles" } },
            "'): expected a certificate for 'roles' (InternalTls:Sni), found one for 'localhost'");
        await AssertRejectedAsync(
            Node with { InternalTls = Node.InternalTls with { CaPemPath = other.Authority } }, "'): expected a valid certificate");
        await AssertRejectedAsync(Node with { InternalTls = new() }, "setting InternalTls:ServerPemPath: expected a PEM file");
        other.SignServer(until: DateTimeOffset.UtcNow.AddHours(-1));
        await AssertRejectedAsync(Node with { InternalTls = SecuredCoordinator.With(other).InternalTls }, "that is valid now");
    }

    [Fact]
    public async Task Storage_and_calls_of_another_cluster_are_rejected()
    {
        var folder = new TemporaryFolder();
        using var foreign = new MemoryMetaStore(TimeProvider.System);
        var objects = await LocalObjectStore.OpenAsync(new RealDisk(folder.Path), "objects", "test", _ => true, default);
        await DeploymentMark.RequireAsync(foreign, objects, "folder", "other", _ => new(false), default);
        await AssertRejectedAsync(Node with { DataFolder = folder.Path }, "belongs to deployment other; expected the storage");
        folder.Delete();

        using var connections = Connections.ToRoles("current", RoleTls.Load(Node, TimeProvider.System));
        connections.Cluster = "other";
        var meta = new RemoteMetaStore(connections.Connect(coordinator.Address));
        var e = await Assert.ThrowsAsync<MiniMilvusException>(async () => await meta.GetAsync("key", default));
        Assert.Equal(ErrorKind.Invalid, e.Kind);
        Assert.Matches($"^coordinator at {coordinator.Address} rejected .*: expected deployment .+, found other$", e.Message);
    }

    [Fact]
    public async Task Port_in_use_is_named()
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        var port = ((IPEndPoint)taken.LocalEndpoint).Port;
        await AssertRejectedAsync(Node with { RolePort = port }, $"127.0.0.1:{port}: address already in use", ErrorKind.Conflict);
    }

    [Fact]
    public async Task Plaintext_coordinator_rejects_a_TLS_node_an_older_caller_and_a_format_above_the_cluster_version()
    {
        var folder = new TemporaryFolder();
        var options = new HostOptions { Roles = Roles.Coordinator, DataFolder = folder.Path, GrpcPort = 0, HttpPort = 0 };
        await using (var plain = await MiniMilvusServer.StartAsync(options with { LogToConsole = false }, default))
        {
            await AssertRejectedAsync(Node with { CoordinatorAddress = plain.RoleAddress }, "found a port without it");

            using var channel = GrpcChannel.ForAddress($"http://{plain.RoleAddress}");
            var e = await Assert.ThrowsAsync<MiniMilvusException>(
                () => ClusterJoin.RunAsync(channel.CreateCallInvoker(), TimeProvider.System, default));
            Assert.Equal(
                (ErrorKind.Invalid, $"coordinator at {plain.RoleAddress} rejected the process at 127.0.0.1: "
                    + $"expected protocol version {ProtocolVersion.Current} or later, found 1; upgrade this process"),
                (e.Kind, e.Message));

            using var connections = Connections.ToRoles("");
            var invoker = connections.Connect(plain.RoleAddress);
            await SetClusterVersionAsync(invoker, 7);
            var field = new FieldSchema { Id = new(101), Name = "f", Type = DataType.VarChar, AnalyzerVersion = 4 };
            var remote = new RemoteCoordinator(invoker, TimeProvider.System, _ => { }, NullLogger.Instance);
            e = await Assert.ThrowsAsync<MiniMilvusException>(() => remote.ExecuteAsync(new AddField("d", "c", field), default).AsTask());
            Assert.Contains("expected cluster version 8, found 7", e.Message);
            Assert.Null(e.InnerException); // The node checks before it calls, because the coordinator may be older.

            var json = System.Text.Json.JsonSerializer.Serialize(new AddField("d", "c", field), CatalogJson.Default.DdlCommand);
            var request = new ExecuteRequest { Command = ByteString.CopyFromUtf8(json) };
            var client = new CoordinatorService.CoordinatorServiceClient(invoker);
            Assert.Equal(e.Message, (await Assert.ThrowsAsync<RpcException>(async () => await client.ExecuteAsync(request))).Status.Detail);
        }

        folder.Delete();
    }

    [Fact]
    public async Task Node_does_not_join_a_cluster_below_the_oldest_version()
    {
        var folder = new TemporaryFolder();
        var options = new HostOptions { Roles = Roles.Coordinator, DataFolder = folder.Path, GrpcPort = 0, HttpPort = 0 };
        await using (var server = await MiniMilvusServer.StartAsync(options with { LogToConsole = false }, default))
        {
            using var connections = Connections.ToRoles("");
            var invoker = connections.Connect(server.RoleAddress);
            await SetClusterVersionAsync(invoker, 7);
            Assert.Equal("here", await ClusterJoin.RunAsync(invoker, TimeProvider.System, default));

            await SetClusterVersionAsync(invoker, 6);
            var e = await Assert.ThrowsAsync<MiniMilvusException>(() => ClusterJoin.RunAsync(invoker, TimeProvider.System, default));
            Assert.Equal(ErrorKind.Invalid, e.Kind);
            Assert.StartsWith("expected cluster version 7 or later, found 6", e.Message);
        }

        folder.Delete();
    }

    [Theory]
    [InlineData("RoleSecret", "from a file\n", "printable ASCII")]
    [InlineData("AlternateRoleSecret", "alone", "no value, because RoleSecret has none")]
    [InlineData("InternalTls:Sni", "not a name", "a DNS name")]
    public void Unusable_setting_is_rejected(string key, string value, string expected)
    {
        var e = Assert.Throws<MiniMilvusException>(() => Settings.Of([new(key, value), new("CoordinatorAddress", "host:1")], "test"));
        Assert.StartsWith($"setting {key} (test): expected {expected}", e.Message);
    }

    private static async Task SetClusterVersionAsync(CallInvoker invoker, int version)
    {
        var mark = new DeploymentMark.Mark("here", IsPlaced: true, version).Encode();
        await new RemoteMetaStore(invoker).TransactAsync([], [new MetaOperation.Put(DeploymentMark.MetaKey, mark)], default);
    }

    private async Task AssertRejectedAsync(HostOptions node, string reason, ErrorKind kind = ErrorKind.Invalid)
    {
        using var printed = new StringWriter();
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        var e = await Assert.ThrowsAsync<MiniMilvusException>(() => RunVerb.ServeAsync(node, printed, printed, limit.Token));
        Assert.Contains(reason, e.Message);
        Assert.Matches($@"^QueryNode at 127\.0\.0\.1(:\d+)? \(coordinator {node.CoordinatorAddress}\) cannot start: [^\n]+$", e.Message);
        Assert.Equal((kind, ""), (e.Kind, printed.ToString()));

        using var verb = Commands.Of(Node, TextWriter.Null).Connect();
        Assert.NotNull(await DeploymentMark.FindIdAsync(verb.ConnectMetadata(coordinator.Address), limit.Token));
    }
}
