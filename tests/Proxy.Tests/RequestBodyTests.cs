using Microsoft.AspNetCore.Http;
using MiniMilvus.Core.Memory;
using MiniMilvus.Proxy.Rest;

namespace MiniMilvus.Proxy.Tests;

public sealed class RequestBodyTests
{
    private const int BytesMax = 300_000;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Body_has_only_its_own_bytes_when_buffers_are_reused(bool hasLength)
    {
        var random = new Random(1);
        foreach (var length in new[] { BytesMax, BytesMax - 1, 250_000, 1, 256, 257, 100_000, 90_000 })
        {
            var sent = new byte[length];
            random.NextBytes(sent);

            var body = await ReadAsync(sent, hasLength);

            Assert.Equal(sent, body.ToArray());
            RequestBody.Release(body);
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Body_above_the_limit_is_rejected(bool hasLength)
    {
        var error = await Assert.ThrowsAsync<RestException>(() => ReadAsync(new byte[BytesMax + 1], hasLength));
        Assert.Equal(StatusCodes.Status413PayloadTooLarge, error.HttpStatus);
    }

    private static async Task<ReadOnlyMemory<byte>> ReadAsync(byte[] sent, bool hasLength)
    {
        var request = new DefaultHttpContext().Request;
        request.Body = new MemoryStream(sent);
        request.ContentLength = hasLength ? sent.Length : null;
        return await RequestBody.ReadAsync(request, CallMemory.None, BytesMax, default);
    }
}
