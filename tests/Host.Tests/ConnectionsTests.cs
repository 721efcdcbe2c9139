using System.Net;
using System.Net.Sockets;
using Grpc.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Etcd;
using MiniMilvus.Transport;

namespace MiniMilvus.Host.Tests;

public sealed class ConnectionsTests
{
    private static readonly Method<string, string> s_method =
        new(MethodType.Unary, "service", "method", Marshallers.StringMarshaller, Marshallers.StringMarshaller);

    /// <summary>With several, the coordinator runs at one of them.</summary>
    [Theory]
    [InlineData("127.0.0.1:21401")]
    [InlineData("127.0.0.1:21401,127.0.0.1:21402")]
    public async Task Connection_that_was_closed_takes_no_call(string addresses)
    {
        using var connections = new Connections(null as Metadata.Entry);
        var connection = connections.Connect(addresses);
        connections.Close(connection);
        await Assert.ThrowsAsync<ObjectDisposedException>(
            async () => await connection.AsyncUnaryCall(s_method, null, default, "question").ResponseAsync);
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Dialing_waits_while_no_coordinator_listens_and_ends_when_one_does(bool isTarget)
    {
        var (target, other) = (RefusingPort.Take(), RefusingPort.Take());
        var (time, pause) = (new ManualTime(), TimeSpan.FromMilliseconds(25));
        var dialing = new CoordinatorDialer($"{target},{other}", time)
            .ConnectAsync(new DnsEndPoint("127.0.0.1", target.Port), default).AsTask();
        await time.DueWithinAsync(pause);

        using var listener = new TcpListener(isTarget ? target : other);
        listener.Start();
        time.Advance(pause);

        var error = await Record.ExceptionAsync(async () => await (await dialing.WaitAsync(TimeSpan.FromSeconds(30))).DisposeAsync());
        Assert.Equal(isTarget ? null : typeof(SocketException), error?.GetType());
    }

    [Fact]
    public async Task Unreachable_etcd_is_reported_with_its_address_and_the_cause()
    {
        var closed = RefusingPort.Take();
        var options = new EtcdOptions { Endpoints = [$"{closed}"], RequestTimeout = TimeSpan.FromMinutes(1) };

        var error = await Assert.ThrowsAsync<MiniMilvusException>(
            async () => await EtcdMetaStore.OpenAsync(options, TimeProvider.System, default));

        Assert.Equal($"etcd http://{closed}: get of 'open': {RefusingPort.Message}", error.Message);
        Assert.DoesNotContain("connecting to subchannel", error.ToString(), StringComparison.Ordinal);
    }

    [Theory, InlineData(false), InlineData(true)]
    [Trait("Speed", "Slow")]
    public async Task Connection_failure_names_the_role_the_address_and_the_cause(bool asNode)
    {
        var closed = RefusingPort.Take();
        using var connections = Connections.ToRoles("");
        var address = $"{closed}";
        var meta = new RemoteMetaStore(asNode ? connections.ConnectToCoordinator(address) : connections.Connect(address));

        var unary = await Assert.ThrowsAsync<MiniMilvusException>(async () => await meta.GetAsync("key", default));
        var stream = await Assert.ThrowsAsync<MiniMilvusException>(async () => await meta.WatchAsync("", 0, default).FirstAsync());

        Assert.All([unary, stream], e => Assert.Equal(
            (ErrorKind.Unavailable, $"another role does not answer: coordinator at {closed}: {RefusingPort.Message}"),
            (e.Kind, e.Message)));
    }
}
