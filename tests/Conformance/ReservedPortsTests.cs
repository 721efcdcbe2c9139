using System.Net;
using System.Net.Sockets;
using MiniMilvus.Launcher;

namespace MiniMilvus.Conformance;

public sealed class ReservedPortsTests
{
    [Fact]
    public void Port_that_nobody_listens_on_yet_is_not_given_again()
    {
        var row = ReservedPorts.Take(3);
        var others = Enumerable.Range(0, 5).Select(_ => ReservedPorts.Take()).ToList();

        Assert.Equal(8, Enumerable.Range(row, 3).Union(others).Count());
        using var server = new TcpListener(IPAddress.Loopback, row + 2);
        server.Start();
    }
}
