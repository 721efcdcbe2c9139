using System.Buffers;
using Microsoft.AspNetCore.Http;
using MiniMilvus.Core.Memory;
using MiniMilvus.Proxy.Errors;

namespace MiniMilvus.Proxy.Rest;

/// <summary>Reads what a request sends, up to a size, once there is memory for it.</summary>
internal static class RequestBody
{
    private const int FirstBytes = 256;

    public static async ValueTask<ReadOnlyMemory<byte>> ReadAsync(HttpRequest request, CallMemory call, int bytesMax, CancellationToken ct)
    {
        var length = request.ContentLength;
        if (length > bytesMax)
        {
            throw TooLarge(length.Value, bytesMax);
        }

        // Of a body that does not say how long it is, room for each piece is taken before it is kept.
        var unreadMax = HttpProtocol.IsHttp2(request.Protocol) ? MessageRoom.UnreadBytesMax : MessageRoom.SmallBytes;
        await call.ReserveMessageAsync(length ?? 0, Math.Min(length ?? 0, unreadMax), ct);
        var body = new ArrayBufferWriter<byte>(Math.Max((int)(length ?? 0), FirstBytes));
        using var transfer = call.BeginReceive();
        while (true)
        {
            transfer?.Bytes = body.WrittenCount;
            var read = await request.BodyReader.ReadAsync(ct);
            if (length is null && body.FreeCapacity < read.Buffer.Length)
            {
                await call.ReserveMessageAsync(Math.Max(body.Capacity, read.Buffer.Length), unreadMax, ct);
            }

            foreach (var piece in read.Buffer)
            {
                body.Write(piece.Span);
            }

            request.BodyReader.AdvanceTo(read.Buffer.End);
            if (body.WrittenCount > bytesMax)
            {
                throw TooLarge(body.WrittenCount, bytesMax);
            }

            if (read.IsCompleted)
            {
                return body.WrittenCount > 0 ? body.WrittenMemory : throw RestException.Format("expected a JSON object, found nothing");
            }
        }
    }

    private static RestException TooLarge(long found, int bytesMax) => new(
        StatusMapper.TooLargeCode, $"request too large: expected at most {bytesMax} bytes, found {found}",
        StatusCodes.Status413PayloadTooLarge);
}
