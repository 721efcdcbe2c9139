using System.Buffers;

namespace MiniMilvus.Woodpecker.Blocks;

/// <summary>
/// A pooled, reference-counted buffer that holds a group's blocks contiguously, in file layout, to allow large writes. If a reader retains
/// the entries, the buffer is never released and is left to the garbage collector.
/// </summary>
internal sealed class BlockBuffer
{
    /// <summary>The pool keeps few buffers per size: larger buffers would waste memory, and smaller ones would run out.</summary>
    public const int BytesMax = 1024 * 1024;

    private readonly byte[] _bytes;
    private int _used;
    private int _references;

    private BlockBuffer(int bytes) => _bytes = ArrayPool<byte>.Shared.Rent(bytes);

    /// <summary>Allocates a contiguous range and adds one reference. Starts a new buffer if the given one is null or too full.</summary>
    /// <param name="total">The total size of all expected allocations.</param>
    public static ArraySegment<byte> Take(ref BlockBuffer? buffer, int bytes, long total)
    {
        if (buffer is null || buffer._bytes.Length - buffer._used < bytes)
        {
            buffer = new BlockBuffer((int)Math.Max(bytes, Math.Min(total, BytesMax)));
        }

        var taken = new ArraySegment<byte>(buffer._bytes, buffer._used, bytes);
        buffer._used += bytes;
        buffer.Hold(1);
        return taken;
    }

    /// <summary>Adds references, each of which must be released once.</summary>
    public void Hold(int times) => Interlocked.Add(ref _references, times);

    public void Release()
    {
        if (Interlocked.Decrement(ref _references) == 0)
        {
            ArrayPool<byte>.Shared.Return(_bytes);
        }
    }
}
