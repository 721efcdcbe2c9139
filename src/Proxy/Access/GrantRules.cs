using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Proxy.Access;

/// <summary>Rejects a grant that would allow more, or something else, than it says.</summary>
internal static class GrantRules
{
    private const int NameLengthMax = 255;

    /// <param name="type">The object type of a v1 request; null for a v2 request, which names none.</param>
    public static void Check(AccessRecord access, string privilege, string? type, string database, string name)
    {
        CheckName("database", database);
        CheckName("object", name);
        var members = Privileges.MembersOf(access, privilege);
        if (members is null && privilege != Privileges.All && !Privileges.Levels.ContainsKey(privilege))
        {
            throw MiniMilvusException.Invalid($"not found the privilege name[{privilege}]");
        }

        if (type is null)
        {
            foreach (var member in Privileges.IsV1Group(access, privilege) ? [] : members?.ToArray() ?? [privilege])
            {
                CheckLevel(privilege, member, database, name);
            }

            return;
        }

        var hasOneType = members is null ? privilege != Privileges.All : Privileges.IsV1Group(access, privilege);
        if (hasOneType && Privileges.ObjectOf(privilege) is var expected && type != expected)
        {
            throw MiniMilvusException.Invalid(
                $"not found the privilege name[{privilege}] in object[{type}]: expected the object type {expected}");
        }

        if (type == RpcNeed.Global && name != Privileges.All)
        {
            throw MiniMilvusException.Invalid(
                $"{privilege} on the object type {type} applies to every collection: expected '*' as the object name, found '{name}'");
        }
    }

    /// <summary>The members of a custom group share one level, so that a grant of the group has one meaning.</summary>
    public static void CheckGroup(string group, IEnumerable<string> members)
    {
        if (members.Where(Privileges.Levels.ContainsKey).DistinctBy(m => Privileges.Levels[m]).ToList() is [var first, var second, ..])
        {
            throw MiniMilvusException.Invalid($"privilege group [{group}]: privileges are not the same privilege level: "
                + $"found {first} ({Privileges.Levels[first]}) and {second} ({Privileges.Levels[second]})");
        }
    }

    private static void CheckName(string what, string name)
    {
        if (name.Length > NameLengthMax)
        {
            throw MiniMilvusException.Invalid($"{what} name: expected at most {NameLengthMax} characters, found {name.Length}");
        }

        if (name.Length > 1 && name.Contains(Privileges.All, StringComparison.Ordinal))
        {
            throw MiniMilvusException.Invalid($"{what} name: expected a name or '*', found '{name}'; patterns are not supported");
        }
    }

    private static void CheckLevel(string granted, string privilege, string database, string name)
    {
        var level = Privileges.Levels.GetValueOrDefault(privilege, PrivilegeLevel.Collection);
        var isServerWide = level == PrivilegeLevel.Cluster
            && !RpcTable.Needs.Values.Any(n => n.Privilege == privilege && n.Scope == GrantScope.Database);
        if ((level != PrivilegeLevel.Collection && name != Privileges.All) || (isServerWide && database != Privileges.All))
        {
            throw MiniMilvusException.Invalid($"{granted} is a privilege of the {level} level: "
                + $"expected '*' as collection{(isServerWide ? " and as database" : "")}, found '{name}' in '{database}'");
        }
    }
}
