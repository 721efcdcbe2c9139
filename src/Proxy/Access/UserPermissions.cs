using System.Collections.Immutable;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Proxy.Access;

/// <summary>What one user who is not an administrator may do and see, according to one snapshot of the catalog.</summary>
internal sealed class UserPermissions
{
    private readonly string _user;
    private readonly AccessRecord _access;
    private readonly ImmutableSortedSet<string> _roles;
    private readonly List<GrantRecord> _grants;

    public UserPermissions(string user, AccessRecord access, CatalogSnapshot snapshot)
    {
        (_user, _access, Snapshot) = (user, access, snapshot);
        _roles = (access.Users.GetValueOrDefault(user)?.Roles ?? []).Add(AccessRecord.PublicRole);
        _grants = [.. access.Grants.Where(g => _roles.Contains(g.Role))];
    }

    public string User => _user;

    public CatalogSnapshot Snapshot { get; }

    public bool HasRole(string role) => _roles.Contains(role);

    public bool CanSee(string database) => _grants.Exists(g => IsIn(g, database));

    /// <summary>Whether the user may learn that the collection or alias exists. If not, it looks like one that does not.</summary>
    public bool CanSee(AccessTarget target) => MayDescribe(target)
        || _grants.Exists(g => IsIn(g, target.Database) && g.ObjectName == Privileges.All && Includes(g, "ShowCollections"));

    /// <summary>
    /// Whether the user has any privilege on the collection, under its name or an alias. Clients describe a collection before most calls,
    /// so every such privilege includes that.
    /// </summary>
    public bool MayDescribe(AccessTarget target) => _grants.Exists(g => IsIn(g, target.Database) && Covers(g, target)
        && (Privileges.OnCollections.Any(privilege => Includes(g, privilege))
            || (g.ObjectName == Privileges.All && Includes(g, "DropCollection"))));

    public bool Permits(RpcNeed need, AccessTarget target)
    {
        var isVisible = need.Scope != GrantScope.Database || target.Database is null || CanSee(target.Database);
        if (!isVisible || need.Privilege.Length == 0)
        {
            return isVisible && (need.Scope != GrantScope.Database || target.Name is null || MayDescribe(target));
        }

        if (need.Describes)
        {
            // The handler filters the aliases of a whole database.
            return (need.Privilege == "ListAliases" && target.Name is null) || MayDescribe(target);
        }

        return (need.Object == RpcNeed.User && target.Name == _user)
            || _grants.Exists(g => IsInScope(g, need.Scope, target.Database) && Names(g, need, target) && Includes(g, need.Privilege));
    }

    public bool MayRead(AccessTarget target) => Permits(RpcTable.Needs["Query"], target) || Permits(RpcTable.Needs["Search"], target);

    /// <summary>Whether the user may remove every row, by a delete or by a truncation.</summary>
    public bool MayEmpty(AccessTarget target) =>
        Permits(RpcTable.Needs["Delete"], target) || Permits(RpcTable.Needs["TruncateCollection"], target);

    /// <summary>Whether an insert may replace the row of its key (S17).</summary>
    public bool MayReplaceRows(AccessTarget target) =>
        Permits(RpcTable.Needs["Upsert"], target) || Permits(RpcTable.Needs["Delete"], target);

    /// <inheritdoc cref="Access.ReadableSince"/>
    public Timestamp ReadableSince(CollectionRecord collection) =>
        AccessTimes.Find(_access, _access.Users.GetValueOrDefault(_user), _grants, collection, Snapshot);

    /// <summary>Whether the grants permit a request by this name, whichever collection has it.</summary>
    public bool PermitsAnyOwner(RpcNeed need, AccessTarget name) =>
        new UserPermissions(_user, _access, CatalogSnapshot.Empty).Permits(need, name);

    /// <summary>Whether a new name, alias or database of a collection would give the user a further privilege on it.</summary>
    public bool WouldGain(AccessTarget collection, AccessTarget newName)
    {
        var byName = new UserPermissions(_user, _access, CatalogSnapshot.Empty);
        return RpcTable.Needs.Values.Where(need => need.IsOnCollection || need.Privilege == "DropCollection")
            .Any(need => byName.Permits(need, newName) && !Permits(need, collection));
    }

    /// <summary>Whether the user could read rows in a fork or a moved collection that the user may not read in its source.</summary>
    public bool WouldGainReads(AccessTarget source, AccessTarget target) =>
        new[] { RpcTable.Needs["Query"], RpcTable.Needs["Search"] }.Any(need => Permits(need, target) && !Permits(need, source))
        || (WouldManageGrants(source, target) && !Permits(RpcTable.Needs["Query"], source));

    /// <summary>A user who manages the grants of a database can obtain any privilege there.</summary>
    public bool WouldManageGrants(AccessTarget source, AccessTarget target)
    {
        var need = RpcTable.Needs["OperatePrivilege"];
        return Permits(need, new(target.Database)) && !Permits(need, new(source.Database));
    }

    private bool Includes(GrantRecord grant, string privilege) => Privileges.Includes(_access, grant, privilege);

    private bool Covers(GrantRecord grant, AccessTarget target) => grant.ObjectName == Privileges.All || grant.ObjectName == target.Name
        || (Find(target) is { } collection && Find(target with { Name = grant.ObjectName })?.Id == collection.Id);

    private CollectionRecord? Find(AccessTarget target) =>
        target is { Database: { } database, Name: { } name } ? Snapshot.FindCollection(database, name) : null;

    private static bool IsIn(GrantRecord grant, string? database) => grant.Database == Privileges.All || grant.Database == database;

    /// <summary><c>All</c> and <c>Admin</c> on the default database mean that database, not the server.</summary>
    private bool IsInScope(GrantRecord grant, GrantScope scope, string? database) =>
        scope == GrantScope.Server && grant.Database == Catalog.DefaultDatabase
            ? !Privileges.IsV1Group(_access, grant.Privilege)
            : scope == GrantScope.Any || IsIn(grant, database);

    /// <summary>A grant on a collection also covers its aliases. A grant on an alias covers only requests that use the alias.</summary>
    private bool Names(GrantRecord grant, RpcNeed need, AccessTarget target) =>
        grant.ObjectName == Privileges.All
        || ((need.IsOnCollection || need.Object == RpcNeed.User) && grant.ObjectName == target.Name)
        || (need.IsOnCollection && Find(target)?.Name == grant.ObjectName);
}
