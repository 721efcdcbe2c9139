using System.ComponentModel.DataAnnotations;
using Microsoft.Extensions.Configuration;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Woodpecker;

/// <summary>Log settings. The defaults suit a local disk; sizes are in bytes.</summary>
public sealed partial record WoodpeckerOptions
{
    /// <summary>Larger entries are rejected as Invalid.</summary>
    [Range(1, 1 << 30)]
    public int EntryBytesMax { get; init; } = 64 * 1024 * 1024;

    /// <summary>The block size limit. A larger entry gets its own block.</summary>
    [Range(1, 1 << 30)]
    public int BlockBytesMax { get; init; } = 2 * 1024 * 1024;

    /// <summary>
    /// The block size limit in files, where blocks cost no requests. Small blocks let readers reuse memory instead of faulting in new
    /// pages, which doubles catch-up speed.
    /// </summary>
    [Range(1, 1 << 30)]
    public int FileBlockBytesMax { get; init; } = 64 * 1024;

    /// <summary>The size limit of one flush: large enough to keep a disk busy, small enough to overlap with the next write.</summary>
    [Range(1, 1 << 30)]
    public int GroupBytesMax { get; init; } = 4 * 1024 * 1024;

    /// <summary>On a disk: a group of this size is encoded and written while an earlier one is being flushed.</summary>
    [Range(1, 1 << 30)]
    public int EarlyGroupBytesMin { get; init; } = 1024 * 1024;

