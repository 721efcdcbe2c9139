using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Catalog;

namespace MiniMilvus.Contracts.Mapping;

/// <summary>Users, roles and grants as Milvus's messages.</summary>
internal static class AccessMapping
{
    /// <summary>In <c>base.properties</c> of BackupRBAC and RestoreRBAC, this includes root and the grants of the built-in roles.</summary>
    public const string WholeKey = "minimilvus.whole";

    /// <summary>
    /// Omits the built-in roles, which every server has, but not their grants. The message has no place for the timestamp of a grant, so
    /// it lists public to say that its grants are an administrator's, if they could be taken for <see cref="InitialGrants"/>.
    /// </summary>
    public static RBACMeta ToWire(AccessRecord access)
    {
        var backup = Convert(InitialGrants.RemoveFrom(access));
        if (access.Grants.Any(grant => grant.Since > 0 && InitialGrants.Match(grant)))
        {
            backup.Roles.Add(new RoleEntity { Name = AccessRecord.PublicRole });
        }

        return backup;
    }

    private static RBACMeta Convert(AccessRecord access) => new()
    {
        Users =
        {
            access.Users.Select(user => new UserInfo
            {
                User = user.Key,
                Password = user.Value.PasswordHash,
                Roles = { user.Value.Roles.Select(role => new RoleEntity { Name = role }) },
            }),
        },
        Roles = { access.Roles.Where(r => !IsBuiltIn(r.Key)).Select(r => new RoleEntity { Name = r.Key, Description = r.Value }) },
        Grants = { access.Grants.Select(ToWire) },
        PrivilegeGroups =
        {
            access.PrivilegeGroups.Select(group => new PrivilegeGroupInfo
            {
                GroupName = group.Key,
                Privileges = { group.Value.Select(name => new PrivilegeEntity { Name = name }) },
            }),
        },
    };

    public static GrantEntity ToWire(GrantRecord grant) => new()
    {
        Role = new RoleEntity { Name = grant.Role },
        Object = new ObjectEntity { Name = grant.Object },
        ObjectName = grant.ObjectName,
        DbName = grant.Database,
        Grantor = new GrantorEntity { User = new() { Name = grant.Grantor }, Privilege = new() { Name = grant.Privilege } },
    };

    public static bool IsBuiltIn(string role) => role is AccessRecord.AdminRole or AccessRecord.PublicRole;
}
