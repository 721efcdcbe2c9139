using MiniMilvus.Contracts.Mapping;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Proxy.Errors;

namespace MiniMilvus.Proxy.Access;

/// <summary>
/// Carries users, roles and privileges from one server to another, with passwords as their stored hashes. As in Milvus, root is left out,
/// unless an administrator asks for the <i>whole</i> state. Restoring that also replaces root's password and the grants of built-in roles.
/// </summary>
internal sealed class AccessBackupHandler(AccessChanges changes, AccessControl control)
{
    public async ValueTask<BackupRBACMetaResponse> BackupAsync(BackupRBACMetaRequest request, string caller, CancellationToken ct)
    {
        var (access, isWhole) = (await changes.ReadAsync(ct), IsWhole(request.Base, caller));
        var backup = AccessMapping.ToWire(isWhole ? access : access with { Users = access.Users.Remove(AccessRecord.Root) });
        return new BackupRBACMetaResponse { Status = StatusMapper.Success(), RBACMeta = backup };
    }

    /// <summary>All of it, or, when one of its names is taken here, nothing.</summary>
    public ValueTask<Status> RestoreAsync(RestoreRBACMetaRequest request, string caller, CancellationToken ct)
    {
        var (backup, isWhole) = (request.RBACMeta ?? new RBACMeta(), IsWhole(request.Base, caller));
        if (backup.Users.FirstOrDefault(u => !PasswordHash.IsOne(u.Password)) is { } foreign)
        {
            throw MiniMilvusException.Invalid(
                $"user {foreign.User}: expected a MiniMilvus password hash, found another format; "
                + "create the user with a new password");
        }

        return changes.ChangeAsync(access => Add(isWhole ? ReplaceBuiltIn(access, backup) : access, backup), ct);
    }

    private bool IsWhole(MsgBase? request, string caller) => request?.Properties.ContainsKey(AccessMapping.WholeKey) == true
        && (control.IsAdministrator(caller)
            ? true
            : throw MiniMilvusException.Invalid("only an administrator can back up or restore the credentials of root"));

    /// <summary>Otherwise, a grant of public that the source had revoked would remain.</summary>
    private static AccessRecord ReplaceBuiltIn(AccessRecord access, RBACMeta backup) => access with
    {
        Grants = access.Grants.RemoveAll(grant => AccessMapping.IsBuiltIn(grant.Role)),
        Users = backup.Users.FirstOrDefault(user => user.User == AccessRecord.Root) is { } root
            ? access.Users.SetItem(root.User, access.Users[root.User] with { PasswordHash = root.Password })
            : access.Users,
    };

    private static AccessRecord Add(AccessRecord access, RBACMeta backup)
    {
        foreach (var role in backup.Roles.Where(r => !AccessMapping.IsBuiltIn(r.Name)))
        {
            ThrowIfTaken(access.Roles.ContainsKey(role.Name), "role", role.Name);
            access = access with { Roles = access.Roles.Add(role.Name, role.Description) };
        }

        foreach (var group in backup.PrivilegeGroups)
        {
            var isTaken = access.PrivilegeGroups.ContainsKey(group.GroupName) || Privileges.Levels.ContainsKey(group.GroupName)
                || access.Grants.Any(g => g.Privilege == group.GroupName);
            ThrowIfTaken(isTaken, "privilege group", group.GroupName);
            access =
                access with { PrivilegeGroups = access.PrivilegeGroups.Add(group.GroupName, [.. group.Privileges.Select(p => p.Name)]) };
        }

        foreach (var user in backup.Users.Where(u => u.User != AccessRecord.Root))
        {
            foreach (var role in user.Roles)
            {
                RoleHandler.Require(access, role.Name);
            }

            ThrowIfTaken(access.Users.ContainsKey(user.User), "user", user.User);
            var record = new UserRecord(user.Password, [.. user.Roles.Select(r => r.Name)], "");
            access = access with { Users = access.Users.Add(user.User, record) };
        }

        foreach (var grant in backup.Grants)
        {
            RoleHandler.Require(access, grant.Role?.Name ?? "");
        }

        var listsPublic = backup.Roles.Any(role => role.Name == AccessRecord.PublicRole);
        var restored = backup.Grants.Select(RoleHandler.FromWire).Where(grant => listsPublic || !InitialGrants.Match(grant));
        return access with { Grants = [.. access.Grants.UnionBy(restored, grant => grant.Identity())] };
    }

    private static void ThrowIfTaken(bool isTaken, string what, string name)
    {
        if (isTaken)
        {
            throw MiniMilvusException.Invalid($"{what} already exists: {name}; nothing was restored");
        }
    }
}
