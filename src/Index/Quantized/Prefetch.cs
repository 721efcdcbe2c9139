using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics.X86;

namespace MiniMilvus.Index.Quantized;

/// <summary>Software prefetching.</summary>
internal static unsafe class Prefetch
{
    private const int LineBytes = 64;

    /// <summary>Beyond this, the hardware prefetcher takes over.</summary>
    private const int BytesMax = 4096;

    /// <summary>Prefetches into L2. An L1 prefetch occupies one of a few fill buffers, which halves throughput.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Bytes(void* at, nint bytes)
    {
        if (!Sse.IsSupported) return;
        byte* line = (byte*)((nint)at & -LineBytes), end = (byte*)at + Math.Min(bytes, BytesMax);
        for (; line < end; line += LineBytes) Sse.Prefetch1(line);
    }

    /// <summary>Needs no pinning: prefetching a stale address is harmless.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Bytes(ReadOnlySpan<byte> values) => Bytes(Unsafe.AsPointer(in values[0]), values.Length);
}
