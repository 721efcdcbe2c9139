using System.Collections.Immutable;
using System.Globalization;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Storage.Catalog;

/// <summary>
/// The catalog at one revision, immutable. Holds records in every state (Creating, Dropping too): the reader decides what counts.
/// </summary>
public sealed record CatalogSnapshot
{
    public static readonly CatalogSnapshot Empty = new();
    private static readonly ImmutableSortedDictionary<SegmentId, SegmentRecord> NoSegments =
        ImmutableSortedDictionary<SegmentId, SegmentRecord>.Empty;
    private static readonly ImmutableSortedDictionary<long, DeleteFileRecord> NoDeletes =
        ImmutableSortedDictionary<long, DeleteFileRecord>.Empty;

    private CatalogSnapshot()
    {
    }

    /// <summary>The metadata revision that this is the picture of.</summary>
    public long Revision { get; private init; }

    public ImmutableDictionary<string, DatabaseRecord> Databases { get; private init; } = ImmutableDictionary<string, DatabaseRecord>.Empty;

    public ImmutableDictionary<CollectionId, CollectionRecord> Collections { get; private init; } =
        ImmutableDictionary<CollectionId, CollectionRecord>.Empty;

    /// <summary>By name: who walks through them does so in the same order in every run.</summary>
    public ImmutableSortedDictionary<PChannel, ChannelAssignment> Assignments { get; private init; } =
        ImmutableSortedDictionary.Create<PChannel, ChannelAssignment>(
            Comparer<PChannel>.Create(static (a, b) => string.CompareOrdinal(a.Name, b.Name)));

    /// <summary>The checkpoint of every shard. It is computed for each call, so prefer <see cref="CheckpointOf"/>.</summary>
    public ImmutableDictionary<VChannel, ChannelCheckpoint> Checkpoints => LogCheckpoints.IsEmpty
        ? StoredCheckpoints
        : Channels.Keys.Select(CheckpointOf).OfType<ChannelCheckpoint>().ToImmutableDictionary(c => c.Channel);

    /// <summary>The shards' own records. Once a log has a checkpoint, only shards with unflushed data or a report have one.</summary>
    public ImmutableDictionary<VChannel, ChannelCheckpoint> StoredCheckpoints { get; private init; } =
        ImmutableDictionary<VChannel, ChannelCheckpoint>.Empty;

    public ImmutableDictionary<PChannel, LogCheckpoint> LogCheckpoints { get; private init; } =
        ImmutableDictionary<PChannel, LogCheckpoint>.Empty;

    public ImmutableDictionary<long, NodeSession> Sessions { get; private init; } = ImmutableDictionary<long, NodeSession>.Empty;

    /// <summary>The newest term of each pchannel's data node.</summary>
    public ImmutableDictionary<PChannel, Term> DataTerms { get; private init; } = ImmutableDictionary<PChannel, Term>.Empty;

    /// <summary>Nodes with lower ids were deposed by a repair or a move (D11).</summary>
    public long FirstNode { get; private init; }

    /// <summary>The term in which a repair or a move last took each pchannel over. Such a record is never deleted.</summary>
    public ImmutableDictionary<PChannel, Term> CommandTerms { get; private init; } = ImmutableDictionary<PChannel, Term>.Empty;

    /// <summary>As they are recorded, nodes that are gone included; see <see cref="ReplicasOf"/>.</summary>
    public ImmutableDictionary<VChannel, ShardReplicas> Replicas { get; private init; } =
        ImmutableDictionary<VChannel, ShardReplicas>.Empty;

    /// <summary>Collection names, by database and name.</summary>
    public ImmutableDictionary<(string Database, string Name), CollectionId> Names { get; private init; } =
        ImmutableDictionary<(string, string), CollectionId>.Empty;

    public ImmutableDictionary<(string Database, string Alias), AliasRecord> Aliases { get; private init; } =
        ImmutableDictionary<(string, string), AliasRecord>.Empty;

    /// <summary>Compactions that were asked for, by id.</summary>
    public ImmutableSortedDictionary<long, CompactionRecord> Compactions { get; private init; } =
        ImmutableSortedDictionary<long, CompactionRecord>.Empty;

    /// <summary>Imports that were asked for, by id; those that ended stay known for a while.</summary>
    public ImmutableSortedDictionary<long, ImportRecord> Imports { get; private init; } =
        ImmutableSortedDictionary<long, ImportRecord>.Empty;

