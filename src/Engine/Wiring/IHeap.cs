namespace MiniMilvus.Host.Wiring;

/// <summary>The heap of this process, as its collector tells of it.</summary>
internal interface IHeap
{
    /// <summary>In use, garbage included.</summary>
    long Bytes { get; }

    /// <summary>Native memory that is freed when its owners on the heap are collected. The other figures exclude it.</summary>
    long NativeBytes { get; }

    /// <summary>What the last full collection left.</summary>
    long KeptBytes { get; }

    /// <summary>Taken from the system.</summary>
    long CommittedBytes { get; }

    /// <summary>Asks for a full collection beside the work, and returns at once.</summary>
    void CollectBehind();

    /// <summary>Collects, with a pause of some milliseconds.</summary>
    void Collect();

    /// <summary>
    /// Moves what is kept together and gives the rest back to the system, in a pause of about 0.2 s for each gigabyte kept.
    /// </summary>
    void Compact();
}
