using System.Runtime.InteropServices;
using MiniMilvus.Index.Sealed;

namespace MiniMilvus.Index.Quantized.Building;

/// <summary>
/// Zero-initialized native memory for a growing graph. Unlike a managed array, it uses no physical memory for spare capacity, and is
/// returned to the operating system as soon as it is freed. The finalizer frees it, so a search must keep this object reachable.
/// </summary>
internal sealed unsafe class GraphMemory
{
    private const long ReserveThresholdBytes = 2 << 20;

    /// <summary>
    /// Reserve up to this multiple of the required size. The block then exceeds 32 MiB, so glibc returns it to the operating system when it
    /// is freed.
    /// </summary>
    private const int ReserveFactor = 16;

    private static long s_totalBytes;
    private readonly void* _block;
    private long _reportedBytes;

    /// <param name="needed">The layout of the rows that must fit.</param>
    public GraphMemory(QuantizedLayout needed)
    {
        // Linux backs a page only when it is first touched, so spare capacity is free and saves copying the graph as it grows.
        long bytesMax = Math.Min(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 4, Array.MaxLength);
        bool shouldReserve = OperatingSystem.IsLinux() && needed.TotalBytes > ReserveThresholdBytes;
        int factor = shouldReserve ? (int)Math.Clamp(bytesMax / needed.TotalBytes, 1, ReserveFactor) : 1;
        Layout = needed with { Rows = factor * needed.Rows };
        _block = NativeMemory.AllocZeroed((nuint)(Layout.TotalBytes + Layouts.Alignment));
    }

    ~GraphMemory()
    {
        NativeMemory.Free(_block);
        Interlocked.Add(ref s_totalBytes, -_reportedBytes);
        if (_reportedBytes > 0) GC.RemoveMemoryPressure(_reportedBytes);
    }

    /// <summary>The sum of the bytes reported by <see cref="ReportUsage"/> for all blocks that have not been freed yet.</summary>
    public static long TotalBytes => Interlocked.Read(ref s_totalBytes);

    /// <summary>The graph's layout at the block's full capacity, including the spare rows.</summary>
    public QuantizedLayout Layout { get; }

    /// <summary>The first byte, aligned to a cache line.</summary>
    public byte* Start => (byte*)_block + (-(nint)_block & (Layouts.Alignment - 1));

    /// <summary>Reports the memory used by this many rows to the GC and to <see cref="TotalBytes"/>.</summary>
    public void ReportUsage(int rows)
    {
        long addedBytes = (Layout with { Rows = rows }).TotalBytes - _reportedBytes;
        if (addedBytes <= 0) return;
        _reportedBytes += addedBytes;
        Interlocked.Add(ref s_totalBytes, addedBytes);
        GC.AddMemoryPressure(addedBytes);
    }
}
