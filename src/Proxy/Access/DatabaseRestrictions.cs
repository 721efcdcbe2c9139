using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Proxy.Access;

/// <summary>The <c>database.force.deny.*</c> properties. They apply to every caller, with or without authentication.</summary>
internal sealed class DatabaseRestrictions(CatalogView catalog)
{
    private const string Prefix = "database.force.deny.";

    private const string CollectionDdl = "CreateCollection DropCollection TruncateCollection RenameCollection AlterCollection "
        + "AlterCollectionField AlterCollectionSchema AddCollectionField AddCollectionFunction AlterCollectionFunction "
        + "DropCollectionFunction LoadCollection Prewarm ReleaseCollection CreateAlias AlterAlias DropAlias RestoreSnapshot "
        + "CreateSnapshot DropSnapshot PinSnapshotData UnpinSnapshotData";

    private const string PartitionDdl = "CreatePartition DropPartition LoadPartitions ReleasePartitions";
    private const string Index = "CreateIndex AlterIndex DropIndex";
    private const string Flush = "Flush FlushAll CreateSnapshot";
    private const string Compaction = "ManualCompaction";

    private static readonly (string Property, string Rpcs)[] s_rows =
    [
        (Prefix + "writing", "Insert Upsert Delete Import TruncateCollection"),
        (Prefix + "reading", "Search HybridSearch Query CreateSnapshot DumpMessages"),
        (Prefix + "collectionDDL", CollectionDdl),
        (Prefix + "partitionDDL", PartitionDdl),
        (Prefix + "index", Index),
        (Prefix + "flush", Flush),
        (Prefix + "compaction", Compaction),
        (Prefix + "ddl", $"{CollectionDdl} {PartitionDdl} {Index} {Flush} {Compaction}"),
    ];

    /// <summary>The properties that deny each RPC.</summary>
    public static ILookup<string, string> ByRpc { get; } = s_rows
        .SelectMany(row => row.Rpcs.Split(' '), (row, rpc) => (Rpc: rpc, row.Property))
        .ToLookup(pair => pair.Rpc, pair => pair.Property, StringComparer.Ordinal);

    /// <summary>Rejects a value that is not a Boolean: it would deny nothing.</summary>
    public static void Validate(IReadOnlyDictionary<string, string> properties)
    {
        foreach (var (property, _) in s_rows)
        {
            if (properties.TryGetValue(property, out var text) && Parse(text) is null)
            {
                throw MiniMilvusException.Invalid($"{property}: expected true or false, found '{text}'");
            }
        }
    }

    public void Check(string rpc, string database) => Check(rpc, database, ByRpc[rpc]);

    /// <summary>A restore or a move reads the rows of its source and writes them to its target.</summary>
    public void CheckTransfer(string rpc, string source, string target)
    {
        Check(rpc, source, [Prefix + "reading"]);
        Check(rpc, target, [Prefix + "writing"]);
    }

    private void Check(string rpc, string database, IEnumerable<string> denying)
    {
        if (catalog.Current.FindDatabase(database) is { Properties: { IsEmpty: false } properties }
            && denying.FirstOrDefault(p => Parse(properties.GetValueOrDefault(p)) is true) is { } property)
        {
            throw MiniMilvusException.Invalid(ErrorReason.DeniedByAdministrator,
                $"{rpc}: quota exceeded[reason=access has been disabled by the administrator]: database '{database}' has {property}");
        }
    }

    /// <summary>A collection id identifies its database, whichever database the request names.</summary>
    public string DatabaseOf(ManualCompactionRequest request) =>
        (request.CollectionName.Length == 0 ? catalog.Current.FindCollection(new CollectionId(request.CollectionID))?.Database : null)
            ?? request.DbName;

    /// <summary>Accepts the spellings that Milvus accepts.</summary>
    private static bool? Parse(string? text) => text?.ToUpperInvariant() switch
    {
        "TRUE" or "T" or "1" => true,
        "FALSE" or "F" or "0" => false,
        _ => null,
    };
}
