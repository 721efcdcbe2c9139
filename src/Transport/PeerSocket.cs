using System.Net.Sockets;

namespace MiniMilvus.Transport;

/// <summary>Creates sockets that report a refused connection at once, which failover depends on.</summary>
internal static class PeerSocket
{
    private const int TcpInitialRto = unchecked((int)0x98000011);

    /// <summary>
    /// Windows answers a refusal by resending the SYN for two seconds, so retransmission is turned off there. A lost SYN then causes a
    /// timeout, which callers retry.
    /// </summary>
    public static Socket Create()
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
