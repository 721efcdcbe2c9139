using System.Buffers;
using System.IO.Compression;

namespace MiniMilvus.Host.Http;

/// <summary>Measures a compressed gRPC message, so that its memory can be reserved before the library decompresses it.</summary>
internal static class CompressedMessage
{
    /// <param name="encoding">The library supports "gzip" and "deflate", and rejects any other.</param>
    public static Stream Open(ReadOnlySequence<byte> message, string? encoding) => encoding == "deflate"
        ? new ZLibStream(new ReadOnlySequenceStream(message), CompressionMode.Decompress)
        : new GZipStream(new ReadOnlySequenceStream(message), CompressionMode.Decompress);

    /// <returns>The size once decompressed. Counting stops above <paramref name="bytesMax"/>, and at damaged data.</returns>
    public static long Measure(ReadOnlySequence<byte> message, string? encoding, long bytesMax)
    {
        using var plain = Open(message, encoding);
        Span<byte> buffer = stackalloc byte[16 << 10];
        var bytes = 0L;
        try
        {
            int read;
            do
            {
                read = plain.Read(buffer);
                bytes += read;
            }
            while (read > 0 && bytes <= bytesMax);
            return bytes;
        }
        catch (InvalidDataException)
        {
            return bytes; // The library gets as far, and reports the error.
        }
    }
}
