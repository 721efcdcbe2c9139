using System.Buffers.Binary;
using System.ComponentModel;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using System.Security.Principal;
using Microsoft.Win32.SafeHandles;

namespace MiniMilvus.Host.Security;

/// <summary>Finds a connection's process in the TCP table, and the account in that process's token.</summary>
[SupportedOSPlatform("windows")]
internal static class WindowsPeerAccount
{
    private const int OwnerPidConnections = 4, InsufficientBuffer = 122, QueryLimitedInformation = 0x1000;

    public static bool IsOwner(IPEndPoint client, IPEndPoint server)
    {
        // MIB_TCPROW_OWNER_PID and MIB_TCP6ROW_OWNER_PID. Both end with the process id.
        var v4 = Rows(AddressFamily.InterNetwork, 24).Where(r => Is(r[4..8], r[8..], client) && Is(r[12..16], r[16..], server));
        var v6 = Rows(AddressFamily.InterNetworkV6, 56).Where(r => Is(r[..16], r[20..], client) && Is(r[24..40], r[44..], server));
        return v4.Concat(v6).Any(row => IsOwnProcess(BitConverter.ToInt32(row, row.Length - sizeof(int))));

        static bool Is(byte[] address, byte[] port, IPEndPoint end) =>
            BinaryPrimitives.ReadUInt16BigEndian(port) == end.Port && new IPAddress(address).MapToIPv6().Equals(end.Address.MapToIPv6());
    }

    private static IEnumerable<byte[]> Rows(AddressFamily family, int rowBytes)
    {
        var (table, size, error) = (Array.Empty<byte>(), 1 << 14, InsufficientBuffer);
        while (error == InsufficientBuffer)
        {
            table = new byte[size];
            error = GetExtendedTcpTable(table, ref size, sorted: 0, (int)family, OwnerPidConnections, reserved: 0);
        }

        return error == 0 ? table.Skip(sizeof(int)).Chunk(rowBytes).Take(BitConverter.ToInt32(table))
            : family == AddressFamily.InterNetworkV6 && !Socket.OSSupportsIPv6 ? []
            : throw new Win32Exception(error);
    }

    private static bool IsOwnProcess(int id)
    {
        using var process = OpenProcess(QueryLimitedInformation, inherit: 0, id);
        if (process.IsInvalid || OpenProcessToken(process, (int)TokenAccessLevels.Query, out var token) == 0)
        {
            return false;
        }

        using (token)
        {
            using var peer = new WindowsIdentity(token.DangerousGetHandle());
            using var own = WindowsIdentity.GetCurrent();
            return peer.User is { } user && user == own.User;
        }
    }

    [DllImport("iphlpapi")]
    private static extern int GetExtendedTcpTable([Out] byte[] table, ref int size, int sorted, int family, int tableClass, int reserved);

    [DllImport("kernel32")]
    private static extern SafeProcessHandle OpenProcess(int access, int inherit, int id);

    [DllImport("advapi32")]
    private static extern int OpenProcessToken(SafeProcessHandle process, int access, out SafeAccessTokenHandle token);
}
