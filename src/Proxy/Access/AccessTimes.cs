using System.Collections.Immutable;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Proxy.Access;

// A user reads a collection through a chain of links, each of which has the timestamp at which it was made:
//
//   ann ─ 40 ─► role ─ 10 ─► grant of the group "watch" ─ 20 ─► Query ─► on the alias "current" ─ 30 ─► books
//       joined       granted                        added                                     pointed
//
// The chain holds since its newest link, here 40. With several chains, the oldest counts. A change stamps only the links that it adds,
// so it does not affect the other chains. Links that an earlier release stored have the timestamp 0.

/// <summary>The timestamp from which the caller may read the history of a collection (C7).</summary>
internal delegate Timestamp ReadableSince(CollectionRecord collection);

/// <summary>Records when each access begins. Both Query and Search count as reading, because both return rows.</summary>
internal static class AccessTimes
{
    private static readonly string[] s_reading = ["Query", "Search"];

    /// <summary>Gives the links that a change adds the current timestamp, and the others the one that they had.</summary>
    public static AccessRecord Stamp(AccessRecord before, AccessRecord after, Timestamp now)
    {
        var earlierGrants = before.Grants.ToLookup(grant => (grant.Role, grant.Database, grant.ObjectName));
        var groups = Carry(ReadingGroups(before), before.GroupReadsSince, ReadingGroups(after), now);
        return after with
        {
            Users = after.Users.ToImmutableSortedDictionary(user => user.Key, user => StampUser(user.Key, user.Value)),
            Grants = [.. after.Grants.Select(grant => grant with { Since = SinceOf(grant) })],
            GroupReadsSince = groups,
        };

        UserRecord StampUser(string name, UserRecord user)
        {
            var earlier = before.Users.GetValueOrDefault(name);
            var hadRoles = earlier?.Roles.Add(AccessRecord.PublicRole) ?? [];
            return user with { MemberSince = Carry(hadRoles, earlier?.MemberSince, user.Roles.Add(AccessRecord.PublicRole), now) };
        }

        ulong SinceOf(GrantRecord grant)
        {
            var siblings = earlierGrants[(grant.Role, grant.Database, grant.ObjectName)];
            if (siblings.FirstOrDefault(sibling => sibling.Identity() == grant.Identity()) is { } same)
            {
                return same.Since;
            }

            // A role that exchanges Query for CollectionReadOnly keeps its access.
            var inherited = Reads(after, grant) ? siblings.Min(sibling => ReadsSince(before, sibling)) : null;
            return inherited ?? now.Value;
        }
    }

    /// <summary>Zero if no grant lets the user read the collection; the request is then denied for that reason.</summary>
    /// <param name="grants">Those of the user's roles.</param>
    public static Timestamp Find(
        AccessRecord access, UserRecord? user, IEnumerable<GrantRecord> grants, CollectionRecord collection, CatalogSnapshot snapshot)
    {
        var oldest = Timestamp.Max;
        foreach (var grant in grants)
        {
            if (NamesSince(grant, collection, snapshot) is { } named && ReadsSince(access, grant) is { } granted)
            {
                var joined = user?.MemberSince?.GetValueOrDefault(grant.Role) ?? 0;
                var since = Timestamp.Later(named, new Timestamp(Math.Max(granted, joined)));
                oldest = since < oldest ? since : oldest;
            }
        }

        if (oldest == Timestamp.Max)
        {
            return Timestamp.Zero;
        }

        // The files of a fork have rows that its source had deleted.
        return collection.Restored is null ? oldest : Timestamp.Later(oldest, collection.CreatedAt);
    }

    /// <summary>Since when the names in a grant have led to the collection; null if they do not.</summary>
    private static Timestamp? NamesSince(GrantRecord grant, CollectionRecord collection, CatalogSnapshot snapshot)
    {
        var isAnyDatabase = grant.Database == Privileges.All;
        if (!isAnyDatabase && grant.Database != collection.Database)
        {
            return null;
        }

        if (grant.ObjectName == Privileges.All)
        {
            return isAnyDatabase ? Timestamp.Zero : collection.MovedAt;
        }

        if (grant.ObjectName == collection.Name)
        {
            return isAnyDatabase ? collection.RenamedAt : Timestamp.Zero; // A rename rewrites the grants that name a database.
        }

        var alias = snapshot.Aliases.GetValueOrDefault((collection.Database, grant.ObjectName));
        return alias?.Collection == collection.Id ? alias.CreatedAt : null;
    }

    private static bool Reads(AccessRecord access, GrantRecord grant) =>
        s_reading.Any(privilege => Privileges.Includes(access, grant, privilege));

    private static ulong? ReadsSince(AccessRecord access, GrantRecord grant) =>
        Reads(access, grant) ? Math.Max(grant.Since, access.GroupReadsSince?.GetValueOrDefault(grant.Privilege) ?? 0) : null;

    private static ImmutableSortedSet<string> ReadingGroups(AccessRecord access) =>
        [.. access.PrivilegeGroups.Where(group => group.Value.Overlaps(s_reading)).Select(group => group.Key)];

    /// <summary>The timestamps of a set of names after a change. Null if none has one.</summary>
    private static ImmutableSortedDictionary<string, ulong>? Carry(
        ImmutableSortedSet<string> before, ImmutableSortedDictionary<string, ulong>? times, ImmutableSortedSet<string> after, Timestamp now)
    {
        var kept = (times ?? ImmutableSortedDictionary<string, ulong>.Empty).RemoveRange(before.Except(after));
        var all = kept.SetItems(after.Except(before).Select(name => KeyValuePair.Create(name, now.Value)));
        return all.IsEmpty ? null : all;
    }
}