    /// <summary>The snapshots that users have taken of collections.</summary>
    public ImmutableDictionary<(CollectionId Collection, string Name), SnapshotRecord> Snapshots { get; private init; } =
        ImmutableDictionary<(CollectionId, string), SnapshotRecord>.Empty;

    /// <summary>Includes the records of snapshots.</summary>
    internal IEnumerable<SegmentRecord> AllSegments => Segments.Values.SelectMany(s => s.Values);

    internal IEnumerable<DeleteFileRecord> AllDeleteFiles => Deletes.Values.SelectMany(f => f.Values);

    /// <summary>The segment and delete file records that reference another collection's files, by key.</summary>
    internal ImmutableDictionary<string, object> Inherited { get; private init; } = ImmutableDictionary<string, object>.Empty;

    /// <summary>Null until somebody has changed users, roles or privileges.</summary>
    public AccessRecord? Access { get; private init; }

    public ResourceGroups ResourceGroups { get; private init; } = ResourceGroups.Initial;

    /// <summary>By metadata key.</summary>
    public ImmutableSortedDictionary<string, SubscriptionRecord> Subscriptions { get; private init; } =
        ImmutableSortedDictionary.Create<string, SubscriptionRecord>(StringComparer.Ordinal);

    /// <summary>The newest of the <see cref="Timelines"/>; 0 if there is none.</summary>
    public long Timeline { get; private init; }

    /// <summary>Unlike <see cref="Revision"/>, it keeps rising when the metadata moves to another store.</summary>
    internal long HistoryRevision => RevisionOffset + Revision;

    internal long RevisionOffset { get; private init; }

    private long TimelineRevision { get; init; }

    /// <summary>The query node in the coordinator's process, as the one replica of a shard.</summary>
    private ImmutableArray<ShardReplica> BesideCoordinator { get; init; } = [];

    private ImmutableDictionary<VChannel, CollectionId> Channels { get; init; } = ImmutableDictionary<VChannel, CollectionId>.Empty;

    private ImmutableDictionary<CollectionId, ImmutableSortedDictionary<SegmentId, SegmentRecord>> Segments { get; init; } =
        ImmutableDictionary<CollectionId, ImmutableSortedDictionary<SegmentId, SegmentRecord>>.Empty;

    private ImmutableDictionary<VChannel, ImmutableSortedDictionary<long, DeleteFileRecord>> Deletes { get; init; } =
        ImmutableDictionary<VChannel, ImmutableSortedDictionary<long, DeleteFileRecord>>.Empty;

    public DatabaseRecord? FindDatabase(string name) => Databases.GetValueOrDefault(name);

    /// <summary>By name or alias; names win.</summary>
    public CollectionRecord? FindCollection(string database, string nameOrAlias) =>
        Names.TryGetValue((database, nameOrAlias), out var id)
            || (Aliases.TryGetValue((database, nameOrAlias), out var alias) && (id = alias.Collection) == id)
            ? Collections.GetValueOrDefault(id)
            : null;

    public CollectionRecord? FindCollection(CollectionId id) => Collections.GetValueOrDefault(id);

    public CollectionRecord? FindCollection(VChannel channel) =>
        Channels.TryGetValue(channel, out var id) ? Collections.GetValueOrDefault(id) : null;

    /// <summary>Aliases of a collection, in ordinal order.</summary>
    public ImmutableArray<AliasRecord> AliasesOf(CollectionId collection) =>
        [.. Aliases.Values.Where(a => a.Collection == collection).OrderBy(a => a.Alias, StringComparer.Ordinal)];

    /// <summary>Segments of a collection by id.</summary>
    public ImmutableSortedDictionary<SegmentId, SegmentRecord> SegmentsOf(CollectionId collection) =>
        Segments.GetValueOrDefault(collection, NoSegments);

    public SegmentRecord? FindSegment(CollectionId collection, SegmentId segment) => SegmentsOf(collection).GetValueOrDefault(segment);

    /// <summary>Delete files of a vchannel by id.</summary>
    public ImmutableSortedDictionary<long, DeleteFileRecord> DeleteFilesOf(VChannel channel) =>
        Deletes.GetValueOrDefault(channel, NoDeletes);

    /// <summary>The shard's own checkpoint or else that of its log. Null if there is neither, or no such shard.</summary>
    public ChannelCheckpoint? CheckpointOf(VChannel channel) =>
        LogCheckpoints.TryGetValue(channel.PChannel, out var log) && Channels.ContainsKey(channel)
            ? log.Of(channel, StoredCheckpoints.GetValueOrDefault(channel))
            : StoredCheckpoints.GetValueOrDefault(channel);

