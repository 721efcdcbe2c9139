using System.ComponentModel.DataAnnotations;
using Microsoft.Extensions.Configuration;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Woodpecker;

/// <summary>
/// Log settings. The defaults suit a local disk; sizes are in bytes. A log consists of segments, which consist of blocks of entries. A
/// group is a batch of entries that share one flush.
/// </summary>
public sealed partial record WoodpeckerOptions
{
    /// <summary>The maximum size of an entry. Larger entries are rejected as Invalid.</summary>
    [Range(1, 1 << 30)]
    public int EntryBytesMax { get; init; } = 64 * 1024 * 1024;

    /// <summary>The block size limit. A larger entry gets its own block.</summary>
    [Range(1, 1 << 30)]
    public int BlockBytesMax { get; init; } = 2 * 1024 * 1024;

    /// <summary>
    /// The block size limit for segments stored in files, where small blocks cause no extra requests. They let readers reuse memory and
    /// avoid page faults, which doubles the speed of catch-up reads.
    /// </summary>
    [Range(1, 1 << 30)]
    public int FileBlockBytesMax { get; init; } = 64 * 1024;

    /// <summary>The size limit of one flush: large enough to keep a disk busy, small enough to overlap with the next write.</summary>
    [Range(1, 1 << 30)]
    public int GroupBytesMax { get; init; } = 4 * 1024 * 1024;

    /// <summary>On a disk: the minimum size of a group that is encoded and written while an earlier group is still being flushed.</summary>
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
    /// The fraction of <see cref="UnackedBytesMax"/> at which throttling starts. The default threshold is above
    /// <see cref="QueueBytesMax"/>, because one full queue is normal under load and should not cause throttling.
    /// </summary>
    [Range(0.0, 1.0)]
    public double UnackedSlowFrom { get; init; } = 0.75;

