using MiniMilvus.Core.Catalog;

namespace MiniMilvus.Proxy.Access;

/// <summary>A successful authentication. A call can outlive it: the password may change, or the user may be deleted.</summary>
public sealed class UserLogin
{
    /// <summary>Its key in the state of a call.</summary>
    public const string Key = "minimilvus-login";

    private string _hash;
    private string? _initialPassword;

    internal UserLogin(string user, string hash, string? initialPassword) =>
        (User, _hash, _initialPassword) = (user, hash, initialPassword);

    public string User { get; }

    /// <summary>Hashes are salted, so a new user of the same name has another hash even with the same password.</summary>
    internal bool IsValid(AccessRecord access)
    {
        var hash = access.Users.GetValueOrDefault(User)?.PasswordHash;

        // Until it is stored, each process has its own hash of root's configured password.
        if (hash is not null && hash != _hash && _initialPassword is not null && PasswordHash.Matches(_initialPassword, hash))
        {
            (_hash, _initialPassword) = (hash, null);
        }

        return hash == _hash;
    }
}
