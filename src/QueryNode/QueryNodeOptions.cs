using System.Collections.Immutable;
using System.ComponentModel.DataAnnotations;
using MiniMilvus.Index;
using MiniMilvus.Index.Hnsw;

namespace MiniMilvus.QueryNode;

/// <summary>The numbers of a query node. Components (clock, stores, pools) come through constructors.</summary>
public sealed record QueryNodeOptions
{
    /// <summary>An answer at most, as Milvus's proxy sends it.</summary>
    public const int MessageBytesMax = 512 << 20;

    private const int UsualDimension = 128, GraphStepRowsMin = 128;

    /// <summary>Where other processes reach this node; "" = in this process only.</summary>
    public string Address { get; init; } = "";

    /// <summary>What resource groups may ask for; null = nothing.</summary>
    public ImmutableSortedDictionary<string, string>? Labels { get; init; }

    /// <summary>How long a read waits for its guarantee before it fails with a retriable error (Q6).</summary>
    public TimeSpan GuaranteeTimeout { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>How long a read waits for a collection that is being loaded, after a restart for example.</summary>
    public TimeSpan LoadWait { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>A guarantee further ahead of the oracle's time than this is refused (Q1).</summary>
    public TimeSpan GuaranteeAheadMax { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>The graph of a growing segment is extended when so many rows wait for it.</summary>
    [Range(1, 1 << 24)]
    public int GraphStepRows { get; init; } = 1024;

    /// <summary>Of long vectors fewer wait: what a search scans is their floats.</summary>
    public int GraphStepOf(int dimension) =>
        (int)Math.Clamp((long)GraphStepRows * UsualDimension / dimension, Math.Min(GraphStepRows, GraphStepRowsMin), GraphStepRows);

    /// <summary>Threads that extend the graphs of growing segments. Usually one processor is left to searches.</summary>
    [Range(1, 1024)]
    public int GraphWorkers { get; init; } = Math.Max(1, Environment.ProcessorCount - 1);

    /// <summary>
    /// The graph of a growing segment has the M that its index asks for, up to this; its links take 8 · M bytes a row. Where an index asks
    /// for more, the data node builds its graph from the first row on.
    /// </summary>
    [Range(2, 2048)]
    public int GrowingMMax { get; init; } = 64;

    /// <summary>The same for efConstruction, which costs time.</summary>
    [Range(1, HnswOptions.EfConstructionMax)]
    public int GrowingEfConstructionMax { get; init; } = 400;

    /// <summary>How often the node looks which graphs of growing segments are worth a save.</summary>
    internal TimeSpan GraphSaveInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Rows that have been linked since the last save, for another one.</summary>
    internal int GraphSaveRowsMin { get; init; } = 2048;

    /// <summary>Breadth of the graph walk for requests that name none.</summary>
    public int EfDefault { get; init; } = 64;

    /// <summary>How many times k rows of an index with int8 codes are re-ranked by their vectors, for requests that name none.</summary>
    public float RefineKDefault { get; init; } = 3;

    /// <summary>Queries searched by one job of the compute pool.</summary>
    public int QueriesPerJob { get; init; } = 16;

    /// <summary>Floats to scan for one query from which on another thread helps.</summary>
    [Range(1, 1 << 30)]
    public int SliceFloats { get; init; } = 1 << 20;

    /// <summary>Threads that may be at one query at once.</summary>
    [Range(1, 1024)]
    public int SearchThreads { get; init; } = Environment.ProcessorCount;

    /// <summary>Bytes of growing rows at which this node stops reading the log until a handoff frees some (Q8).</summary>
    public long GrowingBytesMax { get; init; } = 2L << 30;

    /// <summary>Bytes of sealed segments above which no further one is loaded (Q8).</summary>
    public long SealedBytesMax { get; init; } = 8L << 30;

    /// <summary>A segment that is not read for this long is evicted. Zero keeps a bucket's segments cold and local ones resident.</summary>
    public TimeSpan SegmentIdleTimeout { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>Sealed segments of a shard that are loaded at once.</summary>
    public int LoadConcurrency { get; init; } = 4;

    /// <summary>Rows that one retrieve may return or sort.</summary>
    public int RetrieveRowsMax { get; init; } = 4_000_000;

    /// <summary>Bytes of an answer's vectors at most. Its texts and documents may fill the message.</summary>
    [Range(1024, MessageBytesMax)]
    public int ResultBytesMax { get; init; } = 100 << 20;

    /// <summary>Whether indexes are walked or rows scanned; the comparison of both is what the other values are for.</summary>
    public SearchPath SearchPath { get; init; } = SearchPath.Auto;

    /// <summary>For the simulation, whose model is exact: cold indexes of any size are searched, and all their rows are reranked.</summary>
    internal bool IsColdSearchExact { get; init; }

    /// <summary>Shards of a pchannel from which on those to which nothing comes share one read of it.</summary>
    internal int IdleShardsMin { get; init; } = 5;

    /// <summary>How often the node looks whether a shard that was assigned to it has caught up.</summary>
    internal TimeSpan ReplicaReportInterval { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>How often reader positions are reported to the coordinator, when they have changed (S3).</summary>
    public TimeSpan ReportInterval { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>Wait before a failed load or tail is tried again; doubles up to <see cref="RetryDelayMax"/>.</summary>
    public TimeSpan RetryDelay { get; init; } = TimeSpan.FromMilliseconds(200);

    public TimeSpan RetryDelayMax { get; init; } = TimeSpan.FromSeconds(15);
}
