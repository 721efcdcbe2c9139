using System.Net.Sockets;
using System.Text;
using MiniMilvus.Contracts.Wire.Milvus;

namespace MiniMilvus.Host.Tests;

/// <summary>gRPC and HTTP/1 on one port without TLS.</summary>
public sealed class ApiPortTests(RestServer server) : IClassFixture<RestServer>
{
    private const string Request = "POST /v2/vectordb/databases/list HTTP/1.1\r\nHost: server\r\nContent-Type: application/json\r\n"
        + "Content-Length: 2\r\n\r\n{}";

    [Fact]
    public async Task A_request_that_comes_byte_by_byte_is_answered_and_so_is_the_next_on_its_connection()
    {
        using var connection = await ConnectAsync(server.Server);
        foreach (var value in Encoding.ASCII.GetBytes(Request))
        {
            await connection.SendAsync(new[] { value });
        }

        Assert.Contains("""{"code":0,"data":["default"]}""", await ReceiveAsync(connection), StringComparison.Ordinal);
        await connection.SendAsync(Encoding.ASCII.GetBytes(Request));
        Assert.Contains("""{"code":0,"data":["default"]}""", await ReceiveAsync(connection), StringComparison.Ordinal);
        Assert.Equal("v2.6.4", (await server.Grpc.GetVersionAsync(new GetVersionRequest())).Version);
    }

    [Fact]
    public async Task A_stop_waits_neither_for_who_has_said_nothing_nor_for_who_has_been_answered()
    {
        var folder = new TemporaryFolder();
        var stopping = await MiniMilvusServer.StartAsync(
            TestHost.In(folder.Path), default);
        using var silent = await ConnectAsync(stopping);
        using var answered = await ConnectAsync(stopping);
        await answered.SendAsync(Encoding.ASCII.GetBytes(Request));
        await ReceiveAsync(answered);

        var stop = stopping.DisposeAsync().AsTask();
        // After the time that running calls get, they would be reset instead of closed.
        Assert.Equal((0, 0), (await answered.ReceiveAsync(new byte[1]), await silent.ReceiveAsync(new byte[1])));
        await stop;
        folder.Delete();
    }

    private static async Task<Socket> ConnectAsync(MiniMilvusServer to)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(System.Net.IPEndPoint.Parse(to.GrpcAddress));
        return socket;
    }

    private static async Task<string> ReceiveAsync(Socket from)
    {
        var (text, bytes) = (new StringBuilder(), new byte[4096]);
        while (!text.ToString().EndsWith("0\r\n\r\n", StringComparison.Ordinal))
        {
            var count = await from.ReceiveAsync(bytes);
            Assert.NotEqual(0, count);
            text.Append(Encoding.UTF8.GetString(bytes, 0, count));
        }

        return text.ToString();
    }
}
