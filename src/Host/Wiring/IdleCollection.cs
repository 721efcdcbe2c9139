namespace MiniMilvus.Host.Wiring;

/// <summary>
/// Returns the garbage of a load to the operating system when the server becomes idle. The runtime collects only while a program allocates,
/// and the buffers of requests cannot be pooled, because the tail of the log shares them with any number of readers.
/// </summary>
/// <param name="measure">Returns the bytes allocated so far, and the size of the heap.</param>
internal sealed class IdleCollection(Func<(long Allocated, long Heap)> measure, Action collect)
{
    /// <summary>The server is idle if it allocates less than this in an interval, which a few hundred searches exceed.</summary>
    private const long IdleBytesMax = 8 << 20;

    private const long GrowthMin = 48 << 20;

    private static readonly TimeSpan s_interval = TimeSpan.FromSeconds(10);

    private long _allocated;
    private long _heapAfter;

    public static ITimer Start(TimeProvider time)
    {
        var idle = new IdleCollection(
            () => (GC.GetTotalAllocatedBytes(), Math.Max(GC.GetGCMemoryInfo().TotalCommittedBytes, GC.GetTotalMemory(false))),
            () => GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true));
        return time.CreateTimer(_ => idle.Check(), null, s_interval, s_interval);
    }

    public void Check()
    {
        var (allocated, heap) = measure();
        _heapAfter = Math.Min(_heapAfter, heap);

        // The pause is proportional to the live heap, so the expected gain must be too.
        if (allocated - _allocated < IdleBytesMax && heap - _heapAfter > Math.Max(GrowthMin, _heapAfter / 2))
        {
            collect();
            _heapAfter = measure().Heap;
        }

        _allocated = allocated;
    }
}
