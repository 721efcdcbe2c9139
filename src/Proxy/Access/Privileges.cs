using System.Collections.Frozen;
using MiniMilvus.Core.Catalog;

namespace MiniMilvus.Proxy.Access;

/// <summary>What a privilege applies to, and therefore what a grant of it must name.</summary>
internal enum PrivilegeLevel
{
    /// <summary>The whole deployment.</summary>
    Cluster,
    Database,
    Collection,
}

/// <summary>Milvus's privileges and its built-in privilege groups.</summary>
internal static class Privileges
{
    /// <summary>The wildcard for a privilege, an object name or a database.</summary>
    public const string All = "*";

    private static readonly (PrivilegeLevel Level, string ReadOnly, string ReadWrite, string Admin)[] s_levels =
    [
        (PrivilegeLevel.Cluster,
            "ListDatabases SelectOwnership SelectUser DescribeResourceGroup ListResourceGroups ListPrivilegeGroups",
            "FlushAll TransferNode TransferReplica UpdateResourceGroups",
            "BackupRBAC RestoreRBAC CreateDatabase DropDatabase CreateOwnership DropOwnership ManageOwnership CreateResourceGroup "
            + "DropResourceGroup UpdateUser RenameCollection CreatePrivilegeGroup DropPrivilegeGroup OperatePrivilegeGroup"),
        (PrivilegeLevel.Database, "ShowCollections DescribeDatabase", "AlterDatabase", "CreateCollection DropCollection"),
        (PrivilegeLevel.Collection,
            "Query Search IndexDetail GetFlushState GetLoadState GetLoadingProgress HasPartition ShowPartitions DescribeCollection "
            + "DescribeAlias GetStatistics ListAliases GetImportProgress ListImport DescribeSnapshot ListSnapshots",
            "Load Release Insert Delete Upsert Import Flush Compaction LoadBalance CreateIndex DropIndex CreatePartition DropPartition "
            + "AddCollectionField CreateSnapshot DropSnapshot PinSnapshotData UnpinSnapshotData",
            "CreateAlias DropAlias RestoreSnapshot"),
    ];

    /// <summary>Clients wait for a load or a flush by polling, so the privilege to start one implies the privilege to poll.</summary>
    private static readonly FrozenDictionary<string, string[]> s_impliedBy = new Dictionary<string, string[]>
    {
        ["GetLoadState"] = ["Load"],
        ["GetLoadingProgress"] = ["Load", "GetLoadState"],
        ["GetFlushState"] = ["Flush"],
    }.ToFrozenDictionary(StringComparer.Ordinal);

    /// <summary>The level of each privilege and of each of the <see cref="Groups"/>.</summary>
    public static FrozenDictionary<string, PrivilegeLevel> Levels { get; } = s_levels
        .SelectMany(
            l => $"{l.ReadOnly} {l.ReadWrite} {l.Admin} {l.Level}ReadOnly {l.Level}ReadWrite {l.Level}Admin".Split(' '),
            (l, name) => KeyValuePair.Create(name, l.Level))
        .ToFrozenDictionary(StringComparer.Ordinal);

    /// <summary>Three groups per level, from <c>CollectionReadOnly</c> to <c>ClusterAdmin</c>.</summary>
    public static FrozenDictionary<string, FrozenSet<string>> Groups { get; } = s_levels
        .SelectMany(l => new[]
        {
            Group($"{l.Level}ReadOnly", l.ReadOnly.Split(' ')),
            Group($"{l.Level}ReadWrite", $"{l.ReadOnly} {l.ReadWrite}".Split(' ')),
            Group($"{l.Level}Admin", $"{l.ReadOnly} {l.ReadWrite} {l.Admin}".Split(' ')),
        })
        .ToFrozenDictionary(StringComparer.Ordinal);

    /// <summary>The privileges of the collection level. Each includes those that describe the collection.</summary>
    public static FrozenSet<string> OnCollections { get; } = Groups["CollectionAdmin"];

    /// <summary>The groups of the v1 API, which span levels. A custom group with one of these names takes precedence.</summary>
    public static FrozenDictionary<string, FrozenSet<string>> V1Groups { get; } = new[]
    {
        Group("ReadOnly", Groups["CollectionReadOnly"].Concat(Groups["DatabaseReadOnly"])),
        Group("ReadWrite", Groups["CollectionAdmin"].Concat(Groups["DatabaseReadOnly"])),
        Group("Admin", Levels.Keys),
        Group("All", Levels.Keys),
    }.ToFrozenDictionary(StringComparer.Ordinal);

    public static bool IsBuiltIn(string name) => Levels.ContainsKey(name) || V1Groups.ContainsKey(name);

    public static bool IsV1Group(AccessRecord access, string name) =>
        V1Groups.ContainsKey(name) && !access.PrivilegeGroups.ContainsKey(name);

    /// <summary>The object type that a grant of a privilege names: Collection, Global or User.</summary>
    public static string ObjectOf(string privilege) =>
        RpcTable.Needs.Values.FirstOrDefault(n => n.Privilege == privilege).Object
            ?? (privilege is "ReadOnly" or "ReadWrite" || Levels.GetValueOrDefault(privilege) == PrivilegeLevel.Collection
                ? RpcNeed.Collection
                : RpcNeed.Global);

    /// <summary>Whether a grant includes a privilege: by name, by wildcard, through a group or by implication.</summary>
    public static bool Includes(AccessRecord access, GrantRecord grant, string privilege) =>
        grant.Privilege == privilege
        || (grant.Privilege == All && grant.Object == ObjectOf(privilege))
        || MembersOf(access, grant.Privilege)?.Contains(privilege) == true
        || (s_impliedBy.TryGetValue(privilege, out var stronger) && stronger.Any(p => Includes(access, grant, p)));

    /// <summary>Null if the name is not a group.</summary>
    public static IReadOnlySet<string>? MembersOf(AccessRecord access, string name) =>
        Groups.GetValueOrDefault(name)
            ?? (IReadOnlySet<string>?)access.PrivilegeGroups.GetValueOrDefault(name)
            ?? V1Groups.GetValueOrDefault(name);

    private static KeyValuePair<string, FrozenSet<string>> Group(string name, IEnumerable<string> members) =>
        KeyValuePair.Create(name, members.ToFrozenSet(StringComparer.Ordinal));
}
