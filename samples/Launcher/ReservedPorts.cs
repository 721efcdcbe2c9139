using System.Net;
using System.Net.Sockets;

namespace MiniMilvus.Launcher;

/// <summary>
/// Loopback ports for servers that need a known port before they start, or the same port after a restart. They are below the ephemeral
/// range. A UDP socket with the same number reserves each one against other processes until it is released or this process exits.
/// </summary>
public static class ReservedPorts
{
    private const int First = 20_000;
    private const int End = 32_000;
    private static readonly Dictionary<int, Socket> s_held = [];

    // Processes start at different offsets, so that one rarely gets the port of a server that has outlived another.
    private static int s_next = Environment.ProcessId % 120 * 100;

    /// <returns>The first of <paramref name="count"/> consecutive ports.</returns>
    public static int Take(int count = 1)
    {
        lock (s_held)
        {
            var run = 0;
            for (var i = 0; i < End - First; i++)
            {
                var port = First + (s_next++ % (End - First));
                run = !TryHold(port) ? 0 : port == First ? 1 : run + 1;
                if (run == count)
                {
                    return port - count + 1;
                }
            }
        }

        throw new InvalidOperationException($"expected {count} free ports in a row between {First} and {End}, found none");
    }

    public static void Release(int first, int count = 1)
    {
        lock (s_held)
        {
            for (var port = first; port < first + count; port++)
            {
                s_held.Remove(port, out var mark);
                mark?.Dispose();
            }
        }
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
            s_held.Add(port, mark);
            return true;
        }
        catch (SocketException)
        {
            mark.Dispose();
            return false;
        }
    }
}
