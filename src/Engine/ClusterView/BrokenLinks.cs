using MiniMilvus.Coordinator.Health;
using MiniMilvus.Core.Catalog;
using MiniMilvus.LiveView.Cluster;

namespace MiniMilvus.Engine.ClusterView;

/// <summary>Adds the contents of the link reports to a snapshot.</summary>
internal static class BrokenLinks
{
    public static ClusterSnapshot AddTo(ClusterSnapshot snapshot, NodeHealth health)
    {
        var reports = health.Links.Fresh;
        var broken = from report in reports
                     from role in report.Roles
                     from peer in report.UnreachableFor(role)
                     where peer == Peer.Bucket || snapshot.Nodes.Any(n => n.Address == peer.Address && n.State != NodeView.Down)
                     orderby role, report.Address
                     select new BrokenLink(new(role, report.Address), new(peer.Role, peer.Address));
        var silent = health.Links.Silent.Select(r => new NodeIdentity(r.Roles is [var role, ..] ? role : NodeIdentity.LogStore, r.Address));
        return snapshot with
        {
            Nodes = [.. snapshot.Nodes.Select(node => node with { Problem = ProblemOf(node) })],
            BrokenLinks = broken.ToList() is { Count: > 0 } links ? links : null,
            Silent = silent.ToList() is { Count: > 0 } processes ? processes : null,
        };

        string? ProblemOf(NodeView node) =>
            reports.Find(r => node.Id is { } id ? r.Nodes.Contains(id) : r.Address == node.Address) is { } report
                ? LinkReport.Describe(report.StoresLostBy(node.Role)) ?? health.VerdictOf(report)?.Problem
                : null;
    }
}
