using System.Collections.Immutable;
using MiniMilvus.Coordinator;
using MiniMilvus.Core;
using MiniMilvus.DataNode;
using MiniMilvus.Engine.Configuration;
using MiniMilvus.Host;
using MiniMilvus.Index;
using MiniMilvus.Proxy;
using MiniMilvus.QueryNode;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.Storage.Cache;
using MiniMilvus.Storage.Imports;
using MiniMilvus.Storage.Meta;
using MiniMilvus.StreamingNode;
using MiniMilvus.Woodpecker;

namespace MiniMilvus.Simulation.World;

internal enum Deployment
{
    /// <summary>A cluster whose log is on three log stores.</summary>
    Quorum,

    /// <summary>One server on a local folder.</summary>
    Folder,

    /// <summary>One server that keeps everything in a bucket, including the metadata.</summary>
    Bucket,

    /// <summary>Two processes of each role, with etcd and a bucket.</summary>
    Cluster,
}

/// <summary>The server's numbers, so small that rolls, seals, flushes, snapshots, truncations and handoffs happen all the time.</summary>
internal sealed record SimOptions
{
    public const string DataFolder = "/data";
    public const long MemoryBytes = 4L << 30;

    public Deployment Deployment { get; init; } = Deployment.Folder;

    public bool IsCluster => Deployment is Deployment.Cluster or Deployment.Quorum;

    /// <summary>Stretches the time between crashes, because a recovery over the network takes longer.</summary>
    public int Slowness => Deployment == Deployment.Folder ? 1 : 4;

    /// <summary>Whether the processes run with the product's defaults instead of the settings below.</summary>
    public bool UsesDefaults { get; init; }

    /// <summary>Whether the seed chooses when shards close and segments are evicted, even with <see cref="UsesDefaults"/>.</summary>
    public bool VariesResidency { get; init; } = true;

    public EmbeddedMetaStoreOptions Meta { get; init; } = new() { JournalBytesMax = 16 * 1024, JournalReserveBytes = 8 * 1024 };

    public WoodpeckerOptions Woodpecker { get; init; } = new()
    {
        BlockBytesMax = 2048, GroupBytesMax = 8192, SegmentBytesMax = 12 * 1024, SegmentBlocksMax = 40,
            SegmentAgeMax = TimeSpan.FromSeconds(20),
        PreallocateBytesFirst = 4096, PreallocateBytesMax = 8192, ReadBytes = 4096, TailBytesMax = 4 * 1024, DiskUsedFractionMax = 1,
        DiskFreeBytesMin = SimWorld.FullBelowBytes, DiskSlowBytes = SimWorld.FullBelowBytes,
        DiskSpaceLookInterval = TimeSpan.FromMilliseconds(100),
        RetentionTime = TimeSpan.FromSeconds(1), CollectionRetryInterval = TimeSpan.FromSeconds(1),
        ReaderLeaseTime = TimeSpan.FromSeconds(2), SyncIntervalMax = TimeSpan.FromMilliseconds(20),
        CompactionGrace = TimeSpan.FromSeconds(2),
    };

    public CoordinatorOptions Coordinator { get; init; } = new()
    {
        PChannels = 2, PChannelPrefix = "p", IdWindow = 1000, TimestampWindow = TimeSpan.FromSeconds(3),
    };

    public StreamingNodeOptions StreamingNode { get; init; } = new()
    {
        RecentAppendsMax = 100, TailBufferBytes = 4 * 1024, BacklogBytesMax = 32 * 1024, SegmentRowsMax = 40, SegmentBytesMax = 64 * 1024,
            TruncationInterval = TimeSpan.FromSeconds(1), GroupMessagesMax = 16, RecoveryCheckpointBytes = 2 * 1024,
        IdempotencyWindow = TimeSpan.FromDays(1), // Longer than a step of the clock.
    };

    public QueryNodeOptions QueryNode { get; init; } = new()
    {
        // A beam as broad as a segment is exact, and what is wrong with a graph shows.
        GraphStepRows = 16, EfDefault = 128, SearchPath = SearchPath.Walk, GrowingBytesMax = 16 * 1024,
            ReportInterval = TimeSpan.FromSeconds(1), GraphSaveRowsMin = 8, 
    };

