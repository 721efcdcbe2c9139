using System.Text.Json;
using System.Text.Json.Serialization;
using MiniMilvus.Contracts.Internal.Cluster;
using MiniMilvus.Coordinator;
using MiniMilvus.Coordinator.Health;
using MiniMilvus.Coordinator.History;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Engine.Links;
using MiniMilvus.Engine.Ownership;
using MiniMilvus.Engine.Telemetry;
using MiniMilvus.Host;
using MiniMilvus.LiveView.Cluster;
using MiniMilvus.QueryNode;
using MiniMilvus.QueryNode.Recall;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Cache;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.StreamingNode;
using MiniMilvus.StreamingNode.Reading;
using MiniMilvus.Woodpecker.LogStore;

namespace MiniMilvus.Engine.ClusterView;

/// <summary>One process's part in the cluster view: it reports on its own roles, and takes or fetches snapshots on request.</summary>
internal sealed class ProcessView(HostOptions options, IClusterPeers peers, TimeProvider time)
{
    /// <summary>Bounds the work of one report. Lag beyond this many entries is estimated from the backlog.</summary>
    private const int RecentEntriesMax = 1 << 15;

    private readonly SharedSnapshot _remote = new(new RemoteView(() => options.CoordinatorAddress, peers, time).TakeAsync, time);
    private volatile SharedSnapshot? _local;
    private volatile StreamingNodeRole? _streamingNode;
    private volatile TailingLogReader? _queryReads;

    public ProcessHealth? Health { get; set; }

    /// <summary>Null if this process does not watch the log stores.</summary>
    public StoreWatch? LogStores { get; set; }

    /// <summary>Takes a link report. Errors: Unavailable unless this process is the leader.</summary>
    public Func<LinkReport, Verdict?> Receive { get; private set; } = _ => throw MiniMilvusException.Unavailable("not the leader");

    public CachingObjectStore? Cache { get; set; }

    /// <summary>The cache's statistics; empty if this process has no cache.</summary>
    public string CacheJson => Cache is { } cache ? JsonSerializer.Serialize(cache.Statistics, StatisticsJson.Default.CacheStatistics) : "";

    public QueryNodeRole? QueryNode { get; set; }

    public RecallSampler? Recall { get; set; }

    /// <summary>Empty if this process does not measure recall.</summary>
    public string RecallJson => Recall is null ? "" : JsonSerializer.Serialize(Recall.Report(), StatisticsJson.Default.FieldRecallArray);

    /// <summary>Returns <see cref="ProcessFaults"/>.</summary>
    public Func<string> FaultsJson { get; set; } = () => "";

    public void Observe(StreamingNodeRole? streamingNode, TailingLogReader queryReads) =>
        (_streamingNode, _queryReads) = (streamingNode, queryReads);

    /// <summary>Starts the leader's part. Returns its metrics, which the caller disposes.</summary>
    public ClusterMetrics Lead(
        string address, CoordinatorRole coordinator, IOwnership ownership, CatalogView catalog, IMetaStore meta, RoleRunner runner)
    {
        var (history, health) = (coordinator.History, coordinator.Health);
        var stores = LogStores = new StoreWatch(meta, time, store =>
            history.Record(store.HasSession ? ClusterEvent.NodeJoined : ClusterEvent.NodeLost, new(NodeIdentity.LogStore, store.Address)));
        if (!options.IsStandalone || options.Woodpecker.IsReplicated)
        {
            runner.Start("log store watch", stores.RunAsync);
        }

        runner.Start("move recorder", new MoveRecorder(catalog, history).RunAsync);
        var view = new LeaderView(address, ownership, catalog, stores, history, peers, Report, time);
        _local = new(async () => BrokenLinks.AddTo(await view.TakeAsync(), health), time);
        Receive = report => health.Report(report) is var verdict && ownership is not OwnerLease { IsHeld: false }
            ? verdict ?? Health?.WarningFor(report)
            : throw MiniMilvusException.Unavailable($"the coordinator at {address} has not renewed its lease");
        return new ClusterMetrics(ReadAsync);
    }

    /// <summary>Errors: Unavailable unless this process is the leader.</summary>
    public Task<ClusterSnapshot> DescribeAsync(CancellationToken ct) => _local?.GetAsync(ct) ?? throw MiniMilvusException.Unavailable(
        options.Has(Roles.Coordinator) ? "the coordinator is starting" : $"expected a coordinator, found the roles {options.Roles}");

    /// <summary>Without a leader, the snapshot carries the error.</summary>
    public async Task<ClusterSnapshot> ReadAsync(CancellationToken ct)
    {
        try
        {
            return await (options.Has(Roles.Coordinator) ? DescribeAsync(ct) : _remote.GetAsync(ct));
        }
        catch (MiniMilvusException e)
        {
            return ClusterSnapshot.Empty.WithoutLeader(time.GetUtcNow(), e.Message);
        }
    }

    public OpenShardsResponse CountOpenShards(OpenShardsRequest request) =>
        OpenShardsWire.Answer(QueryNode ?? throw MiniMilvusException.Unavailable("no query node has started here"), request);

    public ProcessReport Report() => new()
    {
        Version = ProtocolVersion.Current,
        Cache = CacheJson,
        Recall = RecallJson,
        Faults = FaultsJson(),
        Problem = Health?.Readiness.Problem ?? "",
        Coordinators = options.CoordinatorAddress,
        Reads = { ReadPositions() },
        Channels =
        {
            from open in _streamingNode?.Backlogs ?? []
            select new OpenChannel
            {
                Name = open.Assignment.Channel.Name,
                Term = open.Assignment.Term.Value,
                BacklogBytes = open.Bytes,
                Marks = { LogLag.Sample(_streamingNode!.RecentOf(open.Assignment.Channel, RecentEntriesMax)) },
            },
        },
    };

    private IEnumerable<ReadPosition> ReadPositions()
    {
        var backlogs = QueryNode?.GraphBacklogs() ?? [];
        return from read in _queryReads?.Reads ?? []
               group read.Next by read.Channel into reads
               let slowest = reads.Min()
               select new ReadPosition
               {
                   Channel = reads.Key.Name,
                   Segment = slowest.Segment,
                   Entry = slowest.Entry,
                   GraphBacklog = backlogs.GetValueOrDefault(reads.Key),
               };
    }
}

[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(CacheStatistics))]
[JsonSerializable(typeof(FieldRecall[]))]
[JsonSerializable(typeof(ProcessFaults))]
internal sealed partial class StatisticsJson : JsonSerializerContext;
