using System.Globalization;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Storage.Catalog;

/// <summary>The one place where metadata keys are composed. Parts never contain '/'.</summary>
public static class CatalogKeys
{
    public const string DatabasePrefix = "catalog/db/";
    public const string CollectionPrefix = "catalog/collection/";
    public const string NamePrefix = "catalog/name/";
    public const string AliasPrefix = "catalog/alias/";
    public const string SegmentPrefix = "segments/";
    public const string DeletePrefix = "deletes/";
    public const string CompactionPrefix = "compactions/";
    public const string ImportPrefix = "imports/";
    public const string SnapshotPrefix = "snapshots/";
    public const string UnownedPrefix = "unowned/";
    public const string SharedPrefix = "shared/";
    public const string CheckpointPrefix = "checkpoints/";
    public const string AssignmentPrefix = "assignments/";
    public const string SessionPrefix = "sessions/";
    public const string ReplicasPrefix = "replicas/";
    public const string TermPrefix = "terms/";

    public const string ReaderPrefix = "readers/";
    public const string SubscriptionPrefix = "subscriptions/";
    internal const string DataTermPrefix = TermPrefix + "data/";
    internal const string LogCheckpointPrefix = "log-checkpoints/";
    internal const string TimelinePrefix = "timelines/";
    internal const string LeasePrefix = "catalog-leases/";

    /// <summary>The history revision of the last move to another store, as text. See <see cref="Timelines"/>.</summary>
    internal const string RevisionOffset = "revision-offset";

    /// <summary>Rewritten whenever a named subscription is created, which serializes the checks of their limit.</summary>
    public const string SubscriptionGuard = "subscription-guard";

    /// <summary>The end of the persisted window of timestamps.</summary>
    public const string Tso = "tso";

    /// <summary>The end of the persisted window of ids.</summary>
    public const string Ids = "ids";

    /// <summary>As text, the lowest id of a node that has started after the last repair or move.</summary>
    internal const string FirstNode = "first-node";

    /// <summary>The number of pchannels, as text, of a cluster that was created with the default.</summary>
    public const string ChannelCount = "pchannels";

    /// <summary>→ <see cref="Core.Catalog.AccessRecord"/>.</summary>
    public const string Access = "access";

    /// <summary>→ <see cref="Core.Catalog.ResourceGroups"/>.</summary>
    public const string ResourceGroups = "resourcegroups";

    /// <summary>In a shared store: machine/process/life of the coordinator that owns it, for as long as its lease.</summary>
    public const string CoordinatorOwner = "session/coordinator";

    /// <summary>catalog/db/{name} → <see cref="Core.Catalog.DatabaseRecord"/>.</summary>
    public static string Database(string name) => DatabasePrefix + Part(name);

    /// <summary>catalog/collection/{id} → <see cref="Core.Catalog.CollectionRecord"/>.</summary>
    public static string Collection(CollectionId id) => CollectionPrefix + Number(id.Value);

    /// <summary>catalog/name/{db}/{name} → the collection's id as text.</summary>
    public static string CollectionName(string database, string name) => $"{NamePrefix}{Part(database)}/{Part(name)}";

    public static string CollectionNames(string database) => $"{NamePrefix}{Part(database)}/";

    /// <summary>catalog/alias/{db}/{alias} → <see cref="Core.Catalog.AliasRecord"/>.</summary>
    public static string Alias(string database, string alias) => $"{AliasPrefix}{Part(database)}/{Part(alias)}";

    public static string Aliases(string database) => $"{AliasPrefix}{Part(database)}/";

    /// <summary>segments/{collection}/{segment} → <see cref="Core.Catalog.SegmentRecord"/>.</summary>
    public static string Segment(CollectionId collection, SegmentId segment) =>
        $"{SegmentPrefix}{Number(collection.Value)}/{Number(segment.Value)}";

    public static string Segments(CollectionId collection) => $"{SegmentPrefix}{Number(collection.Value)}/";

    /// <summary>deletes/{collection}/{vchannel}/{id} → <see cref="Core.Catalog.DeleteFileRecord"/>.</summary>
    public static string DeleteFile(CollectionId collection, VChannel channel, long id) =>
        $"{DeleteFiles(collection, channel)}{Number(id)}";

