using System.Runtime.CompilerServices;
using MiniMilvus.Core.Catalog;

namespace MiniMilvus.Proxy.Access;

/// <summary>
/// Puts the configured password of root in the place of Milvus's default, which everybody knows. The default gets into the metadata with
/// the first user or role of a server that has no password configured, and from there into its backups. It therefore stands for "not
/// chosen yet", and is a password only if it is also the configured one.
/// </summary>
/// <param name="configured">Empty if none is.</param>
internal sealed class RootPassword(string configured)
{
    public const string Public = "Milvus";

    private readonly Lazy<string> _hash = new(() => PasswordHash.Of(configured.Length > 0 ? configured : Public));
    private readonly ConditionalWeakTable<AccessRecord, AccessRecord> _applied = [];
    private readonly Lock _lock = new();
    private (string Hash, bool IsPublic) _lastCompared = ("", false);

    /// <summary>Salted, so each process has its own until one of them stores it.</summary>
    public string Hash => _hash.Value;

    public bool IsConfigured => configured.Length > 0;

    /// <summary>Whether the slow hash has been computed.</summary>
    public bool IsHashed => _hash.IsValueCreated;

    /// <summary>Whether these credentials are the public default, and nobody has chosen it.</summary>
    public bool Forbids(string user, string password) => user == AccessRecord.Root && password == Public && configured != Public;

    public static bool IsPublic(AccessRecord access) => PasswordHash.Matches(Public, access.Users[AccessRecord.Root].PasswordHash);

    public bool IsOwnHash(string hash) => IsHashed && hash == Hash;

    /// <summary>Returns the record that is in effect. The next change of a user or role stores it.</summary>
    public AccessRecord ApplyTo(AccessRecord stored) => configured is "" or Public ? stored : _applied.GetValue(stored, Replace);

    private AccessRecord Replace(AccessRecord stored)
    {
        var root = stored.Users[AccessRecord.Root];
        lock (_lock) // A comparison takes a tenth of a second, so only one is made for each hash.
        {
            if (_lastCompared.Hash != root.PasswordHash)
            {
                _lastCompared = (root.PasswordHash, PasswordHash.Matches(Public, root.PasswordHash));
            }

            return _lastCompared.IsPublic
                ? stored with { Users = stored.Users.SetItem(AccessRecord.Root, root with { PasswordHash = Hash }) }
                : stored;
        }
    }
}
