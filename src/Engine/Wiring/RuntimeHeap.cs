using MiniMilvus.Index;

namespace MiniMilvus.Host.Wiring;

/// <summary>The heap of the .NET runtime.</summary>
internal sealed class RuntimeHeap : IHeap
{
    /// <summary>Bytes of memory that this process may use, by the machine, the container or a limit of the runtime.</summary>
    public static long AvailableBytes => GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    public long Bytes => GC.GetTotalMemory(forceFullCollection: false);

    public long NativeBytes => GrowingIndex.NativeBytes;

    public long KeptBytes
    {
        get
        {
            var (one, other) = (GC.GetGCMemoryInfo(GCKind.Background), GC.GetGCMemoryInfo(GCKind.FullBlocking));
            var last = one.Index > other.Index ? one : other;
            return last.HeapSizeBytes - last.FragmentedBytes;
        }
    }

    public long CommittedBytes => GC.GetGCMemoryInfo().TotalCommittedBytes;

    public void CollectBehind() => GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);

    public void Collect() => GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: true);

    public void Compact() => GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
}
