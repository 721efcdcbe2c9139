using System.Net;
using System.Net.Sockets;
using MiniMilvus.Launcher;

namespace MiniMilvus.Host.Tests;

/// <summary>A port that refuses connections. It stays unbound, because macOS drops connections to a socket that does not listen.</summary>
internal static class RefusingPort
{
    /// <summary>The operating system's wording of the error.</summary>
    public static string Message { get; } = new SocketException((int)SocketError.ConnectionRefused).Message;

    public static IPEndPoint Take() => new(IPAddress.Loopback, ReservedPorts.Take());
}
