using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Segments.Compaction;

namespace MiniMilvus.DataNode;

/// <summary>Settings of the data node (configuration section <c>DataNode</c>).</summary>
public sealed record DataNodeOptions
{
    /// <summary>The pchannels that this node may persist. Empty means all.</summary>
    public ImmutableArray<PChannel> PChannels { get; init; } = [];

    /// <summary>This node's address. Empty in a single-process server.</summary>
    public string Address { get; init; } = "";

    /// <summary>
    /// The limit on buffered rows and deletes across all channels. At the limit, reading pauses until uploads free memory. If none is
    /// running, the largest growing buffer is evicted, and replayed from the log at its flush. Must exceed the largest segment.
    /// </summary>
    public long BufferBytesMax { get; init; } = 512L << 20;

    /// <summary>Above this many bytes the node asks for the largest growing segment to be sealed.</summary>
    public long SealPressureBytes { get; init; } = 256L << 20;

    /// <summary>A seal is requested for a growing segment of this age.</summary>
    public TimeSpan SealAgeMax { get; init; } = TimeSpan.FromHours(1);

    /// <summary>A seal is requested after this long without a new row (Milvus: maxIdleTime). Zero disables this.</summary>
    public TimeSpan SealIdle { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>A seal is requested for a growing segment that retains this many bytes of its pchannel's log (S3).</summary>
    public long SealBacklogBytes { get; init; } = 1L << 30;

    /// <summary>The minimum time between a shard's seal requests, except for a large segment created since the last one.</summary>
    public TimeSpan SealRequestInterval { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Segments uploaded at the same time, over all channels.</summary>
    public int FlushConcurrency { get; init; } = 2;

    /// <summary>Concurrent index builds. A build of at most a quarter the size of every running one starts regardless.</summary>
    public int IndexConcurrency { get; init; } = 1;

    /// <summary>The parallelism of one index build. It does not affect the resulting index.</summary>
    public int IndexThreads { get; init; } = Environment.ProcessorCount;

    /// <summary>Whether dense indexes get a cold index. The server sets it when objects are stored in a bucket.</summary>
    public bool WritesColdIndexes { get; init; }

    /// <summary>For the simulation: even columns that are small enough to read whole get a cold index.</summary>
    internal bool WritesSmallColdIndexes { get; init; }

    /// <summary>A shard's deletes are flushed at this many keys …</summary>
    public int DeleteCountMax { get; init; } = 100_000;

    /// <summary>… or this many bytes …</summary>
    public long DeleteBytesMax { get; init; } = 16L << 20;

    /// <summary>… or this age.</summary>
    public TimeSpan DeleteAgeMax { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>They are written earlier if they could start a compaction that frees this many bytes.</summary>
    internal long DeletedBytesMin { get; init; } = 8 << 20;

    /// <summary>At most one checkpoint per shard in this time, unless a ManualFlush waits for it.</summary>
    public TimeSpan CheckpointInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The checkpoint interval of a shard without new messages. Its checkpoint follows the pchannel (S3).</summary>
    public TimeSpan IdleCheckpointInterval { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How often unreferenced files are deleted. Zero means never.</summary>
    public TimeSpan GarbageInterval { get; init; } = TimeSpan.FromHours(1);

    /// <summary>The compaction policy (section <c>DataCoord</c>).</summary>
    public CompactionOptions Compaction { get; init; } = new();

    /// <summary>How long deleted rows are kept for reads of an earlier time; the section <c>Common</c>.</summary>
    public RetentionOptions Retention { get; init; } = new();

    /// <summary>The polling interval of a compaction that is paused by <see cref="SealPressureBytes"/>.</summary>
    public TimeSpan PressurePause { get; init; } = TimeSpan.FromMilliseconds(200);

    /// <summary>The initial backoff after an Unavailable error. It doubles up to <see cref="RetryDelayMax"/>.</summary>
    public TimeSpan RetryDelayMin { get; init; } = TimeSpan.FromMilliseconds(100);

    public TimeSpan RetryDelayMax { get; init; } = TimeSpan.FromSeconds(10);

    internal void Check()
    {
        Positive(BufferBytesMax, nameof(BufferBytesMax));
        Positive(SealPressureBytes, nameof(SealPressureBytes));
        Positive(SealBacklogBytes, nameof(SealBacklogBytes));
        Positive(FlushConcurrency, nameof(FlushConcurrency));
        Positive(IndexConcurrency, nameof(IndexConcurrency));
        Positive(IndexThreads, nameof(IndexThreads));
        Positive(DeleteCountMax, nameof(DeleteCountMax));
        Positive(DeleteBytesMax, nameof(DeleteBytesMax));
        Positive(RetryDelayMin.Ticks, nameof(RetryDelayMin));
        Positive(CheckpointInterval.Ticks, nameof(CheckpointInterval));
        Positive(PressurePause.Ticks, nameof(PressurePause));
        Positive(SealRequestInterval.Ticks, nameof(SealRequestInterval));
        if (Compaction.SegmentsMax < Compaction.SegmentsMin)
        {
            throw MiniMilvusException.Invalid(
                $"DataCoord:Compaction:Max:Segment: expected {Compaction.SegmentsMin} (DataCoord:Compaction:Min:Segment) or more, "
                + $"found {Compaction.SegmentsMax}");
        }

        if (RetryDelayMax < RetryDelayMin)
        {
            throw MiniMilvusException.Invalid($"DataNode:RetryDelayMax: expected {RetryDelayMin} or more, found {RetryDelayMax}");
        }
    }

    private static void Positive(long value, string name)
    {
        if (value <= 0)
        {
            throw MiniMilvusException.Invalid($"DataNode:{name}: expected more than 0, found {value}");
        }
    }
}
