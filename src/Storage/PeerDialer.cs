using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Storage;

/// <summary>Opens connections to other nodes and to stores. A refusal is reported at once, which failover depends on.</summary>
/// <remarks>
/// Under <c>cluster up</c>, loopback connections pass through the supervisor's relay, which can cut them. The dialer sends its ticket,
/// the peer's main port and the port to connect to. The relay answers with one byte once it is connected, or closes to signal a refusal.
/// </remarks>
/// <param name="relay">PORT:TICKET of the relay; null or empty to connect directly.</param>
internal sealed class PeerDialer(string? relay)
{
    public const string RelayVariable = "MINIMILVUS_RELAY";
    public const int TicketBytes = 32;
    private const int TcpInitialRto = unchecked((int)0x98000011);

    public static PeerDialer Default { get; } = new(Environment.GetEnvironmentVariable(RelayVariable));

    /// <summary>For <see cref="SocketsHttpHandler.ConnectCallback"/>. Null without a relay: the handler connects directly.</summary>
    public Func<SocketsHttpConnectionContext, CancellationToken, ValueTask<Stream>>? ConnectCallback => string.IsNullOrEmpty(relay) ? null
        : async (context, ct) => new NetworkStream(await ConnectAsync(context.DnsEndPoint, ct), ownsSocket: true);

    /// <param name="peerPort">The port in the peer's address, if <paramref name="target"/> is another of its ports.</param>
    public async Task<Socket> ConnectAsync(DnsEndPoint target, CancellationToken ct, int? peerPort = null)
    {
        var (socket, error) = await TryConnectAsync(target, ct, peerPort);
        return socket ?? throw new SocketException((int)error);
    }

    /// <summary>Reports a refusal without the cost of an exception, for callers that poll.</summary>
    public async Task<(Socket? Socket, SocketError Error)> TryConnectAsync(DnsEndPoint target, CancellationToken ct, int? peerPort = null)
    {
        var (socket, error) = (CreateSocket(), SocketError.OperationAborted);
        try
        {
            error = await (string.IsNullOrEmpty(relay) || target.Host != "127.0.0.1"
                ? DialAsync(socket, target, ct)
                : DialRelayAsync(socket, (ushort)(peerPort ?? target.Port), (ushort)target.Port, ct));
            return (error == SocketError.Success ? socket : null, error);
        }
        catch (SocketException e)
        {
            return (null, e.SocketErrorCode);
        }
        finally
        {
            if (error != SocketError.Success)
            {
                socket.Dispose();
            }
        }
    }

    private async Task<SocketError> DialRelayAsync(Socket socket, ushort peerPort, ushort port, CancellationToken ct)
    {
        if (relay!.Split(':') is not [var text, { Length: TicketBytes } ticket]
            || !ushort.TryParse(text, CultureInfo.InvariantCulture, out var relayPort))
        {
            throw MiniMilvusException.Invalid($"{RelayVariable} is reserved for `cluster up`; remove it from the environment");
        }

        await socket.ConnectAsync(IPAddress.Loopback, relayPort, ct);
        byte[] request = [.. Encoding.ASCII.GetBytes(ticket), .. BitConverter.GetBytes(peerPort), .. BitConverter.GetBytes(port)];
        await socket.SendAsync(request, ct);
        return await socket.ReceiveAsync(new byte[1], ct) == 1 ? SocketError.Success : SocketError.ConnectionRefused;
    }

    private static async Task<SocketError> DialAsync(Socket socket, DnsEndPoint target, CancellationToken ct)
    {
        ct.ThrowIfCancellationRequested();
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var attempt = new SocketAsyncEventArgs { RemoteEndPoint = target };
        attempt.Completed += (_, _) => done.SetResult();
        if (socket.ConnectAsync(attempt))
        {
            await done.Task.WaitAsync(ct).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!done.Task.IsCompleted)
            {
                Socket.CancelConnectAsync(attempt);
                socket.Dispose();
                await done.Task;
                throw new OperationCanceledException(ct);
            }
        }

        return attempt.SocketError;
    }

    /// <summary>
    /// Windows answers a refusal by resending the SYN for two seconds, so retransmission is turned off there. A lost SYN then causes a
    /// timeout, which callers retry.
    /// </summary>
    private static Socket CreateSocket()
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        if (OperatingSystem.IsWindows())
        {
            try
            {
                socket.IOControl(TcpInitialRto, [0xFF, 0xFF, 0xFE, 0], null); // Unspecified round-trip time, no SYN retransmissions.
            }
            catch (SocketException)
            {
                // Wine and older versions of Windows lack the option. The socket works without it.
            }
        }

        return socket;
    }
}
