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
    internal string Address { get; init; } = "";

    /// <summary>
    /// The limit on buffered rows and deletes across all channels. At the limit, reading pauses until uploads free memory. If no upload
    /// is running, the largest growing segment's buffer is evicted, and its rows are read from the log again when it is flushed.
    /// The limit must exceed the size of the largest segment.
    /// </summary>
    public long BufferBytesMax { get; init; } = 512L << 20;

    /// <summary>When growing segments and deletes buffer this many bytes, seals are requested for the largest segments.</summary>
    public long SealPressureBytes { get; init; } = 256L << 20;

    /// <summary>Under memory pressure, seals that free this much are not rate limited.</summary>
    internal long SealWorthwhileBytes => SealPressureBytes / 8;

    /// <summary>A seal is requested for a growing segment of this age.</summary>
    public TimeSpan SealAgeMax { get; init; } = TimeSpan.FromHours(1);

    /// <summary>The age at which the log begins a new segment.</summary>
    internal TimeSpan LogSegmentAgeMax { get; init; } = TimeSpan.MaxValue;

    /// <summary>A seal is requested after this long without a new row (Milvus: maxIdleTime). Zero disables this.</summary>
    public TimeSpan SealIdle { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>A seal is requested for a growing segment that retains this many bytes of its pchannel's log (S3).</summary>
    public long SealBacklogBytes { get; init; } = 1L << 30;

    /// <summary>The minimum time between a shard's seal requests. A large segment created since the last request is exempt.</summary>
    public TimeSpan SealRequestInterval { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>The maximum number of concurrent segment flushes across all channels.</summary>
    public int FlushConcurrency { get; init; } = 2;

    /// <summary>
    /// The maximum number of concurrent index builds. An extra build may start if it is at most 1/4 the size of the smallest running
    /// build.
    /// </summary>
    public int IndexConcurrency { get; init; } = 1;

    /// <summary>
    /// A flushed segment with fewer rows, and at most 1 MiB, is stored as one object and gets no index files. Zero disables this.
    /// </summary>
    public int SmallSegmentRows { get; init; } = 1024;

    /// <summary>The parallelism of one index build. It does not affect the resulting index.</summary>
    public int IndexThreads { get; init; } = Environment.ProcessorCount;

    /// <summary>
    /// Whether each dense vector index also gets a cold index, which can be searched directly in object storage. The server enables this
    /// when objects are stored in a bucket.
    /// </summary>
    internal bool WritesColdIndexes { get; init; }

    /// <summary>Used by the simulation: writes cold indexes even for columns that are normally too small to need one.</summary>
    internal bool WritesSmallColdIndexes { get; init; }

    /// <summary>A shard's buffered deletes are flushed when they reach this many keys.</summary>
    public int DeleteCountMax { get; init; } = 100_000;

    /// <summary>A shard's buffered deletes are flushed when they reach this many bytes.</summary>
    public long DeleteBytesMax { get; init; } = 16L << 20;

    /// <summary>A shard's buffered deletes are flushed when the oldest reaches this age.</summary>
    public TimeSpan DeleteAgeMax { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>Fewer bytes of dead rows justify neither an early delete file nor an immediate purge.</summary>
    internal long DeletedBytesMin { get; init; } = 2 << 20;

    /// <summary>The minimum time between a log's checkpoints. A checkpoint that completes a ManualFlush is not delayed.</summary>
    public TimeSpan CheckpointInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The checkpoint interval of a log while nothing is flushed. Its idle shards follow that checkpoint (S16).</summary>
    public TimeSpan IdleCheckpointInterval { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How often all collections are scanned for unreferenced files. Zero disables all garbage collection.</summary>
    public TimeSpan GarbageInterval { get; init; } = TimeSpan.FromHours(1);

    /// <summary>The compaction policy (section <c>DataCoord</c>).</summary>
    public CompactionOptions Compaction { get; init; } = new();

    /// <summary>How long deleted rows are kept for reads of an earlier time (section <c>Common</c>).</summary>
    public RetentionOptions Retention { get; init; } = new();

    /// <summary>The polling interval of a compaction that is paused by <see cref="SealPressureBytes"/>.</summary>
    public TimeSpan PressurePause { get; init; } = TimeSpan.FromMilliseconds(200);

    /// <summary>The initial backoff after an Unavailable error. It doubles up to <see cref="RetryDelayMax"/>.</summary>
    public TimeSpan RetryDelayMin { get; init; } = TimeSpan.FromMilliseconds(100);

    public TimeSpan RetryDelayMax { get; init; } = TimeSpan.FromSeconds(10);

    internal void Check()
    {
        RequirePositive(BufferBytesMax, nameof(BufferBytesMax));
        RequirePositive(SealPressureBytes, nameof(SealPressureBytes));
        RequirePositive(SealBacklogBytes, nameof(SealBacklogBytes));
        RequirePositive(FlushConcurrency, nameof(FlushConcurrency));
        RequirePositive(IndexConcurrency, nameof(IndexConcurrency));
        RequirePositive(IndexThreads, nameof(IndexThreads));
        RequirePositive(DeleteCountMax, nameof(DeleteCountMax));
        RequirePositive(DeleteBytesMax, nameof(DeleteBytesMax));
        RequirePositive(RetryDelayMin.Ticks, nameof(RetryDelayMin));
        RequirePositive(CheckpointInterval.Ticks, nameof(CheckpointInterval));
        RequirePositive(PressurePause.Ticks, nameof(PressurePause));
        RequirePositive(SealRequestInterval.Ticks, nameof(SealRequestInterval));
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

    private static void RequirePositive(long value, string name)
    {
        if (value <= 0)
        {
            throw MiniMilvusException.Invalid($"DataNode:{name}: expected more than 0, found {value}");
        }
    }
}
