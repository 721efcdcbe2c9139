using System.Net.Sockets;
using MiniMilvus.Coordinator.Sessions;
using MiniMilvus.Storage;

namespace MiniMilvus.Transport;

/// <summary>Tries to connect to a node. A refusal comes from its machine, which is up: the process has ended.</summary>
internal sealed class PortProbe(TimeProvider time) : INodeProbe
{
    public async ValueTask<bool> HasEndedAsync(string address, CancellationToken ct)
    {
        if (!Uri.TryCreate($"http://{address}", UriKind.Absolute, out var node))
        {
            return false;
        }

        using var limit = new CancellationTokenSource(TransportLimits.CoordinatorConnectTimeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, limit.Token);
        try
        {
            using var client = await PeerDialer.Default.ConnectAsync(new(node.IdnHost, node.Port), either.Token);
            return false;
        }
        catch (SocketException e)
        {
            return e.SocketErrorCode == SocketError.ConnectionRefused;
        }
        catch (OperationCanceledException)
        {
            return false;
        }
    }
}
