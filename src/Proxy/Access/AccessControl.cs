using System.Collections.Immutable;
using System.Text;
using Grpc.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Proxy.Writes;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Proxy.Access;

/// <summary>Authenticates users and finds their permissions, using this process's view of the catalog.</summary>
/// <param name="rootPassword">The password of root, unless root has chosen another; empty if none is configured.</param>
public sealed class AccessControl(CatalogView catalog, string rootPassword, TimeProvider time)
{
    private readonly PasswordCheck _passwords = new(time);
    private readonly RootPassword _root = new(rootPassword);

    /// <summary>In effect until users or roles are first changed.</summary>
    private AccessRecord First => field ??= new()
    {
        Version = 0,
        Users = ImmutableSortedDictionary<string, UserRecord>.Empty.Add(
            AccessRecord.Root, new UserRecord(_root.Hash, [AccessRecord.AdminRole], "")),
        Roles = ImmutableSortedDictionary<string, string>.Empty.Add(AccessRecord.AdminRole, "").Add(AccessRecord.PublicRole, ""),
        Grants = [],
        PrivilegeGroups = ImmutableSortedDictionary<string, ImmutableSortedSet<string>>.Empty,
    };

    /// <summary>Null if logins are not required.</summary>
    internal AccessFailures? Failures { get; init; }

    internal RootPassword Root => _root;

    internal FormerOwners FormerOwners { get; } = new(catalog, time);

    /// <param name="credentials">
    /// What clients send as "authorization": user:password in Base64, with or without "Basic ", or as it is behind "Bearer ".
    /// </param>
    /// <param name="sender">Where the call comes from.</param>
    /// <returns>Null if the credentials are invalid.</returns>
    public async ValueTask<UserLogin?> LogInAsync(string credentials, string sender, CancellationToken ct)
    {
        const string basic = "Basic ", bearer = "Bearer ";
        var text = credentials.StartsWith(bearer, StringComparison.OrdinalIgnoreCase) ? credentials[bearer.Length..]
            : Decode(credentials.StartsWith(basic, StringComparison.OrdinalIgnoreCase) ? credentials[basic.Length..] : credentials);
        if (text?.Split(':', 2) is not [var user, var password])
        {
            Failures?.LoginFailed(user: null, sender);
            return null;
        }

        await catalog.RequireLeaseAsync(ct);
        var access = Of(catalog.Current);
        return await IsRightAsync(access, user, password, sender, ct) && access.Users[user].PasswordHash is var hash
            ? new UserLogin(user, hash, _root.IsOwnHash(hash) ? password : null)
            : null;
    }

    /// <summary>Completes when the login is no longer that of an administrator.</summary>
    public async Task WaitUntilNotAdministratorAsync(UserLogin login, CancellationToken ct)
    {
        for (var snapshot = catalog.Current; IsValid(login) && IsAdministrator(login.User);)
        {
            snapshot = await catalog.ChangedAsync(snapshot.Revision, ct);
        }
    }

    /// <summary>Whether the user may see and change everything.</summary>
    public bool IsAdministrator(string user) =>
        user == AccessRecord.Root || Of(catalog.Current).Users.GetValueOrDefault(user)?.Roles.Contains(AccessRecord.AdminRole) == true;

    /// <summary>Whether root has a password that was configured or set. Every start asks, so a configured one is not hashed.</summary>
    public bool HasRootPassword() => _root.IsConfigured || !RootPassword.IsPublic(Of(catalog.Current));

    // Refuses until the catalog is known: else root's first password would do while the server starts.
    internal AccessRecord Of(CatalogSnapshot snapshot) => snapshot.Access is { } stored ? _root.ApplyTo(stored)
        : snapshot.Revision > 0 ? First
        : throw MiniMilvusException.Unavailable("starting: users have not been loaded yet");

    internal ValueTask<bool> IsRightAsync(string user, string password, string sender, CancellationToken ct) =>
        IsRightAsync(Of(catalog.Current), user, password, sender, ct);

    internal bool IsValid(UserLogin login) => login.IsValid(Of(catalog.Current));

    internal UserPermissions PermissionsOf(string user)
    {
        var snapshot = catalog.Current;
        return new UserPermissions(user, Of(snapshot), snapshot);
    }

    internal async ValueTask RefreshAsync(CancellationToken ct)
    {
        try
        {
            await catalog.RefreshAsync(ct);
        }
        catch (MiniMilvusException e) when (e.IsRetriable)
        {
            throw new RpcException(new Status(StatusCode.Unavailable, e.Message, e));
        }
    }

    internal bool HaveNamesChanged(CatalogSnapshot since) => catalog.Current is var now
        && !(ReferenceEquals(now.Names, since.Names) && ReferenceEquals(now.Aliases, since.Aliases));

    private async ValueTask<bool> IsRightAsync(AccessRecord access, string user, string password, string sender, CancellationToken ct)
    {
        var (hash, isRight) = (access.Users.GetValueOrDefault(user)?.PasswordHash, false);
        try
        {
            return isRight = await _passwords.IsRightAsync(password, _root.Forbids(user, password) ? null : hash, sender, ct);
        }
        finally
        {
            if (!isRight) // Also if the caller did not wait for the answer.
            {
                Failures?.LoginFailed(hash is null ? null : user, sender);
            }
        }
    }

    /// <summary>Null if the text is not Base64.</summary>
    internal static string? Decode(string base64)
    {
        var bytes = new byte[base64.Length];
        return Convert.TryFromBase64String(base64, bytes, out var length) ? Encoding.UTF8.GetString(bytes, 0, length) : null;
    }
}
