using System.Net;
using System.Net.Sockets;
using Grpc.Core;
using MiniMilvus.Launcher;

namespace MiniMilvus.Client.Tests;

public sealed class ReconnectTests
{
    [Fact]
    public async Task Call_after_a_refused_one_connects_without_waiting_for_a_backoff()
    {
        var endpoint = new IPEndPoint(IPAddress.Loopback, ReservedPorts.Take());
        using var client = new MilvusClient(new Uri($"http://{endpoint}"), new MilvusClientOptions { Retry = new() { MaxAttempts = 1 } });
        var refused = await Assert.ThrowsAsync<RpcException>(() => client.HasCollectionAsync("c"));
        Assert.Equal(StatusCode.Unavailable, refused.StatusCode);

        using var restarted = new TcpListener(endpoint);
        restarted.Start();
        var (accepted, call) = (restarted.AcceptSocketAsync(), client.HasCollectionAsync("c"));

        Assert.Same(accepted, await Task.WhenAny(accepted, call));
        (await accepted).Dispose();
        await Assert.ThrowsAsync<RpcException>(() => call);
    }
}
