using System.Collections;
using Google.Protobuf;
using Google.Protobuf.Reflection;

namespace MiniMilvus.Host.Tests;

/// <summary>The names and ids of a database and of the objects in it.</summary>
internal sealed record ProbedObjects(
    string Database, string Collection, string Alias, string Partition, string Channel,
    long DatabaseId, long CollectionId, long PartitionId, long SegmentId, long CompactionId, long JobId)
{
    public IEnumerable<string> Identifiers =>
    [
        Channel, Database, Collection, Alias, Partition,
        .. new[] { DatabaseId, CollectionId, PartitionId, SegmentId, CompactionId, JobId }.Select(id => $"{id}"),
    ];
}

/// <summary>One way to address another database. It fills any request by field name, so new RPCs and routes need no code here.</summary>
/// <param name="Database">The database in the request; empty for none.</param>
/// <param name="Header">The database in the headers; empty for none.</param>
/// <param name="Destination">The second database of a request that has two.</param>
internal sealed record IsolationProbe(ProbedObjects Target, string Database, string Header, string Collection, string Destination)
{
    public const string OwnDatabase = "own_db";
    public const string OwnCollection = "own_rows";
    public const string User = "tenant";
    public const string OtherRole = "other_role";

    /// <summary>The last one can store the target's names in the user's own database, for example in a grant.</summary>
    public static IReadOnlyList<Func<ProbedObjects, IsolationProbe>> All { get; } =
    [
        t => new(t, t.Database, "", t.Collection, OwnDatabase),
        t => new(t, t.Database, OwnDatabase, t.Alias, ""),
        t => new(t, "", t.Database, t.Collection, OwnDatabase),
        t => new(t, t.Database, OwnDatabase, "", OwnDatabase),
        t => new(t, OwnDatabase, t.Database, "", t.Database),
        t => new(t, "", OwnDatabase, "", t.Database),
        t => new(t, OwnDatabase, "", OwnCollection, t.Database),
        t => new(t, OwnDatabase, t.Database, t.Alias, t.Database),
    ];

    private bool IsOwn => Collection == OwnCollection;

    private string Alias => IsOwn ? "spare_alias" : Target.Alias;

    private string Partition => IsOwn ? "spare_part" : Target.Partition;

    public IMessage Message(MessageDescriptor type, int depth = 0)
    {
        var message = type.Parser.ParseFrom(ByteString.Empty);
        foreach (var field in type.Fields.InDeclarationOrder().Where(f => !f.IsMap))
        {
            var value = field.FieldType switch
            {
                FieldType.String => Text(field, depth),
                FieldType.Int64 => Id(field.Name.Replace("_", "", StringComparison.Ordinal).ToUpperInvariant()),
                FieldType.Message when depth < 3 && field.MessageType.File == type.File => Message(field.MessageType, depth + 1),
                _ => (object?)null,
            };
            if (value is null or "")
            {
                continue;
            }

            if (field.IsRepeated)
            {
                ((IList)field.Accessor.GetValue(message)).Add(value);
            }
            else
            {
                field.Accessor.SetValue(message, value);
            }
        }

        return message;
    }

    /// <summary>One body for all routes; each ignores the members that it does not know.</summary>
    public Dictionary<string, object> Body() => new Dictionary<string, object>
    {
        ["dbName"] = Database, ["newDbName"] = Destination, ["collectionName"] = Collection, ["newCollectionName"] = "moved",
        ["aliasName"] = Alias, ["partitionName"] = Partition, ["partitionNames"] = new[] { Partition },
        ["collectionID"] = Target.CollectionId, ["segmentIDs"] = new[] { Target.SegmentId }, ["compactionID"] = Target.CompactionId,
        ["jobId"] = Target.JobId, ["files"] = new[] { new[] { $"{Target.Database}/rows.json" } },
        ["userName"] = User, ["roleName"] = OtherRole, ["objectType"] = "Collection", ["objectName"] = "*", ["privilege"] = "Query",
        ["name"] = "__default_resource_group", ["sourceRgName"] = "__default_resource_group", ["targetRgName"] = "other",
        ["replicaNum"] = 1, ["fieldName"] = "vector", ["indexName"] = "vector", ["functionName"] = "f", ["text"] = new[] { "word" },
        ["filter"] = "id > 0", ["id"] = 1, ["vector"] = new[] { 1, 0 }, ["data"] = new[] { new { id = 1, vector = new[] { 1, 0 } } },
        ["dimension"] = Database == OwnDatabase && !IsOwn ? "" : 2, // The target's names must not become collections of the user.
        ["snapshotName"] = "s", ["sourceCollectionName"] = Collection, ["targetDbName"] = Destination, ["targetCollectionName"] = "moved",
        ["properties"] = new { note = "changed" }, ["propertyKeys"] = new[] { "note" },
        ["indexParams"] = new[] { new { fieldName = "vector", metricType = "COSINE" } },
    }.Where(member => member.Value is not "").ToDictionary();

    private string Text(FieldDescriptor field, int depth) => (field.ContainingType.Name, field.Name) switch
    {
        (_, "db_name" or "dbName") => depth == 0 || Database.Length == 0 ? Database : Target.Database,
        (_, "newDBName" or "target_db_name") => Destination,
        (_, "collection_name" or "collectionName" or "collection_names" or "oldName") => depth == 0 ? Collection : Target.Collection,
        (_, "newName") => "moved",
        (_, "alias") => Alias,
        (_, "partition_name" or "partition_names") => Partition,
        (_, "channel" or "channel_names") => Target.Channel,
        (_, "files") => $"{Target.Database}/rows.json",
        (_, "taskID") => $"{Target.CollectionId}-1",
        (_, "expr") => "id > 0",
        (_, "field_name") => "vector",
        (_, "resource_group") => "__default_resource_group",
        (_, "username") or ("UserEntity", "name") => User,
        (_, "role_name") or ("RoleEntity", "name") => OtherRole,
        ("ObjectEntity", "name") => "Collection",
        ("PrivilegeEntity", "name") => "Query",
        ("GetMetricsRequest", "request") => """{"metric_type": "system_info"}""",
        _ => "",
    };

    private long? Id(string field) => field switch
    {
        "COLLECTIONID" => Target.CollectionId,
        "PARTITIONID" => Target.PartitionId,
        "COMPACTIONID" => Target.CompactionId,
        "DBID" => Target.DatabaseId,
        "TASK" or "JOBID" => Target.JobId,
        _ => field.Contains("SEGMENTID", StringComparison.Ordinal) ? Target.SegmentId : null,
    };
}
