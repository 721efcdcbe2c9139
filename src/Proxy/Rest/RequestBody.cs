using System.Buffers;
using Microsoft.AspNetCore.Http;
using MiniMilvus.Core.Memory;
using MiniMilvus.Proxy.Errors;

namespace MiniMilvus.Proxy.Rest;

/// <summary>Reads what a request sends, up to a size, once there is memory for it.</summary>
internal static class RequestBody
{
    private const int FirstBytes = 256;

    /// <returns>Pooled memory, for <see cref="Release"/>. A new large array would cost page faults and full collections.</returns>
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
        var body = PooledBytes.Rent(Math.Max((int)(length ?? 0), FirstBytes), owners: 1);
        var received = 0;
        using var transfer = call.BeginReceive();
        while (true)
        {
            transfer?.Bytes = received;
            var read = await request.BodyReader.ReadAsync(ct);
            var total = received + read.Buffer.Length;
            if (total > bytesMax)
            {
                request.BodyReader.AdvanceTo(read.Buffer.End);
                throw TooLarge(total, bytesMax);
            }

            if (total > body.Length)
            {
                var added = Math.Max(body.Length, read.Buffer.Length);
                await call.ReserveMessageAsync(added, unreadMax, ct);
                var larger = PooledBytes.Rent((int)Math.Min(body.Length + added, bytesMax), owners: 1);
                body[..received].CopyTo(larger);
                Release(body);
                body = larger;
            }

            read.Buffer.CopyTo(body.Span[received..]);
            received = (int)total;
            request.BodyReader.AdvanceTo(read.Buffer.End);
            if (read.IsCompleted)
            {
                return received > 0 ? body[..received] : throw RestException.Format("expected a JSON object, found nothing");
            }
        }
    }

    /// <summary>No part of the body may be used afterwards.</summary>
    public static void Release(ReadOnlyMemory<byte> body) => PooledBytes.Of(body)?.Release();

    private static RestException TooLarge(long found, int bytesMax) => new(
        StatusMapper.TooLargeCode, $"request too large: expected at most {bytesMax} bytes, found {found}",
        StatusCodes.Status413PayloadTooLarge);
}
