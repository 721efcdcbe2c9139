using System.Buffers;
using Microsoft.AspNetCore.Http;
using MiniMilvus.Core.Memory;
using MiniMilvus.Proxy.Errors;

namespace MiniMilvus.Proxy.Rest;

/// <summary>Reads what a request sends, up to a size, once there is memory for it.</summary>
internal static class RequestBody
{
    private const int FirstBytes = 256;

    // What the parts of a body take once it is parsed, besides their text. A list takes up to three times its size while it grows.
    private const int ElementBytes = 12, StringBytes = 32, ContainerBytes = 64;

    /// <summary>Outside <c>data</c>, which becomes columns and vectors, each element of an array becomes an object.</summary>
    private const int ElementObjectBytes = 80;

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
        await call.ReserveRequestAsync(length ?? 0, Math.Min(length ?? 0, unreadMax), ct);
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

    /// <summary>Reserves the memory of the body's values first, because short ones take many times their text.</summary>
    public static async ValueTask<JsonMembers> ParseAsync(ReadOnlyMemory<byte> body, CallMemory call, CancellationToken ct)
    {
        var elements = Count(body, ',');
        var strings = Count(body, '"') / 2;
        var containers = Count(body, '{') + Count(body, '[');
        await call.ReserveAsync((ElementBytes * elements) + (StringBytes * strings) + (ContainerBytes * containers), presentBytes: 0, ct);

        var members = JsonMembers.Of(body);
        await call.ReserveAsync(ElementObjectBytes * (elements - Count(members.Peek("data"), ',')), presentBytes: 0, ct);
        return members;
    }

    /// <summary>No part of the body may be used afterwards.</summary>
    public static void Release(ReadOnlyMemory<byte> body) => PooledBytes.Of(body)?.Release();

    private static long Count(ReadOnlyMemory<byte> json, char sign) => json.Span.Count((byte)sign);

    private static RestException TooLarge(long found, int bytesMax) => new(
        StatusMapper.TooLargeCode, $"request too large: expected at most {bytesMax} bytes, found {found}",
        StatusCodes.Status413PayloadTooLarge);
}
