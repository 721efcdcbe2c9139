using System.Collections.Immutable;
using System.Text.Json.Serialization;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Core.Catalog;

/// <summary>A change of the catalog that a user asks for. The coordinator carries each out exactly once, or says why not.</summary>
[JsonDerivedType(typeof(CreateDatabase), "createDatabase")]
[JsonDerivedType(typeof(DropDatabase), "dropDatabase")]
[JsonDerivedType(typeof(CreateCollection), "createCollection")]
[JsonDerivedType(typeof(DropCollection), "dropCollection")]
[JsonDerivedType(typeof(TruncateCollection), "truncateCollection")]
[JsonDerivedType(typeof(RenameCollection), "renameCollection")]
[JsonDerivedType(typeof(AlterCollection), "alterCollection")]
[JsonDerivedType(typeof(AddField), "addField")]
[JsonDerivedType(typeof(AlterField), "alterField")]
[JsonDerivedType(typeof(AlterDatabase), "alterDatabase")]
[JsonDerivedType(typeof(AlterIndex), "alterIndex")]
[JsonDerivedType(typeof(CreatePartition), "createPartition")]
[JsonDerivedType(typeof(DropPartition), "dropPartition")]
[JsonDerivedType(typeof(CreateAlias), "createAlias")]
[JsonDerivedType(typeof(AlterAlias), "alterAlias")]
[JsonDerivedType(typeof(DropAlias), "dropAlias")]
[JsonDerivedType(typeof(CreateIndex), "createIndex")]
[JsonDerivedType(typeof(DropIndex), "dropIndex")]
[JsonDerivedType(typeof(LoadCollection), "loadCollection")]
[JsonDerivedType(typeof(ReleaseCollection), "releaseCollection")]
[JsonDerivedType(typeof(CompactCollection), "compactCollection")]
[JsonDerivedType(typeof(ChangeAccess), "changeAccess")]
[JsonDerivedType(typeof(CreateImport), "createImport")]
[JsonDerivedType(typeof(BeginImport), "beginImport")]
[JsonDerivedType(typeof(ReportImport), "reportImport")]
[JsonDerivedType(typeof(EndImport), "endImport")]
[JsonDerivedType(typeof(AwaitImports), "awaitImports")]
[JsonDerivedType(typeof(CreateResourceGroup), "createResourceGroup")]
[JsonDerivedType(typeof(AlterResourceGroups), "alterResourceGroups")]
[JsonDerivedType(typeof(DropResourceGroup), "dropResourceGroup")]
[JsonDerivedType(typeof(TransferNodes), "transferNodes")]
[JsonDerivedType(typeof(TransferReplicas), "transferReplicas")]
[JsonDerivedType(typeof(MoveShards), "moveShards")]
[JsonDerivedType(typeof(CreateSnapshot), "createSnapshot")]
[JsonDerivedType(typeof(DropSnapshot), "dropSnapshot")]
[JsonDerivedType(typeof(RestoreSnapshot), "restoreSnapshot")]
[JsonDerivedType(typeof(PinSnapshot), "pinSnapshot")]
[JsonDerivedType(typeof(UnpinSnapshot), "unpinSnapshot")]
public abstract record DdlCommand(string Database)
{
    /// <summary>Set for commands that depend on their user, unless that is an administrator.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public Requester? Requester { get; init; }
}

public sealed record CreateDatabase(string Database, ImmutableSortedDictionary<string, string> Properties) : DdlCommand(Database);

public sealed record DropDatabase(string Database) : DdlCommand(Database);

public sealed record AlterDatabase(
    string Database, ImmutableSortedDictionary<string, string> Set, ImmutableArray<string> Remove) : DdlCommand(Database);

/// <param name="Schema">Field ids are assigned by the coordinator; the given ones are ignored.</param>
public sealed record CreateCollection(string Database, CollectionSchema Schema, int Shards, ConsistencyLevel Consistency,
    ImmutableSortedDictionary<string, string> Properties) : DdlCommand(Database);

public sealed record DropCollection(string Database, string Name) : DdlCommand(Database);

/// <summary>All rows go; schema, indexes, aliases, partitions and what is loaded stay.</summary>
public sealed record TruncateCollection(string Database, string Name) : DdlCommand(Database);

public sealed record RenameCollection(string Database, string Name, string NewName) : DdlCommand(Database)
{
    /// <summary>Null = the one that it is in.</summary>
    public string? NewDatabase { get; init; }
}

public sealed record AlterCollection(
    string Database, string Name, ImmutableSortedDictionary<string, string> Set, ImmutableArray<string> Remove) : DdlCommand(Database);

/// <param name="Field">Its id is assigned by the coordinator.</param>
public sealed record AddField(string Database, string Collection, FieldSchema Field) : DdlCommand(Database);

/// <param name="Field">Its name says which; its lengths, description and parameters are taken over.</param>
public sealed record AlterField(string Database, string Collection, FieldSchema Field) : DdlCommand(Database);

public sealed record CreatePartition(string Database, string Collection, string Name) : DdlCommand(Database);

public sealed record DropPartition(string Database, string Collection, string Name) : DdlCommand(Database);

public sealed record CreateAlias(string Database, string Collection, string Alias) : DdlCommand(Database);

public sealed record AlterAlias(string Database, string Collection, string Alias) : DdlCommand(Database);

public sealed record DropAlias(string Database, string Alias) : DdlCommand(Database);

public sealed record CreateIndex(string Database, string Collection, string Field, string IndexName,
    ImmutableSortedDictionary<string, string> Params) : DdlCommand(Database);

public sealed record DropIndex(string Database, string Collection, string Field, string IndexName) : DdlCommand(Database);

