using System.Net;
using System.Net.Sockets;
using MiniMilvus.Host.Security;

namespace MiniMilvus.Host.Tests;

public sealed class PeerAccountTests
{
    [Theory]
    [InlineData("0100007F:1000 0100007F:2000", "1001", 77, "1001")]
    [InlineData("0000000000000000FFFF00000100007F:1000 0000000000000000FFFF00000100007F:2000", "1001", 77, "1001")]
    [InlineData("0100007F:2000 0100007F:1000", "1000", 77, null)] // the server's end
    [InlineData("0200007F:1000 0100007F:2000", "1000", 77, null)] // the same port on another address
    [InlineData("0100007F:1000 0100007F:2000", "0", 0, null)] // closed
    public void Only_the_clients_open_socket_identifies_its_account(string ends, string user, int inode, string? expected) => Assert.Equal(
        expected,
        PeerAccount.FindUser(
            [$"   0: {ends} 01 00000000:00000000 00:00000000 00000000  {user}        0 {inode} 1 00000000b69b1529 100 0 0 10 0"],
            new(IPAddress.Loopback, 0x1000), new(IPAddress.Loopback, 0x2000)));

    [Fact]
    public async Task Own_connection_is_recognized_and_an_unknown_one_is_not()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var client = new TcpClient();
        await client.ConnectAsync((IPEndPoint)listener.LocalEndpoint);
        using var accepted = await listener.AcceptSocketAsync();
        var (from, to) = ((IPEndPoint)accepted.RemoteEndPoint!, (IPEndPoint)accepted.LocalEndPoint!);

        Assert.True(await PeerAccount.IsOwnerAsync(from, to));
        Assert.False(await PeerAccount.IsOwnerAsync(new(IPAddress.Parse("127.0.0.2"), from.Port), to));
        if (File.Exists("/usr/bin/lsof"))
        {
            Assert.True(await PeerAccount.IsListedByLsofAsync("/usr/bin/lsof", PeerAccount.GetEffectiveUser(), from, to));
            Assert.False(await PeerAccount.IsListedByLsofAsync("/usr/bin/lsof", PeerAccount.GetEffectiveUser() + 1, from, to));
        }
    }
}