    /// <summary>The checkpoints that hold back a log. Shards that follow the log's checkpoint are represented by it.</summary>
    /// <returns>The shard is null for the log's checkpoint.</returns>
    public IEnumerable<(VChannel? Shard, LogPosition Position)> HoldersOf(PChannel log)
    {
        var shared = LogCheckpoints.GetValueOrDefault(log);
        var shards = shared is null ? Channels.Keys : StoredCheckpoints.Values.Where(c => !c.FollowsLog).Select(c => c.Channel);
        var own = shards.Where(shard => shard.PChannel == log && Channels.ContainsKey(shard))
            .Select(shard => ((VChannel?)shard, StoredCheckpoints.GetValueOrDefault(shard)?.Position ?? LogPosition.Beginning));
        return shared is null ? own : own.Append((null, shared.Position));
    }

    /// <summary>Query nodes that are alive, by id, which is the order in which they joined.</summary>
    public IEnumerable<NodeSession> QueryNodes => Sessions.Values.Where(s => s.Role == NodeSession.QueryNode).OrderBy(s => s.NodeId);

    /// <summary>
    /// The data node that persists a pchannel; null if none is alive. Channels are dealt out in order, which spreads the shards of a
    /// collection. A joining node gets nothing if there are no more channels than nodes, and an excluded one only as a last resort.
    /// </summary>
    public NodeSession? DataNodeOf(PChannel channel)
    {
        var nodes = Sessions.Values.Where(s => s.Role == NodeSession.DataNode).OrderBy(s => s.NodeId).ToList();
        nodes = nodes.Exists(n => n.AcceptsWork) ? nodes.FindAll(n => n.AcceptsWork) : nodes;
        var number = channel.Name.AsSpan(channel.Name.AsSpan().TrimEnd("0123456789").Length);
        return nodes.Count == 0 ? null : nodes[(int)(long.TryParse(number, CultureInfo.InvariantCulture, out var n) ? n % nodes.Count : 0)];
    }

    /// <summary>
    /// The query nodes that are to have a loaded shard. One that is not assigned is on the node beside the coordinator, where there is one:
    /// a server in one process needs no assignments.
    /// </summary>
    public ImmutableArray<ShardReplica> ReplicasOf(VChannel channel)
    {
        if (Replicas.TryGetValue(channel, out var assigned))
        {
            var alive = assigned.Replicas.RemoveAll(r => !Sessions.ContainsKey(r.NodeId));
            if (!alive.IsEmpty)
            {
                return alive;
            }
        }

        return BesideCoordinator;
    }

    /// <summary>The resource group of each replica of a loaded collection.</summary>
    public ImmutableArray<string> GroupsOfReplicas(CollectionRecord collection) =>
        ResourceGroups.OfReplicas(collection, Databases.GetValueOrDefault(collection.Database));

    public IReadOnlyList<SubscriptionRecord> SubscriptionsOf(CollectionId collection) =>
        [.. Subscriptions.Values.Where(s => s.Collection == collection)];

    /// <summary>The record that holds back the truncation of a pchannel furthest, if any does (C5).</summary>
    public SubscriptionRecord? SlowestSubscriptionOf(PChannel channel, DateTimeOffset now) => Subscriptions.Values
        .Where(s => s.ExpiresAt > now && Collections.ContainsKey(s.Collection) && s.Positions.ContainsKey(channel.Name))
        .MinBy(s => s.Positions[channel.Name]);

    public ChannelAssignment? AssignmentOf(PChannel channel) => Assignments.GetValueOrDefault(channel);

    /// <summary>The picture that a listing shows.</summary>
    public static CatalogSnapshot Of(MetaRange range)
    {
        var snapshot = Empty;
        foreach (var entry in range.Entries)
        {
            snapshot = snapshot.Put(entry);
        }

        return snapshot with { Revision = range.Revision };
    }

    public CatalogSnapshot Apply(MetaWatchBatch batch)
    {
        var snapshot = this;
        foreach (var change in batch.Events)
        {
            snapshot = change.IsDelete ? snapshot.Delete(change.Entry.Key) : snapshot.Put(change.Entry);
        }

        return snapshot with { Revision = batch.Revision };
    }

