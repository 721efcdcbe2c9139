using Grpc.Core;
using Grpc.Net.Client;
using MiniMilvus.Contracts;
using MiniMilvus.Contracts.Wire.Milvus;

namespace MiniMilvus.EndToEnd;

/// <summary>Requests that together exceed the heap of a new server (Q21).</summary>
[Trait("Speed", "Slow")]
public sealed class LargeRequestTests(SmallServer server) : IClassFixture<SmallServer>
{
    private const string Docs = SmallServer.Collection;

    [Theory]
    [InlineData(18, false)] // The unread ones must not use up the connection's window.
    [InlineData(80, true)]
    public async Task Large_requests_on_one_connection_take_turns(int count, bool isCompressed)
    {
        var options = new GrpcChannelOptions { HttpHandler = Http2Handler.Create(), DisposeHttpClient = true };
        using var channel = GrpcChannel.ForAddress($"http://{server.Process.GrpcAddress}", options);
        var client = new MilvusService.MilvusServiceClient(channel);
        var request = new HasCollectionRequest { CollectionName = Docs, Base = new() { Properties = { ["pad"] = new('x', 5 << 20) } } };
        Metadata headers = isCompressed ? [new("grpc-internal-encoding-request", "gzip")] : [];
        var calls = Enumerable.Range(0, count).Select(_ => client.HasCollectionAsync(request, headers).ResponseAsync);
        var answers = await Task.WhenAll(calls).WaitAsync(TimeSpan.FromMinutes(3));
        Assert.All(answers, answer => Assert.True(answer.Value, answer.Status.Reason));
        await server.AssertReleasedAsync();
    }
}
