using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using Grpc.AspNetCore.Server;
using Grpc.Core;
using Microsoft.AspNetCore.Http.Features;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Proxy.Errors;
using MiniMilvus.Proxy.Rest;
using MiniMilvus.Transport;

namespace MiniMilvus.Host.Http;

/// <summary>
/// Gives each gRPC and REST call its <see cref="CallMemory"/>, from before its request is read until its response has been sent (Q21).
/// </summary>
internal sealed class MessageWaiting(MessageRoom room, TimeProvider time)
{
    /// <summary>A flag, then the message's length.</summary>
    private const int PrefixBytes = 5;

    /// <summary>A smaller request is not worth measuring: it cannot grow much when it is parsed.</summary>
    private const int MeasuredBytesMin = 256 << 10;

    /// <summary>Smaller requests of other roles never wait, so that clients cannot delay heartbeats and commits.</summary>
    private const int RoleRequestBytes = 1 << 20;

    /// <summary>Kestrel buffers this much for each HTTP/2 stream, so a flush of less would not wait for the client.</summary>
    private const int StreamBufferBytes = 4 << 10;

    public Task InvokeAsync(HttpContext context, RequestDelegate next)
    {
        var metadata = context.GetEndpoint()?.Metadata;
        if (metadata?.GetMetadata<RestEndpoint>() is not null)
        {
            return ServeRestAsync(context, next);
        }

        if (metadata?.GetMetadata<GrpcMethodMetadata>() is not { Method: var method })
        {
            return next(context);
        }

        var isFromRole = metadata.GetMetadata<RoleService>() is not null;
        var isRoleStream = isFromRole && method.Type != MethodType.Unary; // Those have limits of their own.
        return isRoleStream ? next(context) : ServeGrpcAsync(context, method, isFromRole, next);
    }

    private static long LengthOf(ReadOnlySequence<byte> body)
    {
        Span<byte> prefix = stackalloc byte[PrefixBytes];
        body.Slice(0, PrefixBytes).CopyTo(prefix);
        return BinaryPrimitives.ReadUInt32BigEndian(prefix[1..]);
    }

    private async Task ServeRestAsync(HttpContext context, RequestDelegate next)
    {
        try
        {
            room.RequireRoomForCall();
        }
        catch (MiniMilvusException e)
        {
            await RestAnswer.RefuseAsync(context, StatusCodes.Status200OK, StatusMapper.Of(e).Code, e.Message);
            return;
        }

        using var call = room.BeginCall(context.Abort);
        await next(context);
    }

    private async Task ServeGrpcAsync(HttpContext context, IMethod method, bool isFromRole, RequestDelegate next)
    {
        using var call = room.BeginCall(context.Abort);
        try
        {
            if (!isFromRole)
            {
                room.RequireRoomForCall();
            }

            if (method.Type is MethodType.Unary or MethodType.ServerStreaming)
            {
                await ReserveRequestAsync(context, method, call, isFromRole);
            }
        }
        catch (MiniMilvusException e)
        {
            GrpcRejection.Write(context.Response, method, e);
            return;
        }

        await next(context);

        // The library leaves a unary response in the transport's buffer, however large it is, and would end the call here.
        var body = context.Response.BodyWriter;
        var unsent = body.UnflushedBytes;
        if (unsent >= StreamBufferBytes && !context.RequestAborted.IsCancellationRequested)
        {
            await call.SendAsync(body.FlushAsync().AsTask(), unsent);
        }
    }

    private async ValueTask ReserveRequestAsync(HttpContext context, IMethod method, CallMemory call, bool isFromRole)
    {
        var reader = context.Request.BodyReader;
        var reading = reader.ReadAtLeastAsync(PrefixBytes, context.RequestAborted);
        ReadResult read;
        using (reading.IsCompleted ? null : call.BeginReceive())
        {
            read = await reading;
        }

        var hasPrefix = read.Buffer.Length >= PrefixBytes;
        var bytes = hasPrefix ? LengthOf(read.Buffer) : 0;
        var isCompressed = hasPrefix && read.Buffer.FirstSpan is [not 0, ..];
        reader.AdvanceTo(read.Buffer.Start); // Nothing is consumed: the call reads it again.
        if (bytes > TransportLimits.RequestBytesMax)
        {
            return; // The library rejects it by its prefix, so no call has to wait behind it.
        }

        if (isFromRole)
        {
            await call.ReserveMessageAsync(bytes > RoleRequestBytes ? bytes : 0, context.RequestAborted);
            return;
        }

        await call.ReserveRequestAsync(bytes, Math.Min(bytes, MessageRoom.UnreadBytesMax), context.RequestAborted);
        var single = new SingleMessageReader(reader, PrefixBytes + bytes, call);
        var retry = NodeRetry.Of(context.Request.Headers, method, time);
        if (isCompressed || bytes >= MeasuredBytesMin)
        {
            await ReserveParsedAsync(context, method, call, single, bytes, isCompressed);
        }

        if (!read.IsCompleted || retry is not null || single.JoinsBlocks)
        {
            context.Features.Set<IRequestBodyPipeFeature>(single);
        }

        single.Retry = retry; // Only the library's read, which is the last, may wait for the end of the stream.
    }

    /// <summary>Reads the request, and reserves what the library will allocate to decompress and parse it.</summary>
    private async ValueTask ReserveParsedAsync(
        HttpContext context, IMethod method, CallMemory call, SingleMessageReader reader, long bytes, bool isCompressed)
    {
        var body = (await reader.ReadAsync(context.RequestAborted)).Buffer;
        if (body.Length < PrefixBytes + bytes)
        {
            reader.AdvanceTo(body.Start, body.End);
            return; // The library reports that it is incomplete.
        }

        try
        {
            var message = body.Slice(PrefixBytes, bytes);
            var encoding = context.Request.Headers["grpc-encoding"];
            var plainBytes = bytes;
            if (isCompressed)
            {
                // The library decompresses into a buffer that doubles as it grows.
                plainBytes = CompressedMessage.Measure(message, encoding, room.RequestBytesMax);
                await call.ReserveRequestAsync(plainBytes * 3 / 2, presentBytes: 0, context.RequestAborted);
            }

            if (plainBytes >= MeasuredBytesMin && GrpcRejection.Describe(method) is { } described)
            {
                using var plain = isCompressed ? CompressedMessage.Open(message, encoding) : new ReadOnlySequenceStream(message);
                var parsed = ParsedSize.Of(plain, plainBytes, described.InputType);
                reader.JoinsBlocks = !isCompressed && parsed.LongestString >= MeasuredBytesMin;

                // The copies of the request cover its bytes, and twice as much for its objects.
                // The longest string counts twice, because it needs a contiguous part of the heap.
                var objectBytes = parsed.Bytes + (sizeof(char) * parsed.LongestString);
                await call.ReserveAsync(Math.Max(0, objectBytes - (2 * plainBytes)), presentBytes: 0, context.RequestAborted);
            }
        }
        finally
        {
            reader.AdvanceTo(body.Start, body.GetPosition(body.Length - 1)); // With a byte unexamined, the library's read returns at once.
        }
    }
}
