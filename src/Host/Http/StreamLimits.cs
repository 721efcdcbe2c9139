using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using MiniMilvus.Core.Memory;
using MiniMilvus.Transport;

namespace MiniMilvus.Host.Http;

/// <summary>
/// Kestrel's defaults suit web pages. Streams here are long and may stand still (that is back-pressure, not an attack), and sizes are
/// bounded per message instead.
/// </summary>
internal static class StreamLimits
{
    /// <summary>The size of each buffer of a client's connection. No reservation covers them, so they are small.</summary>
    public const int ConnectionBufferBytes = 64 << 10;

    /// <summary>A connection's own objects, and its three buffers when they are full.</summary>
    private const int ConnectionBytesMax = 4 * ConnectionBufferBytes;

    private const int ConnectionsMin = 1024;

    /// <summary>For the sockets of a process that serves clients.</summary>
    public static void Set(SocketTransportOptions socket)
    {
        socket.MaxReadBufferSize = ConnectionBufferBytes;
        socket.WaitForDataBeforeAllocatingBuffer = false; // It saves an idle connection one block, but adds a system call to each read.
    }

    /// <param name="servesClients">Else only roles connect, which always answer.</param>
    public static void Set(KestrelServerLimits limits, bool servesClients, long memoryBytes, MessageRoom room)
    {
        limits.MaxConcurrentConnections = Math.Max(ConnectionsMin, memoryBytes / ConnectionBytesMax); // For each port.
        limits.Http2.MaxStreamsPerConnection = 2000;
        limits.Http2.InitialStreamWindowSize = MessageRoom.UnreadBytesMax;
        // The unread requests of waiting calls must not use up the window: the calls that they wait for may need it. Kestrel reopens it
        // only after half of it has been read.
        limits.Http2.InitialConnectionWindowSize = (int)Math.Min((2 * room.WaitingBytesMax) + (16 << 20), int.MaxValue);
        // A machine that lost its power closes no connection: what it asked for, and its session, would stay for ever.
        (limits.Http2.KeepAlivePingDelay, limits.Http2.KeepAlivePingTimeout) = servesClients
            ? (TransportLimits.PingDelay, TransportLimits.PingTimeout) : (TransportLimits.RolePingDelay, TransportLimits.RolePingTimeout);
        limits.MaxResponseBufferSize = servesClients ? ConnectionBufferBytes : 512 << 10;
        limits.MaxRequestBodySize = null;
        limits.MinRequestBodyDataRate = null;
        limits.MinResponseDataRate = null;
    }
}
