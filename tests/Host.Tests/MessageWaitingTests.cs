using System.Buffers.Binary;
using Grpc.AspNetCore.Server;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Memory;
using MiniMilvus.Host.Http;

namespace MiniMilvus.Host.Tests;

/// <summary>Which requests wait while one call holds all the memory for messages, and how they are rejected.</summary>
public sealed class MessageWaitingTests
{
    private const int MiB = 1 << 20;

    private readonly ManualTime _time = new();
    private readonly TaskCompletionSource _firstAnswered = new();
    private readonly MessageWaiting _waiting;
    private int _served;

    public MessageWaitingTests()
    {
        _waiting = new MessageWaiting(new MessageRoom(memoryBytes: 3, _time), _time);
        _ = _waiting.InvokeAsync(CallWith(200 * MiB), _ => _firstAnswered.Task);
    }

    [Fact]
    public async Task Large_request_waits_for_the_one_before_it()
    {
        var second = _waiting.InvokeAsync(CallWith(200 * MiB), ServeAsync);
        Assert.Equal(0, _served);
        _firstAnswered.SetResult();
        await second;
        Assert.Equal(1, _served);
    }

    [Fact]
    public async Task Request_that_waits_in_vain_gets_the_retriable_status_in_its_response()
    {
        var call = CallWith(MiB);
        var second = _waiting.InvokeAsync(call, ServeAsync);
        _time.Advance(MessageRoom.WaitMax);
        await second;

        await call.Response.BodyWriter.FlushAsync();
        var status = MutationResult.Parser.ParseFrom(((MemoryStream)call.Response.Body).ToArray().AsSpan(5)).Status;
        Assert.Equal((8, true, 0), (status.Code, status.Retriable, _served));
    }

    [Theory]
    [InlineData(1000, MethodType.Unary, false)]
    [InlineData(257 * MiB, MethodType.Unary, false)] // The library rejects it.
    [InlineData(MiB, MethodType.Unary, true)]
    [InlineData(200 * MiB, MethodType.DuplexStreaming, true)]
    public void Small_and_oversized_requests_and_most_calls_of_roles_do_not_wait(int bytes, MethodType type, bool isFromRole)
    {
        _ = _waiting.InvokeAsync(CallWith(bytes, type, isFromRole), ServeAsync);
        Assert.Equal(1, _served);
    }

    /// <summary>An insert whose message has only said how long it is.</summary>
    private static DefaultHttpContext CallWith(int bytes, MethodType type = MethodType.Unary, bool isFromRole = false)
    {
        var prefix = new byte[5];
        BinaryPrimitives.WriteInt32BigEndian(prefix.AsSpan(1), bytes);
        var context = new DefaultHttpContext();
        context.Request.Body = new MemoryStream(prefix);
        context.Response.Body = new MemoryStream();
        context.Features.Set<IHttpResponseTrailersFeature>(new ResponseTrailers());

        var marshaller = Marshallers.Create(static (byte[] b) => b, static b => b);
        var method = new Method<byte[], byte[]>(type, DiscoveryServices.MilvusServiceName, "Insert", marshaller, marshaller);
        List<object> metadata = [new GrpcMethodMetadata(typeof(object), method)];
        if (isFromRole)
        {
            metadata.Add(RoleService.Mark);
        }

        context.SetEndpoint(new Endpoint(null, new EndpointMetadataCollection(metadata), "Insert"));
        return context;
    }

    private Task ServeAsync(HttpContext context)
    {
        _served++;
        return Task.CompletedTask;
    }

    private sealed class ResponseTrailers : IHttpResponseTrailersFeature
    {
        public IHeaderDictionary Trailers { get; set; } = new HeaderDictionary();
    }
}
