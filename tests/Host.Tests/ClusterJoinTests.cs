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
        Assert.Matches($"^server at {coordinator.Address} rejected .*: expected deployment .+, found other$", e.Message);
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
    public async Task Plaintext_cluster_rejects_a_TLS_node_and_every_other_protocol_version()
    {
        var folder = new TemporaryFolder();
        var options = TestHost.In(folder.Path) with { Roles = Roles.Coordinator };
        await using (var plain = await MiniMilvusServer.StartAsync(options, default))
        {
            await AssertRejectedAsync(Node with { CoordinatorAddress = plain.RoleAddress }, "found a port without it");

            // A proxy that outlives an upgrade still knows the addresses of the nodes.
            await using var node = await MiniMilvusServer.StartAsync(
                options with { Roles = Roles.QueryNode, CoordinatorAddress = plain.RoleAddress }, default);
            await AssertOlderCallerIsRejectedAsync(plain.RoleAddress, older => ClusterJoin.RunAsync(older, TimeProvider.System, default));
            await AssertOlderCallerIsRejectedAsync(
                node.RoleAddress, older => new RemoteQueryNode(older).GetLoadStatusAsync(default, default).AsTask());

            using var connections = Connections.ToRoles("");
            var invoker = connections.Connect(plain.RoleAddress);
            await SetClusterVersionAsync(invoker, 8);
            var e = await Assert.ThrowsAsync<MiniMilvusException>(() => ClusterJoin.RunAsync(invoker, TimeProvider.System, default));
            Assert.Equal(ErrorKind.Invalid, e.Kind);
            Assert.StartsWith("the coordinator is of another release: expected protocol version 9, found 8", e.Message);
        }

        folder.Delete();

        static async Task AssertOlderCallerIsRejectedAsync(string address, Func<CallInvoker, Task> call)
        {
            using var channel = GrpcChannel.ForAddress($"http://{address}");
            var e = await Assert.ThrowsAsync<MiniMilvusException>(() => call(channel.CreateCallInvoker()));
            Assert.Equal(ErrorKind.Invalid, e.Kind);
            Assert.StartsWith($"server at {address} rejected the process at 127.0.0.1: expected protocol version 9, found 1", e.Message);
        }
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
