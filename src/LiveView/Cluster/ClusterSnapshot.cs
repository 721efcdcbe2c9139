using System.Text.Json;
using System.Text.Json.Serialization;
using MiniMilvus.Core.Catalog;

namespace MiniMilvus.LiveView.Cluster;

/// <summary>
/// The state of a cluster at one moment. The page, <c>inspect cluster</c> and the metrics all show this model. Its JSON form is a public
/// interface (docs/operating/monitoring.md).
/// </summary>
/// <param name="Events">Oldest first.</param>
internal sealed record ClusterSnapshot(
    DateTimeOffset Time,
    IReadOnlyList<NodeView> Nodes,
    IReadOnlyList<ChannelView> Channels,
    IReadOnlyList<ShardView> Shards,
    IReadOnlyList<ClusterEvent> Events,
    IReadOnlyList<EventTotal> Totals)
{
    public static readonly ClusterSnapshot Empty = new(default, [], [], [], [], []);

    /// <summary>The leading coordinator's address; null if none answered.</summary>
    public string? Leader { get; init; }

    /// <summary>Why no leader answered. The rest is then the last known state.</summary>
    public string? Error { get; init; }

    /// <summary>Null if there are none.</summary>
    public IReadOnlyList<SubscriberView>? Subscribers { get; init; }

    /// <summary>Null if there are none.</summary>
    public IReadOnlyList<BrokenLink>? BrokenLinks { get; init; }

    /// <summary>The processes that stopped reporting to the leader in the last ten minutes; null if there are none.</summary>
    public IReadOnlyList<NodeIdentity>? Silent { get; init; }

    /// <summary>Null if there are none.</summary>
    public IReadOnlyList<FaultReport>? Faults { get; init; }

    /// <summary>Null if no search has been sampled.</summary>
    public IReadOnlyList<RecallView>? Recall { get; init; }

    /// <summary>Whether the server of this snapshot can kill and pause nodes.</summary>
    public bool HasControls { get; init; }

    /// <summary>Null except under <c>cluster up</c>.</summary>
    public IReadOnlyList<LinkCut>? Cuts { get; init; }

    /// <summary>Null except under <c>cluster up --demo</c>.</summary>
    public DemoView? Demo { get; init; }

    public static ClusterSnapshot Parse(ReadOnlySpan<byte> json) =>
        JsonSerializer.Deserialize(json, ClusterJson.Default.ClusterSnapshot) ?? throw new JsonException("expected an object, found null");

    public byte[] ToJson() => JsonSerializer.SerializeToUtf8Bytes(this, ClusterJson.Default.ClusterSnapshot);

    public ClusterSnapshot WithoutCollectionNames() => this with
    {
        Shards = [.. Shards.Select(s => s with { Collection = null })],
        Subscribers = Subscribers?.Select(s => s with { Collection = null, Subscription = null }).ToList(),
        Recall = Recall?.Select(r => r with { Collection = null, Field = null }).ToList(),
        Faults = Faults?.Select(f => f with { Collection = null, Error = null }).ToList(),
    };

    /// <summary>Keeps the last known assignments, but no state or lag that only a leader could confirm.</summary>
    public ClusterSnapshot WithoutLeader(DateTimeOffset now, string error) => this with
    {
        Time = now,
        Leader = null,
        Error = error,
        Subscribers = null,
        Recall = null,
        Faults = null,
        BrokenLinks = null,
        Silent = null,
        Nodes = [.. Nodes.Select(n => n with { State = NodeView.Unknown, Lag = null, Problem = null })],
        Channels = [.. Channels.Select(c => c with { State = ChannelView.Unknown, FlushLag = null, QueryLag = null, GraphBacklog = null })],
    };
}

/// <param name="Id">The id of its session, if it has one.</param>
internal sealed record NodeView(string Role, string Address, string State, long? Id = null)
{
    public const string Leader = "leader", Up = "up", Leaving = "leaving", Unreachable = "unreachable", Unknown = "unknown";

    /// <summary>A broken link has caused its work to move to other nodes.</summary>
    public const string Excluded = "excluded";

    /// <summary>States of a log store.</summary>
    public const string Down = "down", Full = "full", Draining = "draining";

    /// <summary>Its <see cref="ProtocolVersion"/>.</summary>
    public int? Version { get; init; }

