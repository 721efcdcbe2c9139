using System.Net;
using System.Net.Sockets;
using System.Text;

namespace MiniMilvus.EndToEnd.Clients;

public sealed class DisconnectTests
{
    [Fact]
    public async Task Rest_client_that_leaves_during_its_request_is_not_logged_as_a_failure()
    {
        using var folder = new DataFolder();
        await using var server = await ServerProcess.HostAsync(folder.Data);
        foreach (var resets in new[] { true, false, true, false })
        {
            using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { LingerState = new(resets, 0) };
            await socket.ConnectAsync(IPEndPoint.Parse(server.GrpcAddress));
            await socket.SendAsync(Encoding.ASCII.GetBytes($"POST /v2/vectordb/entities/insert HTTP/1.1\r\nHost: {server.GrpcAddress}\r\n"
                + "Content-Type: application/json\r\nContent-Length: 99\r\nExpect: 100-continue\r\n\r\n"));
            var reply = new byte[100];
            await socket.ReceiveAsync(reply);
            Assert.StartsWith("HTTP/1.1 100", Encoding.ASCII.GetString(reply), StringComparison.Ordinal);
        }

        await server.StopAsync();
        Assert.Empty(server.Complaints());
    }
}