    public static string DeleteFiles(CollectionId collection) => $"{DeletePrefix}{Number(collection.Value)}/";

    public static string DeleteFiles(CollectionId collection, VChannel channel) =>
        $"{DeletePrefix}{Number(collection.Value)}/{Part(channel.Name)}/";

    /// <summary>compactions/{collection}/{id} → <see cref="Core.Catalog.CompactionRecord"/>.</summary>
    public static string Compaction(CollectionId collection, long id) => Compactions(collection) + Number(id);

    public static string Compactions(CollectionId collection) => $"{CompactionPrefix}{Number(collection.Value)}/";

    /// <summary>imports/{collection}/{id} → <see cref="Core.Catalog.ImportRecord"/>.</summary>
    public static string Import(CollectionId collection, long id) => Imports(collection) + Number(id);

    public static string Imports(CollectionId collection) => $"{ImportPrefix}{Number(collection.Value)}/";

    /// <summary>snapshots/{collection}/{name} → <see cref="Core.Catalog.SnapshotRecord"/>.</summary>
    public static string Snapshot(CollectionId collection, string name) => Snapshots(collection) + Part(name);

    public static string Snapshots(CollectionId collection) => $"{SnapshotPrefix}{Number(collection.Value)}/";

    /// <summary>unowned/{id} → the id as text. Segment and delete file records under it belong to no snapshot or collection.</summary>
    public static string Unowned(CollectionId id) => UnownedPrefix + Number(id.Value);

    /// <summary>shared/{collection} → the id as text. Snapshots or forks may reference its files, even after it is dropped.</summary>
    public static string Shared(CollectionId collection) => SharedPrefix + Number(collection.Value);

    /// <summary>checkpoints/{vchannel} → <see cref="Core.Catalog.ChannelCheckpoint"/>.</summary>
    public static string Checkpoint(VChannel channel) => CheckpointPrefix + Part(channel.Name);

    /// <summary>log-checkpoints/{pchannel} → <see cref="Core.Catalog.LogCheckpoint"/>.</summary>
    public static string LogCheckpoint(PChannel channel) => LogCheckpointPrefix + Part(channel.Name);

    /// <summary>assignments/{pchannel} → <see cref="Core.Catalog.ChannelAssignment"/>.</summary>
    public static string Assignment(PChannel channel) => AssignmentPrefix + Part(channel.Name);

    /// <summary>What a reader still needs of a log (S3): <c>readers/{pchannel}/{node}</c>.</summary>
    public static string Reader(PChannel channel, long nodeId) => Readers(channel) + Number(nodeId);

    public static string Readers(PChannel channel) => $"{ReaderPrefix}{Part(channel.Name)}/";

    /// <summary>subscriptions/{collection}/{name} → <see cref="Core.Catalog.SubscriptionRecord"/>.</summary>
    public static string Subscription(CollectionId collection, string name) =>
        $"{SubscriptionPrefix}{Number(collection.Value)}/{Part(name)}";

    /// <summary>timelines/{id} → a number as text. See <see cref="Timelines"/>.</summary>
    internal static string Timeline(long id) => TimelinePrefix + Number(id);

    /// <summary>catalog-leases/{id} → the proxy's <see cref="ProcessMark"/>. The marker in the object store has the same key.</summary>
    internal static string Lease(long id) => LeasePrefix + Number(id);

    /// <summary>sessions/{node} → <see cref="Core.Catalog.NodeSession"/>, under the node's lease.</summary>
    public static string Session(long nodeId) => SessionPrefix + Number(nodeId);

    /// <summary>replicas/{vchannel} → <see cref="Core.Catalog.ShardReplicas"/>.</summary>
    public static string Replicas(VChannel channel) => ReplicasPrefix + Part(channel.Name);

    /// <summary>terms/{what}/{name} → the newest term as text, e.g. terms/data/{pchannel}.</summary>
    public static string Term(string what, string name) => $"{TermPrefix}{Part(what)}/{Part(name)}";

