using System.Runtime.InteropServices;
using MiniMilvus.Index.Sealed;

namespace MiniMilvus.Index.Quantized.Building;

/// <summary>
/// Zeroed native memory for a growing graph. Unlike an array, it can be reserved without being used, and its pages return to the system
/// as soon as it is collected. Like an array, it is freed once it is unreachable, so a search must keep it alive.
/// </summary>
internal sealed unsafe class GraphMemory
{
    private const long SmallBytes = 2 << 20;

    /// <summary>
    /// Reserve up to this multiple of the required size. The block then exceeds 32 MiB, so glibc returns it to the operating system when it
    /// is freed.
    /// </summary>
    private const int ReserveFactor = 16;

    private static long s_totalBytes;
    private readonly void* _block;
    private long _chargedBytes;

    /// <param name="needed">The layout of the rows that must fit.</param>
    public GraphMemory(QuantizedLayout needed)
    {
        // Linux backs a page only when it is first touched, so spare capacity is free and saves copying the graph as it grows.
        long bytesMax = Math.Min(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 4, Array.MaxLength);
        bool reserves = OperatingSystem.IsLinux() && needed.TotalBytes > SmallBytes;
        int factor = reserves ? (int)Math.Clamp(bytesMax / needed.TotalBytes, 1, ReserveFactor) : 1;
        Layout = needed with { Rows = factor * needed.Rows };
        _block = NativeMemory.AllocZeroed((nuint)(Layout.TotalBytes + Layouts.Alignment));
    }

    ~GraphMemory()
    {
        NativeMemory.Free(_block);
        Interlocked.Add(ref s_totalBytes, -_chargedBytes);
        if (_chargedBytes > 0) GC.RemoveMemoryPressure(_chargedBytes);
    }

    /// <summary>The bytes charged for all blocks of this process that have not been freed yet.</summary>
    public static long TotalBytes => Interlocked.Read(ref s_totalBytes);

    /// <summary>The layout of all rows that fit.</summary>
    public QuantizedLayout Layout { get; }

    /// <summary>The first byte, aligned to a cache line.</summary>
    public byte* Start => (byte*)_block + (-(nint)_block & (Layouts.Alignment - 1));

    /// <summary>Accounts for the pages that the first rows will touch.</summary>
    public void Charge(int rows)
    {
        long more = (Layout with { Rows = rows }).TotalBytes - _chargedBytes;
        if (more <= 0) return;
        _chargedBytes += more;
        Interlocked.Add(ref s_totalBytes, more);
        GC.AddMemoryPressure(more);
    }
}