    /// <summary>
    /// The timeout of one storage operation. On expiry, the writer and its pending appends fail, so that another term can take over (W13).
    /// </summary>
    [TimeRange("00:00:01", "01:00:00")]
    public TimeSpan StepTimeMax { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>The timeout for opening a log, including recovery of its last segment (W13).</summary>
    [TimeRange("00:00:01", "1.00:00:00")]
    public TimeSpan OpenTimeMax { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>The limit on unflushed bytes per log. Further appends wait.</summary>
    [Range(1.0, 1L << 40)]
    public long QueueBytesMax { get; init; } = 256 * 1024 * 1024;

    /// <summary>The limit on unflushed entries per log. Further appends wait.</summary>
    [Range(1, 100_000_000)]
    public int QueueEntriesMax { get; init; } = 100_000;

    /// <summary>The limit on unflushed bytes per process. Further appends are rejected (Unavailable, RateLimited).</summary>
    [Range(1024L * 1024, 1L << 40)]
    public long UnackedBytesMax { get; init; } = 512 * 1024 * 1024;

    /// <summary>
    /// The fraction of <see cref="UnackedBytesMax"/> at which throttling starts. The default exceeds one log's full queue, which is normal
    /// under load.
    /// </summary>
    [Range(0.0, 1.0)]
    public double UnackedSlowFrom { get; init; } = 0.75;

    /// <summary>The maximum delay of an append under memory or disk pressure. Zero disables throttling but not rejection.</summary>
    [TimeRange("00:00:00", "00:00:10")]
    public TimeSpan AppendDelayMax { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>A segment rolls over when it reaches its size, block or age limit.</summary>
    [Range(1.0, 1L << 40)]
    public long SegmentBytesMax { get; init; } = 256 * 1024 * 1024;

    /// <summary>The number of blocks at which a segment rolls over.</summary>
    [Range(1, 100_000_000)]
    public int SegmentBlocksMax { get; init; } = 100_000;

    /// <summary>The age at which a segment rolls over.</summary>
    [TimeRange("00:00:00.001", "365.00:00:00")]
    public TimeSpan SegmentAgeMax { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>
    /// The minimum preallocation. Zeros are written ahead of the data so that a flush writes no file metadata. The amount grows with the
    /// file, up to <see cref="PreallocateBytesMax"/>.
    /// </summary>
    [Range(0.0, 1L << 30)]
    public long PreallocateBytesFirst { get; init; } = 64 * 1024;

    /// <summary>The maximum preallocation.</summary>
    [Range(0.0, 1L << 30)]
    public long PreallocateBytesMax { get; init; } = 16 * 1024 * 1024;

    /// <summary>Files of 64 KiB that each local log keeps for its next segments, so that it can be opened on a full disk.</summary>
    [Range(0, 1024)]
    public int SpareSegments { get; init; }

    /// <summary>The buffer size for sequential file reads. Up to three more buffers are prefetched.</summary>
    [Range(512, 1 << 30)]
    public int ReadBytes { get; init; } = 1024 * 1024;

    /// <summary>On object storage: the maximum number of prefetches in flight or buffered per reader; 0 disables prefetching.</summary>
    [Range(0, 1024)]
    public int ReadsAheadMax { get; init; } = 16;

    /// <summary>The read-ahead memory of all readers in a process. When it is full, they read one block at a time.</summary>
    [Range(0.0, 1L << 40)]
    public long ReadAheadBytesMax { get; init; } = 128 * 1024 * 1024;

    /// <summary>The tail cache size of each log that has a reader in its writer's process.</summary>
    [Range(0, 1 << 30)]
    public int TailBytesMax { get; init; } = 8 * 1024 * 1024;

    /// <summary>The limit on all tail caches of a process. On a cache miss, readers use storage.</summary>
    [Range(0.0, 1L << 40)]
    public long TailBytesTotalMax { get; init; } = 256 * 1024 * 1024;

    /// <summary>The initial poll interval when the writer is in another process. It doubles while the log is idle.</summary>
    [TimeRange("00:00:00.001", "00:01:00")]
    public TimeSpan ForeignPollInterval { get; init; } = TimeSpan.FromMilliseconds(50);

    /// <summary>The maximum poll interval; on object storage each poll costs a request. New data resets the interval.</summary>
    [TimeRange("00:00:00.001", "00:01:00")]
    public TimeSpan ForeignPollIntervalMax { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>How often an idle reader checks the metadata, in multiples of <see cref="ForeignPollInterval"/>.</summary>
    [Range(1, 100_000)]
    public int ForeignPollsPerMetadataLook { get; init; } = 20;

    /// <summary>Appends are rejected (Unavailable, DiskFull) while free space is below this.</summary>
    [Range(0.0, 1L << 49)]
    public long DiskFreeBytesMin { get; init; } = 1024L * 1024 * 1024;

    /// <summary>Appends are rejected (Unavailable, DiskFull) while disk usage is above this fraction.</summary>
    [Range(0.01, 1.0)]
    public double DiskUsedFractionMax { get; init; } = 0.98;

    /// <summary>Whether appends are rejected at the given free space.</summary>
    public bool RefusesWith(long freeBytes, long totalBytes) =>
        freeBytes < Math.Max(DiskFreeBytesMin, totalBytes > 0 ? 1 : 0)
        || (totalBytes > 0 && 1 - ((double)freeBytes / totalBytes) > DiskUsedFractionMax);

    /// <summary>Throttling starts this many bytes before the rejection threshold and increases linearly.</summary>
    [Range(0.0, 1L << 49)]
    public long DiskSlowBytes { get; init; } = 1024L * 1024 * 1024;

    /// <summary>Ranges from 0 (enough free space) to 1 (appends are rejected).</summary>
    public double DiskPressure(long freeBytes, long totalBytes)
    {
        var left = freeBytes - (double)DiskFreeBytesMin;
        left = totalBytes > 0 ? Math.Min(left, freeBytes - ((1 - DiskUsedFractionMax) * totalBytes)) : left;
        return left <= 0 ? 1 : left >= DiskSlowBytes ? 0 : 1 - (left / DiskSlowBytes);
    }

    /// <summary>How often the free disk space is checked.</summary>
    [TimeRange("00:00:00", "01:00:00")]
    public TimeSpan DiskSpaceLookInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// On object storage: the minimum interval between groups smaller than a block, because puts cost money (Milvus's key). Zero disables
    /// the limit. The first append after an idle period never waits.
    /// </summary>
    [ConfigurationKeyName("Logstore:SegmentSyncPolicy:MaxInterval")]
    [TimeRange("00:00:00", "00:01:00")]
    public TimeSpan SyncIntervalMax { get; init; } = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// How long a segment is kept after truncation (W12; Milvus's key). The default lets a reader renew a lost lease without filling a
    /// laptop's disk (docs/decisions/0010-retention-and-leased-readers.md).
    /// </summary>
    [ConfigurationKeyName("Logstore:RetentionPolicy:TTL")]
    [TimeRange("00:00:00", "365.00:00:00")]
    public TimeSpan RetentionTime { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// The lease period of remote readers (W12), which renew three times per period. It must be the same in all processes of a deployment.
    /// </summary>
    [TimeRange("00:00:01", "01:00:00")]
    public TimeSpan ReaderLeaseTime { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>The garbage collector's pause between segments.</summary>
    [TimeRange("00:00:00", "00:01:00")]
    public TimeSpan CollectionPause { get; init; } = TimeSpan.FromMilliseconds(20);

    /// <summary>The delay before garbage collection retries after a failure or a segment still in use.</summary>
    [TimeRange("00:00:00.010", "01:00:00")]
    public TimeSpan CollectionRetryInterval { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The timeout of one garbage collection pass over a log (W13).</summary>
    [TimeRange("00:00:01", "01:00:00")]
    public TimeSpan CollectionTimeMax { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>The maximum number of groups in flight on object storage.</summary>
    [Range(1, 1024)]
    public int ObjectGroupsInFlightMax { get; init; } = 4;

    /// <summary>
    /// The maximum attempts for an object store request that times out or is throttled. The defaults cover 27 s. S3 asks clients to back
    /// off for seconds, but a long delay slows the first write after an outage.
    /// </summary>
    [Range(1, 1000)]
    public int ObjectAttemptsMax { get; init; } = 18;

    /// <summary>The delay before the first retry of an object store request.</summary>
    [TimeRange("00:00:00", "00:01:00")]
    public TimeSpan ObjectRetryDelay { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>The cap of the exponential backoff that starts at <see cref="ObjectRetryDelay"/>.</summary>
    [TimeRange("00:00:00", "00:01:00")]
    public TimeSpan ObjectRetryDelayMax { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>The maximum attempts for a metadata write before the writer fails (W13).</summary>
    [Range(1, 10_000)]
    public int MetadataAttemptsMax { get; init; } = 100;

    /// <summary>The delay between attempts of a metadata write.</summary>
    [TimeRange("00:00:00", "00:01:00")]
    public TimeSpan MetadataRetryDelay { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// On object storage: whether the small blocks of finished segments are merged into large objects
    /// (docs/decisions/0009-compaction-of-log-segments.md).
    /// </summary>
    [ConfigurationKeyName("Logstore:SegmentCompactionPolicy:Enabled")]
    public bool CompactsSegments { get; init; } = true;

    /// <summary>The size limit of a merged object, unless a single block is larger. Milvus's key.</summary>
    [ConfigurationKeyName("Logstore:SegmentCompactionPolicy:MaxBytes")]
    [Range(4096, 1024 * 1024 * 1024)]
    public int CompactionPartBytesMax { get; init; } = 8 * 1024 * 1024;

    /// <summary>The maximum number of concurrent uploads or deletes in compaction. Milvus's key.</summary>
    [ConfigurationKeyName("Logstore:SegmentCompactionPolicy:MaxParallelUploads")]
    [Range(1, 64)]
    public int CompactionUploadsMax { get; init; } = 4;

    /// <summary>The maximum number of concurrent block reads in compaction. Milvus's key.</summary>
    [ConfigurationKeyName("Logstore:SegmentCompactionPolicy:MaxParallelReads")]
    [Range(1, 256)]
    public int CompactionReadsMax { get; init; } = 8;

    /// <summary>How long the original blocks are kept after sealing, for remote readers that still use them.</summary>
    [ConfigurationKeyName("Logstore:SegmentCompactionPolicy:Grace")]
    [TimeRange("00:00:00", "365.00:00:00")]
    public TimeSpan CompactionGrace { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// The rate limit on compaction's reads plus writes; 0 disables it. It is lifted while several completed segments of a log wait on log
    /// stores, which would otherwise fill up.
    /// </summary>
    [ConfigurationKeyName("Logstore:SegmentCompactionPolicy:BytesPerSecondMax")]
    [Range(0.0, 1L << 40)]
    public long CompactionBytesPerSecondMax { get; init; } = 64 * 1024 * 1024;

    /// <summary>The initial retry delay after a transient failure. It doubles up to one minute.</summary>
    [ConfigurationKeyName("Logstore:SegmentCompactionPolicy:RetryDelay")]
    [TimeRange("00:00:00.001", "00:01:00")]
    public TimeSpan CompactionRetryDelay { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The size of a range request to a sealed segment.</summary>
    [Range(4096, 1 << 30)]
    public int SealedReadBytes { get; init; } = 4 * 1024 * 1024;

    private MemoryBudget? Memory { get; init; }

    /// <summary>Returns options with which the log counts its buffers in <see cref="MemoryBudget.ReservedBytes"/>.</summary>
    public WoodpeckerOptions CountedIn(MemoryBudget memory) => this with { Memory = memory };

    internal MemoryQuota NewQuota(long bytesMax) => Memory?.NewQuota(bytesMax) ?? new MemoryQuota(bytesMax);
}
