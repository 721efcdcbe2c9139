using System.Net;
using System.Net.Sockets;
using MiniMilvus.Core.Errors;
using MiniMilvus.Host.Cluster;
using MiniMilvus.Storage;

namespace MiniMilvus.Host.Tests;

public sealed class LinkRelayTests : IAsyncDisposable
{
    private readonly TcpListener _store = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromMinutes(2));
    private readonly List<Socket> _sockets = [];
    private readonly DnsEndPoint _address;
    private readonly LinkCuts _cuts;
    private readonly LinkRelay _relay;
    private readonly string _first, _second;

    public LinkRelayTests()
    {
        _store.Start();
        _address = new("127.0.0.1", ((IPEndPoint)_store.LocalEndpoint).Port);
        NodeSpec[] nodes = [Node("proxy-1", 1), Node("proxy-2", 2), Node("minio", _address.Port) with { Stage = Stage.Storage }];
        _cuts = new(nodes);
        _relay = new(nodes, _cuts);
        (_first, _second) = (RelayOf(nodes[0]), RelayOf(nodes[1]));

        static NodeSpec Node(string name, int port) => new(name, Stage.Proxies, [], [port], new($"http://127.0.0.1:{port}"));
        string RelayOf(NodeSpec node) => _relay.Attach(node).Environment[PeerDialer.RelayVariable];
    }

    [Fact]
    public async Task Silent_cut_holds_data_closes_and_new_connections_until_the_repair()
    {
        var (client, server) = await ConnectAsync(_first);
        var other = await ConnectAsync(_second);
        _cuts.Cut("proxy-1", "minio", isRefused: false);

        client.Send([7]);
        server.Shutdown(SocketShutdown.Send);
        var (data, close, connecting) = (ReadAsync(server), ReadAsync(client), ConnectAsync(_first));
        for (byte i = 0; i < 200; i++)
        {
            other.Client.Send([i]);
            Assert.Equal(i, await ReadAsync(other.Server));
        }

        Assert.False(data.IsCompleted || close.IsCompleted || connecting.IsCompleted);
        _cuts.Repair("proxy", LinkCuts.All);
        Assert.Equal((7, -1), (await data, await close));
        await connecting;
    }

    [Fact]
    public async Task Refused_cut_ends_connections_and_refuses_new_ones_until_the_repair()
    {
        var (client, server) = await ConnectAsync(_first);

        _cuts.Cut(LinkCuts.All, "minio", isRefused: true);

        Assert.Equal((-1, -1), (await ReadAsync(client), await ReadAsync(server)));
        await AssertRefusedAsync(_first);
        Assert.Equal(ErrorKind.Conflict, Assert.Throws<MiniMilvusException>(() => _cuts.Repair("proxy-1", "minio")).Kind);
        _cuts.Repair(LinkCuts.All, LinkCuts.All);
        await ConnectAsync(_first);
    }

    [Fact]
    public async Task Dead_peer_closes_and_refuses_as_without_a_relay()
    {
        var (client, server) = await ConnectAsync(_first);
        using var closed = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        closed.Bind(new IPEndPoint(IPAddress.Loopback, 0));

        server.Close(timeout: 0);

        Assert.Equal(-1, await ReadAsync(client));
        await AssertRefusedAsync(_first, new("127.0.0.1", ((IPEndPoint)closed.LocalEndPoint!).Port));
    }

    [Fact]
    public async Task Cut_covers_a_second_port_of_the_peer()
    {
        _cuts.Cut("proxy-1", "proxy-2", isRefused: true);

        await AssertRefusedAsync(_first, peerPort: 2);
    }

    [Fact]
    public Task Unknown_ticket_is_refused() => AssertRefusedAsync($"{_first[..^1]}x");

    [Theory]
    [InlineData("proxy-3", "minio")]
    [InlineData("proxy-1", "")]
    [InlineData("proxy-1", "proxy-1")]
    [InlineData("minio", "proxy-1")]
    public void Link_that_cannot_exist_is_rejected(string node, string peer) =>
        Assert.Equal(ErrorKind.Invalid, Assert.Throws<MiniMilvusException>(() => _cuts.Cut(node, peer, isRefused: false)).Kind);

    public async ValueTask DisposeAsync()
    {
        await _relay.DisposeAsync();
        _sockets.ForEach(socket => socket.Dispose());
        _store.Dispose();
        _deadline.Dispose();
    }

    private async Task<(Socket Client, Socket Server)> ConnectAsync(string relay)
    {
        _sockets.Add(await new PeerDialer(relay).ConnectAsync(_address, _deadline.Token));
        _sockets.Add(await _store.AcceptSocketAsync(_deadline.Token));
        return (_sockets[^2], _sockets[^1]);
    }

    private async Task AssertRefusedAsync(string relay, DnsEndPoint? target = null, int? peerPort = null) => Assert.Equal(
        (null, SocketError.ConnectionRefused), await new PeerDialer(relay).TryConnectAsync(target ?? _address, _deadline.Token, peerPort));

    /// <summary>The next byte, or -1 if the connection was closed or reset.</summary>
    private async Task<int> ReadAsync(Socket socket)
    {
        try
        {
            var buffer = new byte[1];
            return await socket.ReceiveAsync(buffer, _deadline.Token) == 0 ? -1 : buffer[0];
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.ConnectionReset)
        {
            return -1;
        }
    }
}