    /// <summary>The maximum delay of an append under memory or disk pressure. Zero disables throttling but not rejection.</summary>
    [TimeRange("00:00:00", "00:00:10")]
    public TimeSpan AppendDelayMax { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>The size at which a segment rolls over.</summary>
    [Range(1.0, 1L << 40)]
    public long SegmentBytesMax { get; init; } = 256 * 1024 * 1024;

    /// <summary>The number of blocks at which a segment rolls over.</summary>
    [Range(1, 100_000_000)]
    public int SegmentBlocksMax { get; init; } = 100_000;

    /// <summary>The age at which a segment rolls over: at the next append or, if the log was truncated, without one.</summary>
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

    /// <summary>
    /// The number of 64 KiB segment files that each local log preallocates, so that the log can be opened on a full disk.
    /// </summary>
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

    /// <summary>
    /// The size limit of a log's tail cache, which keeps the newest blocks in memory for readers in the writer's process.
    /// </summary>
    [Range(0, 1 << 30)]
    public int TailBytesMax { get; init; } = 8 * 1024 * 1024;

    /// <summary>The limit on all tail caches of a process. On a cache miss, readers use storage.</summary>
    [Range(0.0, 1L << 40)]
    public long TailBytesTotalMax { get; init; } = 256 * 1024 * 1024;

    /// <summary>A reader's initial poll interval when the writer is in another process. It doubles while the log is idle.</summary>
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

    /// <summary>Whether the disk is too full to accept appends. A <paramref name="totalBytes"/> of 0 disables the usage check.</summary>
    public bool RefusesWith(long freeBytes, long totalBytes) =>
        freeBytes < Math.Max(DiskFreeBytesMin, totalBytes > 0 ? 1 : 0)
        || (totalBytes > 0 && 1 - ((double)freeBytes / totalBytes) > DiskUsedFractionMax);

    /// <summary>
    /// Throttling starts when free disk space is within this many bytes of the threshold at which appends are rejected. The delay grows
    /// linearly from there.
    /// </summary>
    [Range(0.0, 1L << 49)]
    public long DiskSlowBytes { get; init; } = 1024L * 1024 * 1024;

    /// <summary>Returns the backpressure from disk usage, from 0 (enough free space) to 1 (appends are rejected).</summary>
    public double DiskPressure(long freeBytes, long totalBytes)
    {
        var headroom = freeBytes - (double)DiskFreeBytesMin;
        headroom = totalBytes > 0 ? Math.Min(headroom, freeBytes - ((1 - DiskUsedFractionMax) * totalBytes)) : headroom;
        return headroom <= 0 ? 1 : headroom >= DiskSlowBytes ? 0 : 1 - (headroom / DiskSlowBytes);
    }

    /// <summary>How often the free disk space is checked.</summary>
    [TimeRange("00:00:00", "01:00:00")]
    public TimeSpan DiskSpaceLookInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// On object storage, where each request is billed: the minimum interval between flushes of less than one block, once
    /// <see cref="FlushBudget"/> is spent. Zero disables the limit. The key is the same as in Milvus.
    /// </summary>
    [ConfigurationKeyName("Logstore:SegmentSyncPolicy:MaxInterval")]
    [TimeRange("00:00:00", "00:01:00")]
    public TimeSpan SyncIntervalMax { get; init; } = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// On object storage: how many flushes a log may make beyond one per <see cref="SyncIntervalMax"/>. A new log has the full budget, and
    /// unused intervals refill it; a restart does not. The default costs $0.50 on Amazon S3. Zero enforces the interval for every flush.
    /// </summary>
    [Range(0, 100_000_000)]
    public int FlushBudget { get; init; } = 100_000;

    /// <summary>
    /// How long a segment is kept after truncation (W12). The default is long enough for a reader to renew an expired lease, and short
    /// enough not to fill a small disk (docs/decisions/0010-retention-and-leased-readers.md). The key is the same as in Milvus.
    /// </summary>
    [ConfigurationKeyName("Logstore:RetentionPolicy:TTL")]
    [TimeRange("00:00:00", "365.00:00:00")]
    public TimeSpan RetentionTime { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// How long a lease protects the segments of a reader in another process from garbage collection (W12). Leases are renewed three times
    /// per period. The value must be the same in all processes of a deployment.
    /// </summary>
    [TimeRange("00:00:01", "01:00:00")]
    public TimeSpan ReaderLeaseTime { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>The garbage collector's pause between segments.</summary>
    [TimeRange("00:00:00", "00:01:00")]
    public TimeSpan CollectionPause { get; init; } = TimeSpan.FromMilliseconds(20);

    /// <summary>The delay before garbage collection retries after it has failed or found a segment still in use.</summary>
    [TimeRange("00:00:00.010", "01:00:00")]
    public TimeSpan CollectionRetryInterval { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The timeout of one garbage collection pass over a log (W13).</summary>
    [TimeRange("00:00:01", "01:00:00")]
    public TimeSpan CollectionTimeMax { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>The maximum number of groups in flight on object storage.</summary>
    [Range(1, 1024)]
    public int ObjectGroupsInFlightMax { get; init; } = 4;

    /// <summary>
    /// The maximum number of attempts for an object store request that times out or is throttled. With the default delays, retries span 27
    /// s, because S3 may throttle for seconds. Fewer, longer delays would slow the first write after an outage.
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

    /// <summary>The size limit of a merged object, unless a single block is larger. The key is the same as in Milvus.</summary>
    [ConfigurationKeyName("Logstore:SegmentCompactionPolicy:MaxBytes")]
    [Range(4096, 1024 * 1024 * 1024)]
    public int CompactionPartBytesMax { get; init; } = 8 * 1024 * 1024;

    /// <summary>The maximum number of concurrent uploads or deletes in compaction. The key is the same as in Milvus.</summary>
    [ConfigurationKeyName("Logstore:SegmentCompactionPolicy:MaxParallelUploads")]
    [Range(1, 64)]
    public int CompactionUploadsMax { get; init; } = 4;

    /// <summary>The maximum number of concurrent block reads in compaction. The key is the same as in Milvus.</summary>
    [ConfigurationKeyName("Logstore:SegmentCompactionPolicy:MaxParallelReads")]
    [Range(1, 256)]
    public int CompactionReadsMax { get; init; } = 8;

    /// <summary>How long the original blocks are kept after compaction, for readers in other processes that still use them.</summary>
    [ConfigurationKeyName("Logstore:SegmentCompactionPolicy:Grace")]
    [TimeRange("00:00:00", "365.00:00:00")]
    public TimeSpan CompactionGrace { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// The limit on the bytes that compaction reads and writes per second; 0 disables it. The limit is ignored while the log stores hold
    /// several completed segments of a log that await compaction, because the stores would otherwise fill up.
    /// </summary>
    [ConfigurationKeyName("Logstore:SegmentCompactionPolicy:BytesPerSecondMax")]
    [Range(0.0, 1L << 40)]
    public long CompactionBytesPerSecondMax { get; init; } = 64 * 1024 * 1024;

    /// <summary>The initial retry delay after a transient compaction failure. It doubles up to one minute.</summary>
    [ConfigurationKeyName("Logstore:SegmentCompactionPolicy:RetryDelay")]
    [TimeRange("00:00:00.001", "00:01:00")]
    public TimeSpan CompactionRetryDelay { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The size of a range request to a sealed segment.</summary>
    [Range(4096, 1 << 30)]
    public int SealedReadBytes { get; init; } = 4 * 1024 * 1024;

    /// <summary>Whether a log's previous owner has always stopped, so that garbage collection need not wait for its readers.</summary>
    internal bool IsSingleProcess { get; init; }

    private MemoryBudget? Memory { get; init; }

    /// <summary>Returns options with which the log counts its buffers in <see cref="MemoryBudget.ReservedBytes"/>.</summary>
    public WoodpeckerOptions CountedIn(MemoryBudget memory) => this with { Memory = memory };

    internal MemoryQuota NewQuota(long bytesMax) => Memory?.NewQuota(bytesMax) ?? new MemoryQuota(bytesMax);
}
