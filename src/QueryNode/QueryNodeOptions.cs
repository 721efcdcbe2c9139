using System.Collections.Immutable;
using System.ComponentModel.DataAnnotations;
using MiniMilvus.Core.Time;
using MiniMilvus.Index;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.QueryNode;

/// <summary>Settings of the query node.</summary>
public sealed record QueryNodeOptions
{
    /// <summary>The maximum response size, as in Milvus's proxy.</summary>
    public const int MessageBytesMax = 512 << 20;

    private const int BaseDimension = 128, GraphStepRowsMin = 128;

    /// <summary>This node's address. Empty in a single-process server.</summary>
    internal string Address { get; init; } = "";

    /// <summary>Optional labels by which resource groups select nodes.</summary>
    public ImmutableSortedDictionary<string, string>? Labels { get; init; }

    /// <summary>How long a read waits for its guarantee before it fails with a retriable error (Q6).</summary>
    [TimeRange("00:00:00", TimeRangeAttribute.TimerMax)]
    public TimeSpan GuaranteeTimeout { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>How long a read waits for a collection that is being loaded, after a restart for example.</summary>
    [TimeRange("00:00:00", TimeRangeAttribute.TimerMax)]
    public TimeSpan LoadWait { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How far a guarantee timestamp may be ahead of the oracle (Q1). The server takes it from the section Proxy.</summary>
    internal TimeSpan GuaranteeAheadMax { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>The graph of a growing segment is extended when this many rows are unindexed.</summary>
    [Range(1, 1 << 24)]
    public int GraphStepRows { get; init; } = 1024;

    /// <summary>
    /// The number of rows per indexing step. It is smaller for high-dimensional vectors, which cost more to scan while unindexed.
    /// </summary>
    public int GraphStepOf(int dimension) =>
        (int)Math.Clamp((long)GraphStepRows * BaseDimension / dimension, Math.Min(GraphStepRows, GraphStepRowsMin), GraphStepRows);

    /// <summary>Threads that extend the graphs of growing segments. If there are several, one rests while searches are running.</summary>
    [Range(1, 1024)]
    public int GraphWorkers { get; init; } = Environment.ProcessorCount;

    /// <summary>
    /// The maximum M of a growing graph, whose edges take 8 · M bytes per row. If an index specifies more, the data node builds its graph
    /// from scratch.
    /// </summary>
    [Range(2, 2048)]
    public int GrowingMMax { get; init; } = 64;

    /// <summary>The maximum efConstruction of a growing graph. It bounds indexing time.</summary>
    [Range(1, HnswOptions.EfConstructionMax)]
    public int GrowingEfConstructionMax { get; init; } = 400;

    /// <summary>How often to check whether growing graphs should be saved.</summary>
    internal TimeSpan GraphSaveInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The minimum number of newly indexed rows between saves.</summary>
    internal int GraphSaveRowsMin { get; init; } = 2048;

    /// <summary>The default ef (candidate list size) of a graph search.</summary>
    public int EfDefault { get; init; } = 64;

    /// <summary>Whether the server measures its recall by repeating sampled queries exactly, within 1% of a core.</summary>
    public bool MeasuresRecall { get; init; } = true;

    /// <summary>Queries searched by one job of the compute pool.</summary>
    [Range(1, int.MaxValue)]
    public int QueriesPerJob { get; init; } = 16;

    /// <summary>
    /// The size of one slice of search work, in floats scanned. A query with several slices of work runs on several threads.
    /// </summary>
    [Range(1, 1 << 30)]
    public int SliceFloats { get; init; } = 1 << 20;

    /// <summary>The maximum number of threads per query.</summary>
    [Range(1, 1024)]
    public int SearchThreads { get; init; } = Environment.ProcessorCount;

    /// <summary>
    /// The maximum number of threads that scan an indexing backlog, for all searches together. Indexing has a lower priority than searches,
    /// so these scans could otherwise saturate the CPU and keep the backlog from ever shrinking (decision 14).
    /// </summary>
    internal int BacklogScanThreads => Math.Max(1, SearchThreads / 2);

    /// <summary>How many searches may wait for these threads. This bounds their memory; only their deadlines bound the time.</summary>
    internal int BacklogSearchesMax { get; init; } = 1024;

    /// <summary>Bytes of growing rows at which this node stops reading the log until a handoff frees some (Q8).</summary>
    public long GrowingBytesMax { get; init; } = 2L << 30;

    /// <summary>The memory limit for sealed segments, in bytes. A segment that would exceed it is not loaded (Q8).</summary>
    public long SealedBytesMax { get; init; } = 8L << 30;

    /// <summary>
    /// A segment that is not read for this long is evicted, even if its space is not needed. The default is never. If zero, segments in a
    /// bucket are never loaded, and local ones are always loaded with their shard.
    /// </summary>
    public TimeSpan SegmentIdleTimeout { get; init; } = TimeSpan.MaxValue;

    /// <summary>The number of files that resident segments may map. Cold reads and compactions need the rest.</summary>
    internal int MappingsMax { get; init; } = MappedPages.CountMax / 4 * 3;

    /// <summary>A smaller index file is always verified whole.</summary>
    internal long DeferredBytesMin { get; init; } = MappedColumn.DeferredBytesMin;

    /// <summary>The number of a shard's sealed segments that are loaded concurrently.</summary>
    [Range(1, int.MaxValue)]
    public int LoadConcurrency { get; init; } = 4;

    /// <summary>The maximum number of rows that this node returns for one scalar query, counting those that the offset skips.</summary>
    public int RetrieveRowsMax { get; init; } = 4_000_000;

    /// <summary>The maximum size of the vectors in a result. Text and JSON are limited by memory and the message size.</summary>
    [Range(1024, MessageBytesMax)]
    public int ResultBytesMax { get; init; } = 100 << 20;

    /// <summary>Chooses between index search and scan. Values other than Auto exist to compare the two.</summary>
    public SearchPath SearchPath { get; init; } = SearchPath.Auto;

    /// <summary>
    /// Makes cold searches exact, so that simulation tests can compare them with their model: the cold index is used however small the
    /// segment is, and every row is reranked.
    /// </summary>
    internal bool IsColdSearchExact { get; init; }

    /// <summary>How many shards a start or failover opens before their first use. It also raises <see cref="IdleShardsMax"/>.</summary>
    [Range(0, int.MaxValue)]
    public int ShardsKeptOpen { get; init; } = 32;

    /// <summary>How many shards stay open although they are flushed and no read holds them.</summary>
    [Range(0, int.MaxValue)]
    public int IdleShardsMax { get; init; } = 1024;

    /// <summary>A flushed shard that is unused for this long is closed, even if its space is not needed. The default is never.</summary>
    public TimeSpan ShardIdleTimeout { get; init; } = TimeSpan.MaxValue;

    /// <summary>The limit on the messages of one log that wait for shards that are loading or blocked.</summary>
    internal long QueuedBytesMax => Math.Min(32 << 20, GrowingBytesMax / 8);

    /// <summary>How often to check whether a newly assigned shard has caught up.</summary>
    internal TimeSpan ReplicaReportInterval { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>How often reader positions are reported to the coordinator, when they have changed (S3).</summary>
    [TimeRange("00:00:00", TimeRangeAttribute.TimerMax)]
    public TimeSpan ReportInterval { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The initial backoff after a failed load or log read. It doubles up to <see cref="RetryDelayMax"/>.</summary>
    public TimeSpan RetryDelay { get; init; } = TimeSpan.FromMilliseconds(200);

    public TimeSpan RetryDelayMax { get; init; } = TimeSpan.FromSeconds(15);
}
