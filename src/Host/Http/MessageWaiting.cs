using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using Grpc.AspNetCore.Server;
using Grpc.Core;
using Microsoft.AspNetCore.Http.Features;
using MiniMilvus.Core.Memory;
using MiniMilvus.Transport;

namespace MiniMilvus.Host.Http;

/// <summary>
/// Has large gRPC messages wait for memory before they are read, and ties what a call holds of it to the end of its request.
/// </summary>
internal sealed class MessageWaiting
{
    /// <summary>A flag, then the message's length.</summary>
    private const int PrefixBytes = 5;
    private static readonly object s_key = new();
    private readonly IHttpContextAccessor _calls = new HttpContextAccessor();

    public MessageWaiting(long bytesMax) => Room = new MessageRoom(bytesMax, ShareOfCall);

    public MessageRoom Room { get; }

    public void AddServices(IServiceCollection services) => services.AddSingleton(_calls);

    public async Task InvokeAsync(HttpContext context, RequestDelegate next)
    {
        // A stream may go on for days, and keep for as long what its first message had.
        if (context.Request.ContentType?.StartsWith("application/grpc", StringComparison.Ordinal) == true
            && context.GetEndpoint()?.Metadata.GetMetadata<GrpcMethodMetadata>()?.Method.Type
                is not (MethodType.DuplexStreaming or MethodType.ClientStreaming))
        {
            var reader = context.Request.BodyReader;
            var read = await reader.ReadAtLeastAsync(PrefixBytes, context.RequestAborted);
            var bytes = read.Buffer.Length < PrefixBytes ? 0 : LengthOf(read.Buffer);
            reader.AdvanceTo(read.Buffer.Start); // Nothing is consumed: the call reads it again.
            if (!read.IsCompleted && context.GetEndpoint()?.Metadata.GetMetadata<RoleService>() is null)
            {
                context.Features.Set<IRequestBodyPipeFeature>(new SingleMessageReader(reader, PrefixBytes + bytes));
            }

            // One that is too large is refused as soon as it is read: none has to wait behind it.
            await Room.EnterAsync(bytes <= TransportLimits.RequestBytesMax ? bytes : 0, context.RequestAborted);
        }

        await next(context);
    }

    private static long LengthOf(ReadOnlySequence<byte> body)
    {
        Span<byte> prefix = stackalloc byte[PrefixBytes];
        body.Slice(0, PrefixBytes).CopyTo(prefix);
        return BinaryPrimitives.ReadUInt32BigEndian(prefix[1..]);
    }

    private MessageRoom.Share? ShareOfCall()
    {
        if (_calls.HttpContext is not { } context)
        {
            return null;
        }

        lock (context.Items)
        {
            if (context.Items[s_key] is not MessageRoom.Share share)
            {
                share = new MessageRoom.Share(Room);
                context.Items[s_key] = share;
                context.Response.RegisterForDispose(share);
            }

            return share;
        }
    }
}
