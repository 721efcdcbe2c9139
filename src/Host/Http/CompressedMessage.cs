using System.Buffers;
using System.IO.Compression;
using System.IO.Pipelines;

namespace MiniMilvus.Host.Http;

/// <summary>Measures a compressed gRPC message, so that its memory can be reserved before the library decompresses it.</summary>
internal static class CompressedMessage
{
    /// <param name="encoding">The library supports "gzip" and "deflate", and rejects any other.</param>
    /// <returns>The size once decompressed. Counting stops above <paramref name="bytesMax"/>, and at damaged data.</returns>
    public static long Measure(ReadOnlySequence<byte> message, string? encoding, long bytesMax)
    {
        using var compressed = PipeReader.Create(message).AsStream();
        using Stream plain = encoding == "deflate"
            ? new ZLibStream(compressed, CompressionMode.Decompress)
            : new GZipStream(compressed, CompressionMode.Decompress);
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
