using System.Buffers;

namespace MiniMilvus.Woodpecker.Blocks;

/// <summary>
/// A pooled, reference-counted buffer that stores consecutive blocks as they appear in the file, so that they can be written at once. If
/// the entries are handed to readers, the buffer is not returned to the pool and is left to the garbage collector.
/// </summary>
internal sealed class BlockBuffer
{
    /// <summary>
    /// The size limit of a buffer, unless a single block needs more. Larger buffers would waste memory. With smaller ones, a flush would
    /// need more buffers than the array pool keeps of one size.
    /// </summary>
    public const int BytesMax = 1024 * 1024;

    private readonly byte[] _bytes;
    private int _used;
    private int _references;

    private BlockBuffer(int bytes) => _bytes = ArrayPool<byte>.Shared.Rent(bytes);

    /// <summary>Allocates a contiguous range and adds one reference. Starts a new buffer if the given one is null or too full.</summary>
    /// <param name="totalBytes">The total size of all expected allocations.</param>
    public static ArraySegment<byte> Take(ref BlockBuffer? buffer, int bytes, long totalBytes)
    {
        if (buffer is null || buffer._bytes.Length - buffer._used < bytes)
        {
            buffer = new BlockBuffer((int)Math.Max(bytes, Math.Min(totalBytes, BytesMax)));
        }

        var range = new ArraySegment<byte>(buffer._bytes, buffer._used, bytes);
        buffer._used += bytes;
        buffer.Hold(1);
        return range;
    }

    /// <summary>Adds references, each of which must be released once.</summary>
    public void Hold(int count) => Interlocked.Add(ref _references, count);

    public void Release()
    {
        if (Interlocked.Decrement(ref _references) == 0)
        {
            ArrayPool<byte>.Shared.Return(_bytes);
        }
    }
}