    private CatalogSnapshot Put(MetaEntry entry)
    {
        var key = entry.Key;
        switch (CatalogKeys.KindOf(key))
        {
            case CatalogKeyKind.Database:
                return this with { Databases = Databases.SetItem(CatalogKeys.LastPart(key), CatalogCodec.Database(entry)) };
            case CatalogKeyKind.Collection:
                var collection = CatalogCodec.Collection(entry);
                var channels = WithoutChannelsOf(new CollectionId(CatalogKeys.NumberAt(key, 2)));
                return this with
                {
                    Collections = Collections.SetItem(collection.Id, collection),
                    Channels = channels.SetItems(collection.Channels.Select(c => KeyValuePair.Create(c, collection.Id))),
                };
            case CatalogKeyKind.CollectionName:
                return this with
                {
                    Names = Names.SetItem(
                        (CatalogKeys.PartAt(key, 2), CatalogKeys.PartAt(key, 3)), new CollectionId(CatalogCodec.Number(entry)))
                };
            case CatalogKeyKind.Access:
                return this with { Access = CatalogCodec.Access(entry) };
            case CatalogKeyKind.ResourceGroups:
                return this with { ResourceGroups = CatalogCodec.ResourceGroups(entry) };
            case CatalogKeyKind.Alias:
                return this with
                {
                    Aliases = Aliases.SetItem((CatalogKeys.PartAt(key, 2), CatalogKeys.PartAt(key, 3)), CatalogCodec.Alias(entry))
                };
            case CatalogKeyKind.Segment:
                var segment = CatalogCodec.Segment(entry);
                return this with
                {
                    Segments = Segments.SetItem(segment.Collection, SegmentsOf(segment.Collection).SetItem(segment.Id, segment)),
                    Inherited = segment.Inherited is null ? Inherited.Remove(key) : Inherited.SetItem(key, segment),
                };
            case CatalogKeyKind.DeleteFile:
                var file = CatalogCodec.DeleteFile(entry);
                return this with
                {
                    Deletes = Deletes.SetItem(file.Channel, DeleteFilesOf(file.Channel).SetItem(file.Id, file)),
                    Inherited = file.Inherited is null ? Inherited.Remove(key) : Inherited.SetItem(key, file),
                };
            case CatalogKeyKind.Compaction:
                var compaction = CatalogCodec.Compaction(entry);
                return this with { Compactions = Compactions.SetItem(compaction.Id, compaction) };
            case CatalogKeyKind.Import:
                var import = CatalogCodec.Import(entry);
                return this with { Imports = Imports.SetItem(import.Id, import) };
            case CatalogKeyKind.Snapshot:
                var taken = CatalogCodec.Snapshot(entry);
                return this with { Snapshots = Snapshots.SetItem((taken.Collection, taken.Name), taken) };
            case CatalogKeyKind.Checkpoint:
                var checkpoint = CatalogCodec.Checkpoint(entry);
                return this with { StoredCheckpoints = StoredCheckpoints.SetItem(checkpoint.Channel, checkpoint) };
            case CatalogKeyKind.LogCheckpoint:
                var log = CatalogCodec.LogCheckpoint(entry);
                return this with { LogCheckpoints = LogCheckpoints.SetItem(log.Channel, log) };
            case CatalogKeyKind.Assignment:
                var assignment = CatalogCodec.Assignment(entry);
                return this with { Assignments = Assignments.SetItem(assignment.Channel, assignment) };
            case CatalogKeyKind.Session:
                var session = CatalogCodec.Session(entry);
                return With(Sessions.SetItem(session.NodeId, session));
            case CatalogKeyKind.Term when CatalogKeys.PartAt(key, 1) == "data":
                var term = new Term(CatalogCodec.Number(entry));
                return this with { DataTerms = DataTerms.SetItem(new PChannel(CatalogKeys.LastPart(key)), term) };
            case CatalogKeyKind.Term when CatalogKeys.PartAt(key, 1) == "command":
                var channel = new PChannel(CatalogKeys.LastPart(key));
                return this with { CommandTerms = CommandTerms.SetItem(channel, new Term(CatalogCodec.Number(entry))) };
            case CatalogKeyKind.Other when key == CatalogKeys.FirstNode:
                return this with { FirstNode = CatalogCodec.Number(entry) };
            case CatalogKeyKind.Other when key == CatalogKeys.RevisionOffset:
                return this with { RevisionOffset = CatalogCodec.Number(entry) };
            case CatalogKeyKind.Timeline when entry.ModRevision > TimelineRevision && CatalogCodec.Number(entry) > 0:
                return this with { Timeline = CatalogCodec.Number(entry), TimelineRevision = entry.ModRevision };
            case CatalogKeyKind.Subscription:
                return this with { Subscriptions = Subscriptions.SetItem(key, CatalogCodec.Subscription(entry)) };
            case CatalogKeyKind.Replicas:
                var replicas = CatalogCodec.Replicas(entry);
                return this with { Replicas = Replicas.SetItem(replicas.Channel, replicas) };
            default:
                return this; // windows and foreign keys are nobody's view
        }
    }

