namespace MiniMilvus.Core.Catalog;

/// <summary>
/// Up to release 0.8.0, the role public began with three grants that let a user describe the collections of its neighbors. Catalogs and
/// backups of those releases have them, and they are left out when read. An administrator's grant of the same kind has a timestamp.
/// </summary>
public static class InitialGrants
{
    /// <summary>Whether a grant is one of the three, or an administrator's that says the same.</summary>
    public static bool Match(GrantRecord grant) => grant is { Role: AccessRecord.PublicRole, Database: "*", ObjectName: "*" }
        and ({ Object: "Global", Privilege: "DescribeCollection" or "ListAliases" } or { Object: "Collection", Privilege: "IndexDetail" });

    /// <summary>The next change of the record stores the result.</summary>
    public static AccessRecord RemoveFrom(AccessRecord access) =>
        access with { Grants = access.Grants.RemoveAll(grant => grant.Since == 0 && Match(grant)) };
}
