using System.Globalization;
using MiniMilvus.Core.Memory;

namespace MiniMilvus.Engine.Machine;

/// <summary>
/// Measures the memory of the process for its <see cref="MemoryBudget"/>. Mapped files are omitted, because the operating system can evict
/// them. So is garbage: rejected writes allocate too little to cause a full collection, so it could block them forever (Q8).
/// </summary>
/// <param name="measure">Returns the size of the managed heap, including garbage, and that of everything else.</param>
internal sealed class ProcessMemory(Func<(long Heap, long Other)> measure, TimeProvider time)
{
    /// <summary>The typical size of the runtime outside the heap: compiled code, type data and stacks.</summary>
    public const long RuntimeBytes = 96L << 20;

    /// <summary>The part of the heap that no reservation covers: the youngest generation, pooled buffers and the catalog.</summary>
    private const long UnreservedBytes = 48L << 20;

    private static readonly TimeSpan s_sampleInterval = TimeSpan.FromMilliseconds(20);
    private volatile Sample _sample = new(time.GetTimestamp(), measure());

    /// <summary>The heap limit, which comes from the machine, the container or a runtime setting.</summary>
    public static long AvailableBytes => GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    public static (long Heap, long Other) Measure()
    {
        // The committed size is that of the last collection.
        var heap = Math.Max(GC.GetGCMemoryInfo().TotalCommittedBytes, GC.GetTotalMemory(forceFullCollection: false));
        return (heap, AnonymousBytes() is { } all ? Math.Max(0, all - heap) : RuntimeBytes + NativePages.TotalBytes);
    }

    /// <param name="reservedBytes">See <see cref="MemoryBudget.ReservedBytes"/>. The heap beyond it is taken to be garbage.</param>
    public long UsedBytes(long reservedBytes)
    {
        var sample = _sample;
        if (time.GetElapsedTime(sample.At) >= s_sampleInterval)
        {
            _sample = sample = new(time.GetTimestamp(), measure());
        }

        return sample.Bytes.Other + Math.Min(sample.Bytes.Heap, UnreservedBytes + reservedBytes);
    }

    private static long? AnonymousBytes()
    {
        try
        {
            // The JIT keeps its code in shared memory. The cap excludes mapped files on a tmpfs, which the kernel also counts there.
            var status = OperatingSystem.IsLinux() ? File.ReadAllBytes("/proc/self/status") : [];
            return BytesOf(status, "\nRssAnon:"u8) + Math.Min(BytesOf(status, "\nRssShmem:"u8) ?? 0, RuntimeBytes);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private static long? BytesOf(ReadOnlySpan<byte> status, ReadOnlySpan<byte> label)
    {
        var start = status.IndexOf(label);
        if (start < 0)
        {
            return null;
        }

        var value = status[(start + label.Length)..];
        return 1024 * long.Parse(value[..value.IndexOf("kB"u8)], CultureInfo.InvariantCulture);
    }

    private sealed record Sample(long At, (long Heap, long Other) Bytes);
}