public sealed record AlterIndex(string Database, string Collection, string IndexName,
    ImmutableSortedDictionary<string, string> Set, ImmutableArray<string> Remove) : DdlCommand(Database);

public sealed record LoadCollection(string Database, string Name) : DdlCommand(Database)
{
    /// <summary>The number of query nodes for each shard; 0 = unchanged, which is one at first.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int Replicas { get; init; }

    /// <summary>Names; none = every partition.</summary>
    public ImmutableArray<string> Partitions { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>See <see cref="LoadFields"/>.</summary>
    public ImmutableArray<string> Fields { get; init => field = value.IsDefault ? [] : value; } = [];

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool SkipsDynamicField { get; init; }

    /// <summary>
    /// If set, a <see cref="PrewarmRecord"/> is recorded too. A loaded collection then keeps its loaded partitions, and also its loaded
    /// fields unless <see cref="Fields"/> names some.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public TimeSpan? PrewarmTimeToLive { get; init; }

    /// <summary>One for all replicas, or one for each; none = as it was.</summary>
    public ImmutableArray<string> ResourceGroups { get; init => field = value.IsDefault ? [] : value; } = [];
}

public sealed record ReleaseCollection(string Database, string Name) : DdlCommand(Database)
{
    /// <summary>Names; none = every partition.</summary>
    public ImmutableArray<string> Partitions { get; init => field = value.IsDefault ? [] : value; } = [];
}

/// <summary>
/// Asks for a compaction of a collection now (Milvus: ManualCompaction). What it comes to is the <see cref="CompactionRecord"/> of the id.
/// </summary>
/// <param name="Id">Allocated by the caller, so that asking again is the same request.</param>
/// <param name="Partition">−1 = every partition.</param>
/// <param name="Channel">"" = every shard.</param>
/// <param name="Segments">None = every segment.</param>
public sealed record CompactCollection(string Database, string Name, long Id, PartitionId Partition, string Channel,
    ImmutableArray<SegmentId> Segments) : DdlCommand(Database)
{
    /// <summary>Above 0, requests a force merge: every segment is merged into outputs of at most this size.</summary>
    public long TargetBytes { get; init; }
}

/// <summary>Asks for an import of files; proxies carry it out. What it comes to is the <see cref="ImportRecord"/> of the id.</summary>
/// <param name="Id">Allocated by the caller, so that asking again is the same request.</param>
public sealed record CreateImport(string Database, string Collection, string Partition, long Id, ImmutableArray<ImportFile> Files,
    ImmutableSortedDictionary<string, string> Options) : DdlCommand(Database)
{
    /// <summary>If the collection has an import with this key, no other is created.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImportKey? Key { get; init; }

    /// <inheritdoc cref="ImportRecord.NamesNoPartition"/>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool NamesNoPartition { get; init; }
}

/// <summary>
/// By a proxy that takes an import: it gets a new part for its rows, and what an earlier attempt wrote goes. By the proxy that has it, when
/// files are done: it gets a new part, too, and what it wrote stays. Conflict when somebody else has taken it.
/// </summary>
/// <param name="Previous">The part that the record names.</param>
public sealed record BeginImport(CollectionId Collection, long Id, PartitionId Previous) : DdlCommand("")
{
    /// <summary>The first files, which the previous part and those before it have whole; none = the previous part goes.</summary>
    public ImmutableArray<ImportFile> Done { get; init => field = value.IsDefault ? [] : value; } = [];
}

/// <summary>By the proxy that has the import: how far it has come, and that it is alive. Conflict when it has lost the import.</summary>
public sealed record ReportImport(CollectionId Collection, long Id, PartitionId Part, ImmutableArray<ImportFile> Files) : DdlCommand("");

/// <summary>By the proxy that has the import: makes all of its rows visible, or none.</summary>
/// <param name="Failure">Why none; null = all.</param>
public sealed record EndImport(CollectionId Collection, long Id, PartitionId Part, ImmutableArray<ImportFile> Files,
    string? Failure) : DdlCommand("");

/// <summary>
/// Changes nothing. When it returns, the catalog has every import that ended before it began, and whatever ends later ends at a later
/// timestamp than any that was granted before.
/// </summary>
public sealed record AwaitImports(CollectionId Collection) : DdlCommand("");

/// <summary>Users, roles and privileges as they are to be. Conflict when others have changed them since they were read.</summary>
/// <param name="Record">Its version is the one that was read, and one more.</param>
public sealed record ChangeAccess(AccessRecord Record) : DdlCommand("");

/// <param name="Group">Without nodes: it gets them as far as there are any.</param>
public sealed record CreateResourceGroup(ResourceGroup Group) : DdlCommand("");

/// <summary>All or none of them.</summary>
/// <param name="Groups">As they are to be; their nodes are not looked at.</param>
public sealed record AlterResourceGroups(ImmutableArray<ResourceGroup> Groups) : DdlCommand("");

public sealed record DropResourceGroup(string Name) : DdlCommand("");

/// <summary>Moves query nodes, and changes what the two groups ask for accordingly.</summary>
public sealed record TransferNodes(string From, string To, int Count) : DdlCommand("");

/// <summary>Moves replicas of a loaded collection. They answer where they are until nodes of the other group are ready.</summary>
public sealed record TransferReplicas(string Database, string Collection, string From, string To, int Count) : DdlCommand(Database);

/// <summary>Moves shards of a loaded collection from one query node to others of its resource group (Milvus: LoadBalance).</summary>
/// <param name="To">None = whichever others there are.</param>
/// <param name="Segments">All sealed segments of the shards that are to move; none = every shard that the node has.</param>
public sealed record MoveShards(string Database, string Collection, long From, ImmutableArray<long> To,
    ImmutableArray<SegmentId> Segments) : DdlCommand(Database);
