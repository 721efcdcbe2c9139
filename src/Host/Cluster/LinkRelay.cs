using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using MiniMilvus.Storage;

namespace MiniMilvus.Host.Cluster;

/// <summary>Forwards the TCP connections between the nodes of a local cluster, so that links can be cut without root.</summary>
/// <remarks>
/// A silent cut acts like dropped packets: connecting hangs, no data passes and no close is noticed. After the repair, pending data arrives
/// late, as TCP would retransmit it. A refused cut resets the connections and refuses new ones. <see cref="PeerDialer"/> is the client.
/// </remarks>
internal sealed class LinkRelay : IAsyncDisposable
{
    private static readonly PeerDialer s_direct = new(relay: null);
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _closed = new();
    private readonly LinkCuts _cuts;
    private readonly Task _accepting;

    /// <summary>A random ticket identifies the caller, and keeps other users from connecting under the supervisor's account.</summary>
    private readonly Dictionary<string, NodeSpec> _nodesByTicket;

    public LinkRelay(IReadOnlyList<NodeSpec> nodes, LinkCuts cuts)
    {
        (_nodesByTicket, _cuts) = (nodes.ToDictionary(_ => RandomNumberGenerator.GetHexString(PeerDialer.TicketBytes)), cuts);
        _listener.Start();
        _accepting = AcceptAsync(_closed.Token);
    }

    /// <summary>The node, set up to connect through this relay.</summary>
    public NodeSpec Attach(NodeSpec node)
    {
        var relay = $"{((IPEndPoint)_listener.LocalEndpoint).Port}:{_nodesByTicket.Single(n => n.Value.Name == node.Name).Key}";
        return node with { Environment = new Dictionary<string, string>(node.Environment) { [PeerDialer.RelayVariable] = relay } };
    }

    public async ValueTask DisposeAsync()
    {
        _closed.Cancel();
        await Task.WhenAny(_accepting);
        _listener.Dispose();
        _closed.Dispose();
    }

    private async Task AcceptAsync(CancellationToken ct)
    {
        while (true)
        {
            try
            {
                _ = ServeAsync(await _listener.AcceptSocketAsync(ct), ct);
            }
            catch (SocketException)
            {
                await Task.Yield(); // The caller has given up, or will see the failure and retry.
            }
        }
    }

    private async Task ServeAsync(Socket accepted, CancellationToken ct)
    {
        using var near = accepted;
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(ct);
        try
        {
            near.NoDelay = true;
            var request = new byte[PeerDialer.TicketBytes + (2 * sizeof(ushort))];
            await using var stream = new NetworkStream(near);
            await stream.ReadExactlyAsync(request, ct);
            if (_nodesByTicket.TryGetValue(Encoding.ASCII.GetString(request, 0, PeerDialer.TicketBytes), out var node))
            {
                var peer = _nodesByTicket.Values.FirstOrDefault(n => n.Ports.Contains(BitConverter.ToUInt16(request.AsSpan(^4))));
                await ConnectAsync(near, node.Name, peer?.Name, BitConverter.ToUInt16(request.AsSpan(^2)), ended.Token);
            }
        }
        catch (Exception e) when (e is SocketException or IOException or OperationCanceledException)
        {
            // Both ends see the connection close, and report that.
        }
        finally
        {
            ended.Cancel();
        }
    }

    private async Task ConnectAsync(Socket near, string node, string? peer, int port, CancellationToken ct)
    {
        // The caller sends nothing before the answer, so this completes early only if it gives up.
        var readable = near.ReceiveAsync(new byte[1], SocketFlags.Peek, ct).AsTask();
        var refused = _cuts.WaitAsync(node, peer, cut => cut is { IsRefused: true }, ct);
        var intact = WhenIntactAsync();
        var isIntact = await Task.WhenAny(readable, refused, intact) == intact;
        using var far = isIntact ? (await s_direct.TryConnectAsync(new("127.0.0.1", port), ct)).Socket : null;
        if (far is null)
        {
            near.Shutdown(SocketShutdown.Both);
            return;
        }

        await near.SendAsync(new byte[1], ct);
        await Task.WhenAny(refused, Task.WhenAll(ForwardAsync(near, far), ForwardAsync(far, near)));

        Task WhenIntactAsync() => _cuts.WaitAsync(node, peer, cut => cut is null, ct);

        async Task ForwardAsync(Socket from, Socket to)
        {
            var buffer = new byte[64 << 10];
            try
            {
                while (await from.ReceiveAsync(buffer, ct) is > 0 and var received)
                {
                    await WhenIntactAsync();
                    await to.SendAsync(buffer.AsMemory(0, received), ct);
                }

                await WhenIntactAsync();
                to.Shutdown(SocketShutdown.Send);
            }
            catch (SocketException)
            {
                await WhenIntactAsync();
                to.Dispose(); // Passes the reset on, which also ends the other direction.
            }
        }
    }
}
