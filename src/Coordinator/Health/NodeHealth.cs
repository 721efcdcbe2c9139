using Microsoft.Extensions.Logging;
using MiniMilvus.Coordinator.Sessions;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Coordinator.Health;

/// <summary>
/// Moves work away from nodes that are alive but cannot do it (decision 31). On every tick it computes the <see cref="HealthySet"/> from
/// the link reports. A node that stays outside the set is <i>excluded</i>, provided that a node of its role is inside. An excluded node
/// keeps its session and continues to report, and is readmitted after a <see cref="Probation"/>.
/// </summary>
internal sealed class NodeHealth(
    LinkTable links, SessionRegistry sessions, NodeMembership nodes, TimeSpan timeout, TimeProvider time, ILogger logger)
{
    /// <summary>Processes notice a shared fault at different times, so a decision waits this much longer while a link is late.</summary>
    private static readonly TimeSpan s_settleTime = 3 * Link.Tick;

    private readonly TaskCompletionSource _firstReport = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Dictionary<(long Id, string Role), Standing> _standings = [];
    private volatile Dictionary<long, Verdict> _verdicts = [];

    public LinkTable Links => links;

    /// <summary>The peers that this leader is cut off from, if more roles could work under a leader that is not.</summary>
    public IReadOnlyList<Peer> Missing { get; private set; } = [];

    public Verdict? Report(LinkReport report)
    {
        links.Add(report);
        _firstReport.TrySetResult();
        return VerdictOf(report);
    }

    public Verdict? VerdictOf(LinkReport report) => _verdicts.GetValueOrDefault(report.Process);

    /// <summary>Runs until cancelled. A server without links sets no timer.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        sessions.Records.Where(s => s.Address.Length > 0).ToList().ForEach(links.Expect);
        await _firstReport.Task.WaitAsync(ct);
        while (true)
        {
            await Task.Delay(Link.Tick, time, ct);
            await AdvanceAsync(ct);
        }
    }

    /// <summary>Counts one tick. A change that cannot be stored is repeated on the next one.</summary>
    public async Task AdvanceAsync(CancellationToken ct)
    {
        try
        {
            foreach (var (node, exclusion) in Decide())
            {
                await nodes.SetExclusionAsync(node, exclusion, ct);
            }
        }
        catch (MiniMilvusException e)
        {
            Log.ExclusionPostponed(logger, e.Message);
        }
    }

    private static bool HasSession(string role) => role is not (Peer.ProxyRole or NodeIdentity.Coordinator);

    /// <returns>The state that each reporting node should have. Readmissions come first, so that the work has somewhere to go.</returns>
    private List<(long Node, string? Exclusion)> Decide()
    {
        links.Advance();
        var (reports, records) = (links.Fresh, sessions.Records);
        var processes = FindMembers(reports, records);
        var healthy = HealthySet.Of(processes.Keys);
        var patience = reports.Exists(r => r.Links.Any(l => l is { IsLate: true, IsBroken: false })) ? timeout + s_settleTime : timeout;
        var verdicts = FindUnreachableLogStores(reports);
        var decided = new List<(long Node, string? Exclusion)>();
        foreach (var (member, process) in processes)
        {
            var standing = _standings[(member.Id, member.Role)];
            var problem = healthy.Contains(member) ? null : HealthySet.Explain(member, healthy);
            var others = healthy.FindAll(m => m.Role == member.Role && m != member);
            standing.Outside = problem is null ? TimeSpan.Zero : standing.Outside + Link.Tick;
            standing.Replaceable = problem is null || others.Count == 0 ? TimeSpan.Zero : standing.Replaceable + Link.Tick;
            if (member.IsExcluded && (problem is not null || member.Lost != LostStores.None))
            {
                standing.Probation.Restart();
            }

            var isNeeded = others.TrueForAll(m => m.IsExcluded)
                && !records.Exists(s => s.Role == member.Role && s.AcceptsWork && !reports.Exists(r => r.Nodes.Contains(s.NodeId)));

            if (problem is null && (standing.Probation.IsOver || isNeeded))
            {
                standing.Exclusion = null;
            }
            else if (!member.IsExcluded && standing.Replaceable >= patience)
            {
                standing.Exclusion = problem;
                standing.Probation.Begin();
            }

            if (standing.Exclusion is { } exclusion)
            {
                problem ??= LinkReport.Describe(member.Lost) ?? $"on probation (was: {exclusion})";
                verdicts[process] = new Verdict(problem, IsReplaceable: others.Count > 0);
            }
            else if (standing.Outside >= patience)
            {
                verdicts.TryAdd(process, new Verdict(problem!, IsReplaceable: false));
            }

            if (HasSession(member.Role))
            {
                decided.Add((member.Id, standing.Exclusion));
            }
        }

        (_verdicts, Missing) = (verdicts, FindMissing([.. processes.Keys]));
        return [.. decided.OrderBy(d => d.Exclusion is not null)];
    }

    /// <returns>The process of each member. A node that is starting or stopping is not a member, because it cannot take work.</returns>
    private Dictionary<Member, long> FindMembers(List<LinkReport> reports, List<NodeSession> records)
    {
        var members = new Dictionary<Member, long>();
        var known = records.Select(s => s.NodeId).Concat(reports.Select(r => r.Process)).ToHashSet();
        _standings = _standings.Where(s => known.Contains(s.Key.Id)).ToDictionary();
        foreach (var (report, role) in reports.SelectMany(r => r.Roles.Select(role => (r, role))))
        {
            var session = records.Find(s => s.Role == role && !s.IsLeaving && report.Nodes.Contains(s.NodeId));
            if (session is null && HasSession(role))
            {
                continue;
            }

            var id = session?.NodeId ?? report.Process;
            if (!_standings.TryGetValue((id, role), out var standing))
            {
                _standings[(id, role)] = standing = new Standing(new Probation(time)) { Exclusion = session?.Exclusion };
                if (standing.Exclusion is not null)
                {
                    standing.Probation.Begin(); // The previous leader excluded it, and its callers may not have reported yet.
                }
            }

            var (self, unreachable) = (new Peer(role, report.Address), report.UnreachableFor(role).ToHashSet());
            members[new Member(id, self, report.StoresLostBy(role), unreachable, standing.Exclusion is not null)] = report.Process;
        }

        return members;
    }

    /// <summary>Log writers avoid such a store on their own, so it is only told about its problem.</summary>
    private static Dictionary<long, Verdict> FindUnreachableLogStores(List<LinkReport> reports) => (
        from store in reports.SelectMany(r => r.Links).Where(l => l.To.Role == NodeIdentity.LogStore).GroupBy(l => l.To.Address)
        where store.All(l => l.IsBroken)
        join report in reports on store.Key equals report.Address
        select report.Process).ToDictionary(process => process, _ => new Verdict("unreachable from all nodes", IsReplaceable: false));

    private List<Peer> FindMissing(List<Member> members)
    {
        if (members.Find(m => m.Role == NodeIdentity.Coordinator) is not { } leader)
        {
            return [];
        }

        var working = HealthySet.CountRoles(members);
        var silent = from report in links.Silent
                     from role in report.Roles
                     let unreachable = report.UnreachableFor(role).ToHashSet()
                     select new Member(report.Process, new Peer(role, report.Address), report.StoresLostBy(role), unreachable);
        return
        [
            .. silent.Where(m => WouldHelp(m.Self, [m])).Select(m => m.Self).Union(leader.Unreachable.Where(peer => WouldHelp(peer, []))),
        ];

        bool WouldHelp(Peer peer, Member[] returning) => peer == Peer.Bucket
            ? members.Exists(m => HasSession(m.Role) && !m.Lost.HasFlag(LostStores.Bucket))
            : working < HealthySet.CountRoles(
                [.. members.Except([leader]), .. returning, leader with { Unreachable = leader.Unreachable.Except([peer]).ToHashSet() }]);
    }

    private sealed record Standing(Probation Probation)
    {
        /// <summary>How long the member has been outside the healthy set.</summary>
        public TimeSpan Outside { get; set; }

        /// <summary>The latest part of that time in which another member of its role was inside.</summary>
        public TimeSpan Replaceable { get; set; }

        public string? Exclusion { get; set; }
    }
}
