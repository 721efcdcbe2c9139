using Grpc.Core;
using Grpc.Net.Client;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Host.Tests.Subscriptions;

namespace MiniMilvus.Host.Tests.Keys;

/// <summary>S14 for the Node SDK, whose retry repeats its metadata and does not end its stream.</summary>
public sealed class NodeRetryTests(SubscriptionServer server) : IClassFixture<SubscriptionServer>
{
    private static readonly Method<InsertRequest, MutationResult> s_insert = new(
        MethodType.DuplexStreaming, MilvusService.Descriptor.FullName, "Insert",
        Marshallers.Create(Google.Protobuf.MessageExtensions.ToByteArray, bytes => InsertRequest.Parser.ParseFrom(bytes)),
        Marshallers.Create(Google.Protobuf.MessageExtensions.ToByteArray, bytes => MutationResult.Parser.ParseFrom(bytes)));

    [Fact]
    public async Task Retry_is_applied_once_but_equal_inserts_of_one_millisecond_are_not_merged()
    {
        await server.PostAsync("collections/create", new { collectionName = "c", dimension = 2, autoID = true });
        using var channel = GrpcChannel.ForAddress($"http://{server.Server.GrpcAddress}");
        var sentAt = TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds();

        var first = await InsertAsync(value: 1, isRetry: false);
        var equal = await InsertAsync(value: 1, isRetry: false);
        var retry = await InsertAsync(value: 1, isRetry: true);
        var neverArrived = await InsertAsync(value: 2, isRetry: true);

        Assert.Equal(equal, retry);
        Assert.Distinct([first, equal, neverArrived]);
        Assert.Equal(3, await new KeyedCollection(server, "c").CountAsync());

        async Task<long> InsertAsync(float value, bool isRetry)
        {
            var headers = new Metadata { { "user-agent", "grpc-node-js/1.14" }, { "client-request-unixmsec", $"{sentAt}" } };
            using var call = channel.CreateCallInvoker().AsyncDuplexStreamingCall(s_insert, host: null, new CallOptions(headers));
            var vectors = new VectorField { Dim = 2, FloatVector = new() { Data = { value, 1 } } };
            var column = new FieldData { FieldName = "vector", Type = DataType.FloatVector, Vectors = vectors };
            await call.RequestStream.WriteAsync(new InsertRequest { CollectionName = "c", NumRows = 1, FieldsData = { column } });
            if (!isRetry)
            {
                await call.RequestStream.CompleteAsync();
            }

            Assert.True(await call.ResponseStream.MoveNext());
            Assert.Equal("", call.ResponseStream.Current.Status.Reason);
            return call.ResponseStream.Current.IDs.IntId.Data[0];
        }
    }
}
