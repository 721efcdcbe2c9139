using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Maintenance.Doctor;

/// <summary>What each node has to do, as the catalog shares it out, and whether anybody writes the files.</summary>
internal static class NodeFindings
{
    /// <summary>Whether a node has anything to do, and what.</summary>
    public static string WorkOf(CatalogSnapshot catalog, NodeSession node)
    {
        var work = node.Role switch
        {
            NodeSession.StreamingNode =>
                "owns " + Named(catalog.Assignments.Values.Where(a => a.NodeId == node.NodeId).Select(a => a.Channel)),
            NodeSession.DataNode => "writes the files of " + Named(catalog.Assignments.Keys.Where(c => catalog.DataNodeOf(c) == node)),
            NodeSession.QueryNode => FormattableString.Invariant($"serves {ShardsOf(catalog, node)} loaded shards"),
            _ => "unknown role",
        };
        return node.IsLeaving ? $"{work}, is about to stop" : node.Exclusion is { } why ? $"{work}, is excluded: {why}" : work;
    }

    /// <param name="isUp">Whether a coordinator runs: sessions are its own, and outlive it in the metadata.</param>
    public static HealthFinding? OfFiles(CatalogSnapshot catalog, bool isUp) =>
        !isUp || catalog.Collections.IsEmpty || catalog.Sessions.Values.Any(s => s.Role == NodeSession.DataNode)
            ? null
            : HealthFinding.Problem("data nodes", "none is alive", "one or more",
                "start a data node: until then rows stay in the log, which grows until writes are rejected");

    private static int ShardsOf(CatalogSnapshot catalog, NodeSession node) => catalog.Collections.Values
        .Where(c => c is { IsLoaded: true, State: DdlState.Created }).SelectMany(c => c.Channels)
        .Count(c => catalog.ReplicasOf(c).Any(r => r.NodeId == node.NodeId && r.Answers));

    private static string Named(IEnumerable<PChannel> channels) =>
        string.Join(", ", channels) is { Length: > 0 } names ? names : "no log";
}
