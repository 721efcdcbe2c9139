using System.ComponentModel;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Host.Security;

/// <summary>Asks the operating system which account has the client's end of a local TCP connection.</summary>
internal static class PeerAccount
{
    /// <summary>Linux can skip a row of the socket table if the table changes while it is read.</summary>
    private const int TableReadsMax = 3;

    /// <summary>False for an unknown peer. Linux also accepts root, which can read the files anyway and runs port forwarders.</summary>
    public static async Task<bool> IsOwnerAsync(IPEndPoint client, IPEndPoint server)
    {
        (client, server) = (Unmapped(client), Unmapped(server));
        if (OperatingSystem.IsWindows())
        {
            return WindowsPeerAccount.IsOwner(client, server);
        }

        if (!OperatingSystem.IsLinux())
        {
            return await IsListedByLsofAsync("/usr/sbin/lsof", GetEffectiveUser(), client, server);
        }

        var rows = Enumerable.Repeat<string[]>(["/proc/net/tcp", "/proc/net/tcp6"], TableReadsMax).SelectMany(tables => tables)
            .Where(File.Exists).SelectMany(File.ReadLines);
        return FindUser(rows, client, server) is { } user && (user == "0" || user == $"{GetEffectiveUser()}");
    }

    /// <summary>Throws if this system would not recognize the owner.</summary>
    public static async Task RequireSupportAsync(string remedy, CancellationToken ct)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        using var client = new TcpClient(AddressFamily.InterNetwork);
        listener.Start();
        await client.ConnectAsync((IPEndPoint)listener.LocalEndpoint, ct);
        var reason = "the connection is not listed";
        try
        {
            if (await IsOwnerAsync((IPEndPoint)client.Client.LocalEndPoint!, (IPEndPoint)listener.LocalEndpoint))
            {
                return;
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or Win32Exception)
        {
            reason = e.Message;
        }

        throw MiniMilvusException.Invalid($"This system does not report the account of a local connection ({reason}). {remedy}");
    }

    /// <summary>Searches rows of <c>/proc/net/tcp</c> and <c>tcp6</c>.</summary>
    internal static string? FindUser(IEnumerable<string> rows, IPEndPoint client, IPEndPoint server)
    {
        var (plain, mapped) = (Ends(address => address), Ends(address => address.MapToIPv6()));
        // A closed socket has inode 0, and the kernel may list root instead of its real owner.
        return rows.Where(row => row.Contains(plain, StringComparison.Ordinal) || row.Contains(mapped, StringComparison.Ordinal))
            .Select(row => row.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .Select(columns => (User: columns[7], Inode: columns[9])).FirstOrDefault(socket => socket.Inode != "0").User;

        string Ends(Func<IPAddress, IPAddress> map) =>
            $": {Hex(map(client.Address))}:{client.Port:X4} {Hex(map(server.Address))}:{server.Port:X4} ";

        static string Hex(IPAddress address) =>
            string.Concat(address.GetAddressBytes().Chunk(4).Select(w => $"{BitConverter.ToUInt32(w):X8}"));
    }

    /// <summary>macOS has no stable interface to its socket table, but includes lsof.</summary>
    internal static async Task<bool> IsListedByLsofAsync(string program, uint user, IPEndPoint client, IPEndPoint server)
    {
        using var lsof = Process.Start(new ProcessStartInfo(program, ["-nPw", "-Fn", "-a", $"-u{user}", $"-iTCP:{client.Port}"])
        {
            RedirectStandardOutput = true,
        })!;
        var lines = (await lsof.StandardOutput.ReadToEndAsync()).Split('\n');
        return lines.Any(line => line.TrimStart('n').Split("->") is [var from, var to] && Is(from, client) && Is(to, server));

        // An IPv4 address of a dual-stack socket may be printed as ::127.0.0.1.
        static bool Is(string text, IPEndPoint end) => (IPEndPoint.TryParse(text, out var found) && Unmapped(found).Equals(end))
            || (end.AddressFamily == AddressFamily.InterNetwork && text == $"[::{end.Address}]:{end.Port}");
    }

    [DllImport("libc", EntryPoint = "geteuid")]
    internal static extern uint GetEffectiveUser();

    private static IPEndPoint Unmapped(IPEndPoint end) => end.Address.IsIPv4MappedToIPv6 ? new(end.Address.MapToIPv4(), end.Port) : end;
}
