using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics.X86;

namespace MiniMilvus.Index.Quantized;

/// <summary>Software prefetching.</summary>
internal static unsafe class Prefetch
{
    private const int LineBytes = 64;

    /// <summary>The maximum number of bytes to prefetch per call. The hardware prefetcher loads the rest.</summary>
    private const int BytesMax = 4096;

    /// <summary>
    /// Prefetches a memory range into the L2 cache. Prefetching into L1 would halve throughput, because each request occupies one of the
    /// CPU's few line fill buffers.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Bytes(void* address, nint bytes)
    {
        if (!Sse.IsSupported) return;
        byte* line = (byte*)((nint)address & -LineBytes), end = (byte*)address + Math.Min(bytes, BytesMax);
        for (; line < end; line += LineBytes) Sse.Prefetch1(line);
    }

    /// <summary>Prefetches a span. It need not be pinned: if the GC moves it, prefetching the old address is harmless.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Bytes(ReadOnlySpan<byte> values) => Bytes(Unsafe.AsPointer(in values[0]), values.Length);
}
