using System.Net;
using System.Net.Sockets;
using Google.Protobuf;
using Grpc.Core;
using MiniMilvus.Contracts.Internal.LogStore;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Transport;

namespace MiniMilvus.Host.Tests;

/// <summary>A node that is stopping rejects new streams with an HTTP/2 GOAWAY frame, which can arrive during a write.</summary>
public sealed class GoAwayTests
{
    /// <summary>HTTP/2's initial flow-control window. The write of a larger message blocks until the server extends it.</summary>
    private const int WindowBytes = 65_535;

    /// <summary>W14.</summary>
    [Fact]
    public async Task Append_to_a_stopping_streaming_node_can_be_retried()
    {
        var error = await InterruptAsync(async (node, ct) =>
        {
            var (log, collection) = (new PChannel("p_0"), new CollectionId(1));
            var keys = new StringColumn(new FieldId(100), new[] { new string('k', WindowBytes) });
            using var handler = new RemoteStreamingHandler(node);
            await handler.AppendAsync(
                log, new Term(1), VChannel.Of(log, collection, 0), [new DeleteBody(collection, PartitionId.All, keys)],
                new AppendAttempt(new AppendId(1, 1)), ct);
        });
        Assert.Equal(ErrorKind.OutcomeUnknown, error.Kind);
        Assert.Contains("streaming node at 127.0.0.1", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Append_to_a_stopping_log_store_can_be_retried()
    {
        var request = new AppendRequest { Blocks = ByteString.CopyFrom(new byte[WindowBytes]) };
        var error = await InterruptAsync((node, ct) => new LogStoreAppends(new(node)).AppendAsync(request, ct).AsTask());
        Assert.Equal(ErrorKind.Unavailable, error.Kind);
        Assert.Contains("log store at 127.0.0.1", error.Message, StringComparison.Ordinal);
    }

    private static async Task<MiniMilvusException> InterruptAsync(Func<CallInvoker, CancellationToken, Task> write)
    {
        byte[] settings = [0, 0, 0, 4, 0, 0, 0, 0, 0];
        byte[] goAway = [0, 0, 8, 7, 0, 0, 0, 0, 0, .. new byte[8]]; // The payload says: no stream was processed, no error.
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        using var node = new TcpListener(IPAddress.Loopback, 0);
        node.Start();
        using var connections = new Connections(shown: null);
        var writing = write(connections.Connect(node.LocalEndpoint.ToString()!), limit.Token);
        using var accepted = await node.AcceptTcpClientAsync(limit.Token);
        var stream = accepted.GetStream();
        await stream.ReadExactlyAsync(new byte[WindowBytes], limit.Token);
        await stream.WriteAsync((byte[])[.. settings, .. goAway], limit.Token);
        return await Assert.ThrowsAsync<MiniMilvusException>(() => writing.WaitAsync(limit.Token));
    }
}
