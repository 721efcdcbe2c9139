using System.Collections.Immutable;
using System.Text;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Errors;

namespace MiniMilvus.Proxy.Access;

/// <summary>Users and their passwords. No message tells anything of a password.</summary>
internal sealed class UserHandler(AccessChanges changes, AccessControl access, SchemaValidator names)
{
    private const int PasswordMin = 6;
    private const int PasswordMax = 72;
    private const int DescriptionBytesMax = 1024;

    public ValueTask<Status> CreateAsync(CreateCredentialRequest request, CancellationToken ct)
    {
        names.Name("user", request.Username, alsoAllowed: "-.");
        var user = new UserRecord(PasswordHash.Of(Password(request.Password)), [], Description(request.Description));
        return changes.ChangeAsync(
            a => a.Users.ContainsKey(request.Username)
                ? throw MiniMilvusException.Invalid($"user already exists: {request.Username}")
                : a with { Users = a.Users.Add(request.Username, user) }, ct);
    }

    /// <param name="caller">Root may omit the old password. Without logins, everybody is root.</param>
    public async ValueTask<Status> UpdateAsync(UpdateCredentialRequest request, string caller, string sender, CancellationToken ct)
    {
        var hash = "";
        if (request.NewPassword.Length > 0)
        {
            var isReset = caller == AccessRecord.Root && request.OldPassword.Length == 0;
            var old = AccessControl.Decode(request.OldPassword);
            if (!isReset && (old is null || !await access.IsRightAsync(request.Username, old, sender, ct)))
            {
                throw MiniMilvusException.Invalid($"old password not correct for {request.Username}");
            }

            var password = Password(request.NewPassword);
            hash = access.Root.Forbids(request.Username, password)
                ? throw MiniMilvusException.Invalid("invalid password: only DefaultRootPassword can give root the public default")
                : PasswordHash.Of(password);
        }

        return await changes.ChangeAsync(
            a =>
            {
                var user = Require(a, request.Username);
                return a with
                {
                    Users = a.Users.SetItem(
                        request.Username, new UserRecord(hash.Length > 0 ? hash : user.PasswordHash, user.Roles,
                            request.HasDescription ? Description(request.Description) : user.Description))
                };
            }, ct);
    }

    public ValueTask<Status> DeleteAsync(string name, CancellationToken ct) => name == AccessRecord.Root
        ? throw MiniMilvusException.Invalid("user root cannot be deleted")
        : changes.ChangeAsync(
            a => a.Users.ContainsKey(name)
                ? a with { Users = a.Users.Remove(name), Grants = a.Grants.RemoveAll(g => IsOnUser(g, name)) }
                : a, ct);

    public async ValueTask<ListCredUsersResponse> ListAsync(CancellationToken ct)
    {
        var answer = new ListCredUsersResponse { Status = StatusMapper.Success() };
        answer.Usernames.AddRange((await changes.ReadAsync(ct)).Users.Keys);
        return answer;
    }

    public async ValueTask<SelectUserResponse> SelectAsync(SelectUserRequest request, CancellationToken ct)
    {
        var answer = new SelectUserResponse { Status = StatusMapper.Success() };
        foreach (var (name, user) in (await changes.ReadAsync(ct)).Users
            .Where(u => request.User is not { Name.Length: > 0 } one || one.Name == u.Key))
        {
            var result = new UserResult { User = new UserEntity { Name = name }, Description = user.Description };
            result.Roles.AddRange((request.IncludeRoleInfo ? user.Roles : []).Select(r => new RoleEntity { Name = r }));
            answer.Results.Add(result);
        }

        return answer;
    }

    public ValueTask<Status> ChangeRoleAsync(OperateUserRoleRequest request, CancellationToken ct) => changes.ChangeAsync(
        a =>
        {
            var user = Require(a, request.Username);
            RoleHandler.Require(a, request.RoleName);
            var roles = request.Type == OperateUserRoleType.AddUserToRole
                ? user.Roles.Add(request.RoleName)
                : user.Roles.Remove(request.RoleName);
            return a with { Users = a.Users.SetItem(request.Username, user with { Roles = roles }) };
        }, ct);

    /// <summary>All users and roles share one metadata value, and every user may describe itself.</summary>
    public static string Description(string text) => Encoding.UTF8.GetByteCount(text) is var bytes && bytes > DescriptionBytesMax
        ? throw MiniMilvusException.Invalid($"description: expected at most {DescriptionBytesMax} bytes, found {bytes}")
        : text;

    private static bool IsOnUser(GrantRecord grant, string name) => grant.Object == RpcNeed.User && grant.ObjectName == name;

    private static UserRecord Require(AccessRecord access, string name) =>
        access.Users.GetValueOrDefault(name) ?? throw MiniMilvusException.Invalid($"not found the user: {name}");

    /// <summary>Clients send it in Base64.</summary>
    private static string Password(string sent) => AccessControl.Decode(sent) switch
    {
        { Length: >= PasswordMin and <= PasswordMax } password => password,
        null => throw MiniMilvusException.Invalid($"invalid password: expected {PasswordMin} to {PasswordMax} characters, in Base64"),
        _ => throw MiniMilvusException.Invalid($"invalid password: expected {PasswordMin} to {PasswordMax} characters"),
    };
}
