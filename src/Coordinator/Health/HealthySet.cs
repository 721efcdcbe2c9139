using MiniMilvus.Core.Catalog;

namespace MiniMilvus.Coordinator.Health;

/// <summary>One role of one process.</summary>
/// <param name="Id">The node id, or the process id for a proxy or the coordinator, which have no session.</param>
internal sealed record Member(long Id, Peer Self, LostStores Lost, IReadOnlySet<Peer> Unreachable, bool IsExcluded = false)
{
    public string Role => Self.Role;

    public bool ConflictsWith(Member other) => Unreachable.Contains(other.Self) || other.Unreachable.Contains(Self);
}

// A broken link does not say which of its ends is at fault, so the question is which members can work together:
//
//   proxy 1 ──x── streaming 1      Streaming node 1 has two conflicts, and each proxy has one. It is left out.
//   proxy 2 ──x── streaming 1
//
//   proxy 1 ──x── streaming 1      Proxy 1 has two conflicts. It is left out, and no channel moves.
//   proxy 1 ──x── streaming 2
//
// Links are probed whether or not they carry work, so moving work does not change the answer. That is why work cannot circle.

/// <summary>Chooses members with no broken link between them: first one of each role, then as many others as fit.</summary>
internal static class HealthySet
{
    /// <summary>
    /// In a tie, the earlier role stays. The cluster cannot move a proxy's clients, and a move of channels pauses writes, whereas a move of
    /// shards or flushes does not.
    /// </summary>
    private static readonly string[] s_roles =
        [Peer.ProxyRole, NodeIdentity.Coordinator, NodeSession.StreamingNode, NodeSession.QueryNode, NodeSession.DataNode];

    public static List<Member> Of(IEnumerable<Member> members)
    {
        // The loss of a store counts only against a member that is worse off than another of its role.
        var fit = members.GroupBy(m => m.Role).SelectMany(role => role.GroupBy(m => m.Lost).MinBy(g => g.Key)!).ToList();
        var conflicts = fit.ToDictionary(m => m, m => fit.Count(m.ConflictsWith));
        var preferred = fit.OrderBy(m => (m.IsExcluded, conflicts[m], Array.IndexOf(s_roles, m.Role), m.Id)).ToList();

        // No later member of a role can be a better choice than one without conflicts, which keeps the search small.
        var choices = preferred.GroupBy(m => m.Role).OrderBy(role => role.Key != NodeSession.StreamingNode)
            .Select(role => role.Take(role.TakeWhile(m => conflicts[m] > 0).Count() + 1).ToArray());
        var chosen = OneOfEach([.. choices], []);
        foreach (var member in preferred)
        {
            if (!chosen.Exists(other => other == member || other.ConflictsWith(member)))
            {
                chosen.Add(member);
            }
        }

        return chosen;
    }

    /// <summary>The number of roles that can work.</summary>
    public static int CountRoles(IEnumerable<Member> members) =>
        Of(members.Where(m => m.Lost == LostStores.None)).DistinctBy(m => m.Role).Count();

    /// <summary>Says why a member is not in the set.</summary>
    public static string Explain(Member member, List<Member> healthy) => LinkReport.Describe(member.Lost)
        ?? (healthy.Find(other => member.Unreachable.Contains(other.Self)) is { } callee
            ? $"cannot reach {callee.Self}"
            : $"unreachable from {healthy.First(member.ConflictsWith).Self}");

    /// <summary>Extends the choice to as many of the roles as possible, by backtracking.</summary>
    private static List<Member> OneOfEach(ReadOnlySpan<Member[]> roles, List<Member> chosen)
    {
        if (roles.IsEmpty)
        {
            return chosen;
        }

        var best = chosen;
        foreach (var member in roles[0].Where(m => !chosen.Exists(m.ConflictsWith)))
        {
            best = Larger(best, OneOfEach(roles[1..], [.. chosen, member]));
            if (best.Count == chosen.Count + roles.Length)
            {
                return best;
            }
        }

        return Larger(best, OneOfEach(roles[1..], chosen));

        static List<Member> Larger(List<Member> first, List<Member> second) => second.Count > first.Count ? second : first;
    }
}