    public DataNodeOptions DataNode { get; init; } = new()
    {
        SealAgeMax = TimeSpan.FromSeconds(15), SealRequestInterval = TimeSpan.FromSeconds(3), SealBacklogBytes = 64 * 1024,
            DeleteCountMax = 20, BufferBytesMax = 3 * 1024, SealPressureBytes = 3 * 1024, DeleteAgeMax = TimeSpan.FromSeconds(5),
        CheckpointInterval = TimeSpan.FromMilliseconds(500), IdleCheckpointInterval = TimeSpan.FromSeconds(2),
        RetryDelayMax = TimeSpan.FromSeconds(2),
        GarbageInterval = TimeSpan.FromSeconds(4),
        SmallSegmentRows = 0,
    };

    public ProxyOptions Proxy { get; init; } = new()
    {
        MessageBytesMax = 700, SubscriberReportInterval = TimeSpan.FromSeconds(1), SubscriptionResumeWindow = TimeSpan.FromSeconds(3),
    };

    /// <summary>
    /// The share of appends whose reply is lost between the proxy and the streaming node, as when their connection breaks.
    /// </summary>
    public double LostAppendReplies { get; init; } = 0.03;

    /// <summary>
    /// Whether somebody sets the machine's clock an hour ahead, back, or right again while the server runs; in every third world.
    /// </summary>
    public bool StepsClock { get; init; } = true;

    /// <summary>Whether the streaming node is a separate process, which a script can pause while another one takes its channels.</summary>
    public bool OwnerRunsApart { get; init; }

    /// <summary>Outside a cluster, the number of query nodes in separate processes; 0 = one in the server's process.</summary>
    public int QueryNodes { get; init; }

    /// <summary>Outside a cluster, the number of proxies. The first one runs in the server's process.</summary>
    public int Proxies { get; init; } = 1;

    /// <summary>Replaces the import folder.</summary>
    public IImportFiles? ImportFiles { get; init; }

    public CacheOptions Cache { get; init; } = new();

    public SimSeams Seams { get; init; } = SimSeams.None;

    public CompactionOptions Compaction { get; init; } = new()
    {
        TriggerInterval = TimeSpan.FromSeconds(2), SegmentsMin = 2, SegmentRowsMax = 120, DeletedShare = 0.1,
            DropTolerance = TimeSpan.FromSeconds(2), DeleteFilesMin = 2,
    };

    public RetentionOptions Retention { get; init; } = new() { RetentionDuration = TimeSpan.FromMilliseconds(500) };

    public ImmutableArray<PChannel> PChannels =>
        [.. Enumerable.Range(0, Coordinator.PChannels).Select(i => new PChannel($"{Coordinator.PChannelPrefix}_{i}"))];

    /// <summary>The roles of each kind of process, and how many there are, in the order of the compose file.</summary>
    public (Roles Roles, int Count)[] Processes => IsCluster
        ? [(Roles.Coordinator, 2), (Roles.LogStore, Deployment == Deployment.Quorum ? 3 : 0), (Roles.StreamingNode, 2),
            (Roles.QueryNode, 2), (Roles.DataNode, 2), (Roles.Proxy, 2)]
        : [(Roles.All & ~(OwnerRunsApart ? Roles.StreamingNode : 0) & ~(QueryNodes > 0 ? Roles.QueryNode : 0), 1),
            (Roles.StreamingNode, OwnerRunsApart ? 1 : 0), (Roles.QueryNode, QueryNodes), (Roles.Proxy, Proxies - 1)];