    private CatalogSnapshot Delete(string key)
    {
        switch (CatalogKeys.KindOf(key))
        {
            case CatalogKeyKind.Access:
                return this with { Access = null };
            case CatalogKeyKind.ResourceGroups:
                return this with { ResourceGroups = ResourceGroups.Initial };
            case CatalogKeyKind.Database:
                return this with { Databases = Databases.Remove(CatalogKeys.LastPart(key)) };
            case CatalogKeyKind.Collection:
                var collection = new CollectionId(CatalogKeys.NumberAt(key, 2));
                return this with { Collections = Collections.Remove(collection), Channels = WithoutChannelsOf(collection) };
            case CatalogKeyKind.CollectionName:
                return this with { Names = Names.Remove((CatalogKeys.PartAt(key, 2), CatalogKeys.PartAt(key, 3))) };
            case CatalogKeyKind.Alias:
                return this with { Aliases = Aliases.Remove((CatalogKeys.PartAt(key, 2), CatalogKeys.PartAt(key, 3))) };
            case CatalogKeyKind.Segment:
                var owner = new CollectionId(CatalogKeys.NumberAt(key, 1));
                var segments = SegmentsOf(owner).Remove(new SegmentId(CatalogKeys.NumberAt(key, 2)));
                return this with
                {
                    Segments = segments.IsEmpty ? Segments.Remove(owner) : Segments.SetItem(owner, segments),
                    Inherited = Inherited.Remove(key),
                };
            case CatalogKeyKind.DeleteFile:
                var channel = new VChannel(CatalogKeys.PartAt(key, 2));
                var files = DeleteFilesOf(channel).Remove(CatalogKeys.NumberAt(key, 3));
                return this with
                {
                    Deletes = files.IsEmpty ? Deletes.Remove(channel) : Deletes.SetItem(channel, files),
                    Inherited = Inherited.Remove(key),
                };
            case CatalogKeyKind.Compaction:
                return this with { Compactions = Compactions.Remove(CatalogKeys.NumberAt(key, 2)) };
            case CatalogKeyKind.Import:
                return this with { Imports = Imports.Remove(CatalogKeys.NumberAt(key, 2)) };
            case CatalogKeyKind.Snapshot:
                var source = new CollectionId(CatalogKeys.NumberAt(key, 1));
                return this with { Snapshots = Snapshots.Remove((source, CatalogKeys.LastPart(key))) };
            case CatalogKeyKind.Checkpoint:
                return this with { StoredCheckpoints = StoredCheckpoints.Remove(new VChannel(CatalogKeys.LastPart(key))) };
            case CatalogKeyKind.LogCheckpoint:
                return this with { LogCheckpoints = LogCheckpoints.Remove(new PChannel(CatalogKeys.LastPart(key))) };
            case CatalogKeyKind.Assignment:
                return this with { Assignments = Assignments.Remove(new PChannel(CatalogKeys.LastPart(key))) };
            case CatalogKeyKind.Session:
                return With(Sessions.Remove(CatalogKeys.NumberAt(key, 1)));
            case CatalogKeyKind.Term when CatalogKeys.PartAt(key, 1) == "data":
                return this with { DataTerms = DataTerms.Remove(new PChannel(CatalogKeys.LastPart(key))) };
            case CatalogKeyKind.Subscription:
                return this with { Subscriptions = Subscriptions.Remove(key) };
            case CatalogKeyKind.Replicas:
                return this with { Replicas = Replicas.Remove(new VChannel(CatalogKeys.LastPart(key))) };
            default:
                return this;
        }
    }

    private CatalogSnapshot With(ImmutableDictionary<long, NodeSession> sessions) => this with
    {
        Sessions = sessions,
        BesideCoordinator = [.. sessions.Values.Where(s => s is { Role: NodeSession.QueryNode, Address: "" })
            .Select(s => new ShardReplica(s.NodeId, ReplicaState.Ready))],
    };

    private ImmutableDictionary<VChannel, CollectionId> WithoutChannelsOf(CollectionId collection) =>
        Collections.TryGetValue(collection, out var old) ? Channels.RemoveRange(old.Channels) : Channels;
}
