using System.Net;
using System.Net.Sockets;

namespace MiniMilvus.Conformance.Support;

/// <summary>
/// Ports on loopback for servers that are told theirs before they listen, or listen again after a kill. They lie below those that the
/// system hands out for port 0 and for connections. A UDP socket of the same number keeps other tests off each until this process ends.
/// </summary>
internal static class ReservedPorts
{
    private const int First = 20_000;
    private const int End = 32_000;
    private static readonly List<Socket> s_held = [];

    /// <returns>The first of <paramref name="count"/> in a row.</returns>
    public static int Take(int count = 1)
    {
        lock (s_held)
        {
            // Processes begin apart, so that one seldom gets the port of a server that has outlived another.
            var (start, run) = (Environment.ProcessId % 120 * 100, 0);
            for (var i = 0; i < End - First; i++)
            {
                var port = First + ((start + i) % (End - First));
                run = !TryHold(port) ? 0 : port == First ? 1 : run + 1;
                if (run == count)
                {
                    return port - count + 1;
                }
            }
        }

        throw new InvalidOperationException($"expected {count} free ports in a row between {First} and {End}, found none");
    }

    private static bool TryHold(int port)
    {
        var mark = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
        using var trial = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            mark.Bind(new IPEndPoint(IPAddress.Loopback, port));
            // It does not listen: a process that is being started has a copy of it for a moment.
            trial.Bind(new IPEndPoint(IPAddress.Loopback, port));
            s_held.Add(mark);
            return true;
        }
        catch (SocketException)
        {
            mark.Dispose();
            return false;
        }
    }
}