    /// <summary>The deployment and settings that a seed chooses. Four consecutive seeds cover all deployments.</summary>
    public static SimOptions Of(int seed, Deployment? given = null)
    {
        var (random, usual, deployment) = (new Random(seed), new SimOptions(), given ?? (Deployment)(seed & 3));
        return usual with
        {
            Deployment = deployment,
            Coordinator = usual.Coordinator with { PChannels = Pick(2, 3), IdWindow = Pick(100, 1000) },
            Woodpecker = usual.Woodpecker with
            {
                SegmentBytesMax = Pick(12, 48) * 1024, SpareSegments = Pick(0, 2),
                SyncIntervalMax = TimeSpan.FromMilliseconds(Pick(5, 20, 100)),
            },
            StreamingNode = usual.StreamingNode with
            {
                SegmentRowsMax = Pick(25, 40), RecoveryCheckpointBytes = Pick(1, 2, 8) * 1024, TailBufferBytes = Pick(4, 16) * 1024,
                TruncationInterval = TimeSpan.FromSeconds(Pick(1, 1, 5)),
            },
            Proxy = usual.Proxy with { MessageBytesMax = Pick(700, 1200) },

            // Only a single server creates the default folder, where it also keeps the lock that proves its exit.
            Cache = new()
            {
                Folder = deployment == Deployment.Bucket ? "" : $"{DataFolder}/cache",
                DiskBytesMax = Pick(0, 256) * 1024,
                MemoryBytesMax = 16 * 1024,
            },

            // With a bucket, no segment, a few or all of them can be resident.
            QueryNode = deployment == Deployment.Folder ? usual.QueryNode : usual.QueryNode with
            {
                SegmentIdleTimeout = TimeSpan.FromMilliseconds(Pick(0, 300, 600)), SealedBytesMax = Pick(96, 96, 1024) * 1024,
            },
            DataNode = usual.DataNode with { WritesSmallColdIndexes = Pick(true, true, false), SmallSegmentRows = Pick(0, 12) },
        };

        T Pick<T>(params T[] choices) => choices[random.Next(choices.Length)];
    }

    /// <summary>The settings of one process, as an operator would write them.</summary>
    public HostOptions For(Roles roles, int seed, string coordinators)
    {
        var host = UsesDefaults ? MemoryShares.Fit(new HostOptions { Roles = roles }, MemoryBytes) : new HostOptions
        {
            Roles = roles, Coordinator = Coordinator, StreamingNode = StreamingNode, DataNode = DataNode, Proxy = Proxy, Cache = Cache,
            QueryNode = QueryNode with { IsColdSearchExact = true }, Woodpecker = Woodpecker, DataCoord = Compaction, Common = Retention,
            HandOverTimeout = TimeSpan.FromSeconds(6),
        };
        host = VariesResidency ? WithResidency(host, seed) : host;
        return (IsCluster ? host with { MetaType = MetaType.Etcd } : host) with
        {
            DataFolder = DataFolder, AllowUnlockedDataFolder = OwnerRunsApart,
            StorageType = Deployment == Deployment.Folder ? StorageType.Local : StorageType.Remote,
            CoordinatorAddress = roles.HasFlag(Roles.Coordinator) ? "" : coordinators,
            Coordinator = host.Coordinator with { EnableActiveStandby = IsCluster },
            Woodpecker = Deployment == Deployment.Quorum ? host.Woodpecker with { Storage = WoodpeckerStorage.Quorum } : host.Woodpecker,

            // A seed must not depend on the number of cores.
            QueryNode = host.QueryNode with { GraphWorkers = 2, SearchThreads = 2 }, DataNode = host.DataNode with { IndexThreads = 2 },
        };
    }

    /// <summary>Lowers some of the limits and timeouts that make data leave memory. Those that a scenario has lowered stay low.</summary>
    private static HostOptions WithResidency(HostOptions host, int seed)
    {
        var (random, given) = (new Random((seed * 7919) + 13), host.QueryNode);
        var chosen = given with
        {
            ShardsKeptOpen = Lower(given.ShardsKeptOpen, 0, 1),
            IdleShardsMax = Lower(given.IdleShardsMax, 0, 2),
            MappingsMax = Lower(given.MappingsMax, 6, 20),
            ShardIdleTimeout = Lower(given.ShardIdleTimeout, TimeSpan.FromMilliseconds(100)),
            SegmentIdleTimeout = Lower(given.SegmentIdleTimeout, TimeSpan.FromMilliseconds(300)),
        };

        // Only a flushed shard can close.
        var sealIdle = Lower(host.DataNode.SealIdle, TimeSpan.FromMilliseconds(400));
        return host with { QueryNode = chosen, DataNode = host.DataNode with { SealIdle = sealIdle } };

        T Lower<T>(T value, params T[] choices)
            where T : struct => random.Next(2) == 0 ? value : new[] { value, choices[random.Next(choices.Length)] }.Min();
    }
}
