using System.Collections.Immutable;
using MiniMilvus.Contracts.Mapping;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Errors;

namespace MiniMilvus.Proxy.Access;

/// <summary>Roles and what they may do.</summary>
internal sealed class RoleHandler(AccessChanges changes, SchemaValidator names)
{
    public ValueTask<Status> CreateAsync(RoleEntity? role, CancellationToken ct)
    {
        var name = role?.Name ?? "";
        names.Name("role", name, alsoAllowed: "$");
        return changes.ChangeAsync(
            a => a.Roles.ContainsKey(name)
                ? throw MiniMilvusException.Invalid($"role already exists: {name}")
                : a with { Roles = a.Roles.Add(name, UserHandler.Description(role!.Description)) }, ct);
    }

    public ValueTask<Status> AlterAsync(AlterRoleRequest request, CancellationToken ct) => changes.ChangeAsync(
        a =>
        {
            Require(a, request.RoleName);
            return a with { Roles = a.Roles.SetItem(request.RoleName, UserHandler.Description(request.Description)) };
        }, ct);

    public ValueTask<Status> DropAsync(DropRoleRequest request, CancellationToken ct) => changes.ChangeAsync(
        a =>
        {
            var name = request.RoleName;
            Require(a, name);
            if (name is AccessRecord.AdminRole or AccessRecord.PublicRole)
            {
                throw MiniMilvusException.Invalid($"the role {name} is a default role, which cannot be dropped");
            }

            if (!request.ForceDrop && a.Grants.Any(g => g.Role == name))
            {
                throw MiniMilvusException.Invalid($"fail to drop the role {name}: it has privileges; revoke them first");
            }

            return a with
            {
                Roles = a.Roles.Remove(name),
                Grants = a.Grants.RemoveAll(g => g.Role == name),
                Users = a.Users.ToImmutableSortedDictionary(u => u.Key, u => u.Value with { Roles = u.Value.Roles.Remove(name) }),
            };
        }, ct);

    public async ValueTask<SelectRoleResponse> SelectAsync(SelectRoleRequest request, CancellationToken ct)
    {
        var access = await changes.ReadAsync(ct);
        var answer = new SelectRoleResponse { Status = StatusMapper.Success() };
        foreach (var (name, description) in access.Roles.Where(r => request.Role is not { Name.Length: > 0 } one || one.Name == r.Key))
        {
            var result = new RoleResult { Role = new RoleEntity { Name = name, Description = description } };
            result.Users.AddRange(access.Users.Where(
                u => request.IncludeUserInfo && u.Value.Roles.Contains(name)).Select(u => new UserEntity { Name = u.Key }));
            answer.Results.Add(result);
        }

        return answer;
    }

    /// <summary>The v1 API, in which the caller names the object type.</summary>
    public ValueTask<Status> OperateAsync(string database, OperatePrivilegeRequest request, string grantor, CancellationToken ct)
    {
        var entity = request.Entity ?? new GrantEntity();
        var type = request.Version == "v2" ? null : entity.Object?.Name ?? "";
        if (type is not (null or RpcNeed.Collection or RpcNeed.Global or RpcNeed.User))
        {
            throw MiniMilvusException.Invalid(
                $"the object type '{type}' is invalid: expected {RpcNeed.Collection}, {RpcNeed.Global} or {RpcNeed.User}");
        }

        return OperateAsync(Grant(entity.Role, entity.Grantor, database, entity.ObjectName, grantor), type, request.Type, ct);
    }

    public ValueTask<Status> OperateAsync(string database, OperatePrivilegeV2Request request, string grantor, CancellationToken ct) =>
        OperateAsync(Grant(request.Role, request.Grantor, database, request.CollectionName, grantor), null, request.Type, ct);

    public async ValueTask<SelectGrantResponse> GrantsAsync(string database, GrantEntity? wanted, CancellationToken ct)
    {
        var access = await changes.ReadAsync(ct);
        var role = wanted?.Role?.Name ?? "";
        Require(access, role);
        var (type, name) = (wanted!.Object?.Name ?? "", wanted.ObjectName);
        var answer = new SelectGrantResponse { Status = StatusMapper.Success() };
        answer.Entities.AddRange(access.Grants
            .Where(
                g => g.Role == role && (type.Length == 0 || g.Object == type) && (name.Length == 0 || g.ObjectName == name)
                    && (database is Privileges.All || g.Database == database || g.Database == Privileges.All))
            .OrderBy(g => $"{g.Object}/{g.Database}.{g.ObjectName}/{g.Privilege}", StringComparer.Ordinal) // Milvus's key order
            .Select(AccessMapping.ToWire));
        return answer;
    }

    public static GrantRecord FromWire(GrantEntity grant) => new(
        grant.Role?.Name ?? "", grant.Grantor?.Privilege?.Name ?? "", grant.Object?.Name
            ?? "", grant.ObjectName, grant.DbName, grant.Grantor?.User?.Name ?? "");

    public static void Require(AccessRecord access, string role)
    {
        if (!access.Roles.ContainsKey(role))
        {
            throw MiniMilvusException.Invalid($"not found the role: {role}");
        }
    }

    private static GrantRecord Grant(RoleEntity? role, GrantorEntity? granted, string database, string name, string grantor)
    {
        var privilege = granted?.Privilege?.Name ?? "";
        return new(role?.Name ?? "", privilege, Privileges.ObjectOf(privilege), name.Length > 0 ? name : Privileges.All, database, grantor);
    }

    /// <param name="type">The object type of a v1 request; null for a v2 request.</param>
    private ValueTask<Status> OperateAsync(GrantRecord grant, string? type, OperatePrivilegeType operation, CancellationToken ct)
    {
        grant = grant with { Object = type ?? grant.Object };
        return changes.ChangeAsync(
            a =>
            {
                Require(a, grant.Role);
                var others = a.Grants.RemoveAll(IsSame);

                // A stored grant can always be revoked, even one that the rules would not admit.
                if (operation == OperatePrivilegeType.Grant || others.Length == a.Grants.Length)
                {
                    GrantRules.Check(a, grant.Privilege, type, grant.Database, grant.ObjectName);
                }

                return a with { Grants = operation == OperatePrivilegeType.Grant ? others.Add(grant) : others };
            }, ct);

        // The object type distinguishes grants only where the request names it, or where it gives the wildcard its meaning.
        bool IsSame(GrantRecord stored) => grant == stored with
        {
            Grantor = grant.Grantor,
            Since = grant.Since,
            Object = type is null && grant.Privilege != Privileges.All ? grant.Object : stored.Object,
        };
    }
}