    /// <summary>Why it cannot do its work.</summary>
    public string? Problem { get; init; }

    /// <summary>How far a query node is behind on its slowest channel.</summary>
    public Lag? Lag { get; init; }

    /// <summary>Known only under <c>cluster up</c>, as are the process ID and the restarts.</summary>
    public string? Name { get; init; }

    public int? ProcessId { get; init; }

    public int? Restarts { get; init; }
}

/// <param name="To">The bucket has the role <c>bucket</c> and no address.</param>
internal sealed record BrokenLink(NodeIdentity From, NodeIdentity To)
{
    public override string ToString() =>
        $"{From.Role} {From.Address} cannot reach {(To.Address.Length > 0 ? $"{To.Role} {To.Address}" : $"the {To.Role}")}";
}

internal sealed record ChannelView(string Name, NodeIdentity Owner, long Term, string State)
{
    public const string Open = "open", Opening = "opening", Unreachable = "unreachable", Unowned = "unowned", Unknown = "unknown";

    public NodeIdentity? DataNode { get; init; }

    /// <summary>The entries above the lowest checkpoint.</summary>
    public Lag? FlushLag { get; init; }

    /// <summary>The entries that the slowest query node has not applied.</summary>
    public Lag? QueryLag { get; init; }

    /// <summary>The rows that are applied but wait for a graph, on the query node that has the most.</summary>
    public long? GraphBacklog { get; init; }
}

/// <summary>One replica of a loaded shard.</summary>
/// <param name="Node">Null if the shard has no replica.</param>
internal sealed record ShardView(string Name, string State, NodeIdentity? Node = null, string? Collection = null)
{
    public const string Unassigned = "unassigned";
}

/// <summary>A named subscription, or a connected subscriber without one.</summary>
/// <param name="Connected">The number of open streams.</param>
internal sealed record SubscriberView(string? Collection, string? Subscription, int Connected, double LagSeconds);

/// <summary>The mean recall of a vector field over the recent samples of all query nodes.</summary>
internal sealed record RecallView(long CollectionId, long FieldId, int Samples, double Recall)
{
    public const double RecallMin = 0.9;

    /// <summary>Even a good index misses the neighbors of an occasional query.</summary>
    private const int SamplesMin = 5;

    public string? Collection { get; init; }

    public string? Field { get; init; }

    public bool IsLow => Samples >= SamplesMin && Math.Round(Recall, 3) < RecallMin;
}

/// <summary>The entries of a log that a consumer has not processed.</summary>
/// <param name="Seconds">The age of the oldest one; 0 if there is none.</param>
internal sealed record Lag(double Seconds, long Bytes)
{
    public static readonly Lag None = new(0, 0);

    /// <summary>Null if there is none.</summary>
    public static Lag? Worst(IReadOnlyCollection<Lag> lags) =>
        lags.Count == 0 ? null : new(lags.Max(l => l.Seconds), lags.Max(l => l.Bytes));
}

/// <summary>An injected fault: the node cannot reach the peer. Each is the name of a node or a role, or <c>all</c>.</summary>
/// <param name="IsRefused">Whether connections fail at once. Otherwise they hang.</param>
internal sealed record LinkCut(string Node, string Peer, bool IsRefused)
{
    public override string ToString() => $"{Node} to {Peer} ({(IsRefused ? "refused" : "silent")})";
}

/// <param name="Checked">The acknowledged rows that have been queried at least once.</param>
internal sealed record DemoView(int Acknowledged, int Checked, int Lost, DemoClientView Writer, DemoClientView Reader)
{
    /// <summary>The latest kill, pause or cut. The longest pauses are measured from then on.</summary>
    public ClusterEvent? Fault { get; init; }

    /// <summary>Why the workload has not started, or has stopped.</summary>
    public string? Notice { get; init; }
}

/// <param name="WaitingSeconds">The age of the request in progress, including its retries.</param>
/// <param name="Error">Why the latest attempt failed.</param>
internal sealed record DemoClientView(string Proxy, double WaitingSeconds, double LongestPauseSeconds, string? Error);

internal sealed record EventTotal(string Kind, long Count, string? Reason = null);

[JsonSerializable(typeof(ClusterSnapshot))]
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
internal sealed partial class ClusterJson : JsonSerializerContext;