    /// <summary>Whose record a key names, if it is one collection's.</summary>
    public static CollectionId? CollectionOf(string key) => KindOf(key) switch
    {
        CatalogKeyKind.Collection => new CollectionId(NumberAt(key, 2)),
        CatalogKeyKind.Segment or CatalogKeyKind.DeleteFile or CatalogKeyKind.Compaction => new CollectionId(NumberAt(key, 1)),
        CatalogKeyKind.Checkpoint => new VChannel(LastPart(key)).Collection,
        _ => null,
    };

    public static CatalogKeyKind KindOf(string key) => key switch
    {
        Tso => CatalogKeyKind.Tso,
        Ids => CatalogKeyKind.Ids,
        Access => CatalogKeyKind.Access,
        ResourceGroups => CatalogKeyKind.ResourceGroups,
        _ when Starts(key, DatabasePrefix) => CatalogKeyKind.Database,
        _ when Starts(key, CollectionPrefix) => CatalogKeyKind.Collection,
        _ when Starts(key, NamePrefix) => CatalogKeyKind.CollectionName,
        _ when Starts(key, AliasPrefix) => CatalogKeyKind.Alias,
        _ when Starts(key, SegmentPrefix) => CatalogKeyKind.Segment,
        _ when Starts(key, DeletePrefix) => CatalogKeyKind.DeleteFile,
        _ when Starts(key, CompactionPrefix) => CatalogKeyKind.Compaction,
        _ when Starts(key, ImportPrefix) => CatalogKeyKind.Import,
        _ when Starts(key, SnapshotPrefix) => CatalogKeyKind.Snapshot,
        _ when Starts(key, CheckpointPrefix) => CatalogKeyKind.Checkpoint,
        _ when Starts(key, LogCheckpointPrefix) => CatalogKeyKind.LogCheckpoint,
        _ when Starts(key, AssignmentPrefix) => CatalogKeyKind.Assignment,
        _ when Starts(key, SessionPrefix) => CatalogKeyKind.Session,
        _ when Starts(key, ReplicasPrefix) => CatalogKeyKind.Replicas,
        _ when Starts(key, TermPrefix) => CatalogKeyKind.Term,
        _ when Starts(key, SubscriptionPrefix) => CatalogKeyKind.Subscription,
        _ when Starts(key, TimelinePrefix) => CatalogKeyKind.Timeline,
        _ => CatalogKeyKind.Other,
    };

    /// <summary>Whether a <see cref="CatalogSnapshot"/> contains keys of this kind.</summary>
    internal static bool IsInSnapshot(CatalogKeyKind kind) =>
        kind is not (CatalogKeyKind.Other or CatalogKeyKind.Tso or CatalogKeyKind.Ids);

    /// <summary>Subscription records change often, and no role waits for them.</summary>
    internal static bool WakesWaiters(string key) => KindOf(key) is var kind && IsInSnapshot(kind) && kind != CatalogKeyKind.Subscription;

    /// <summary>Whether the key holds names, schemas or access rules, whose changes every proxy confirms (Q12).</summary>
    internal static bool IsDefinition(string key) => KindOf(key) is CatalogKeyKind.Database or CatalogKeyKind.Collection
        or CatalogKeyKind.CollectionName or CatalogKeyKind.Alias or CatalogKeyKind.Access;

    /// <summary>The last part of a key.</summary>
    public static string LastPart(string key) => key[(key.LastIndexOf('/') + 1)..];

    /// <summary>The part at a place, counted from 0.</summary>
    internal static string PartAt(string key, int index) => key.Split('/') is var parts && index < parts.Length
        ? parts[index]
        : throw MiniMilvusException.Corrupted($"metadata key '{key}': expected more than {index} parts");

    internal static long NumberAt(string key, int index) =>
        long.TryParse(PartAt(key, index), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
            ? number
            : throw MiniMilvusException.Corrupted($"metadata key '{key}': part {index} is not a number");

    private static bool Starts(string key, string prefix) => key.StartsWith(prefix, StringComparison.Ordinal);

    private static string Number(long value) => value.ToString(CultureInfo.InvariantCulture);

    private static string Part(string part) => part.Length > 0 && !part.Contains('/', StringComparison.Ordinal)
        ? part
        : throw MiniMilvusException.Invalid($"name '{part}': expected at least one character and no '/'");
}
