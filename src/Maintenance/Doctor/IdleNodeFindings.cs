using MiniMilvus.Core.Catalog;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Maintenance.Doctor;

/// <summary>Finds nodes without work. A streaming or data node works on whole logs, and a query node on whole replicas of shards.</summary>
internal static class IdleNodeFindings
{
    private const string MoreShards = "give a large collection more shards, with backup and restore --shards";

    public static IEnumerable<HealthFinding> Of(CatalogSnapshot catalog)
    {
        var collections = catalog.Collections.Values.Where(c => c.State == DdlState.Created).ToList();
        var used = collections.SelectMany(c => c.Channels).Select(shard => shard.PChannel).Distinct().ToList();
        var loaded = collections.Where(c => c.IsLoaded).SelectMany(c => c.Channels).ToList();
        var replicas = loaded.SelectMany(shard => catalog.ReplicasOf(shard)).Select(replica => (long?)replica.NodeId).ToList();
        return new[]
        {
            OfLogs(NodeSession.StreamingNode, "streaming nodes", used.Select(log => catalog.AssignmentOf(log)?.NodeId)),
            OfLogs(NodeSession.DataNode, "data nodes", used.Select(log => catalog.DataNodeOf(log)?.NodeId)),
            Find(NodeSession.QueryNode, "query nodes", replicas, _ =>
                ($"loaded shards: {loaded.Count}, replicas: {replicas.Count}",
                    $"raise collection.replica.number for more searches, or {MoreShards}")),
        }.OfType<HealthFinding>();

        HealthFinding? OfLogs(string role, string what, IEnumerable<long?> owners) => Find(role, what, [.. owners], nodes =>
            catalog.Assignments.Count < nodes
                ? ($"logs: {catalog.Assignments.Count}", $"raise Coordinator:PChannels to {nodes} or more, then {MoreShards}")
                : ($"logs with a shard: {used.Count} of {catalog.Assignments.Count}", MoreShards));

        HealthFinding? Find(string role, string what, List<long?> busy, Func<int, (string Cause, string Advice)> explain)
        {
            var nodes = catalog.Sessions.Values.Where(s => s.Role == role && !s.IsLeaving && s.Exclusion is null).ToList();
            var idle = nodes.Count(node => !busy.Contains(node.NodeId));
            if (idle == 0 || idle == nodes.Count)
            {
                return null; // Other findings report a role without any work.
            }

            var (cause, advice) = explain(nodes.Count);
            return HealthFinding.Warning(
                what, $"{idle} of {nodes.Count} are idle; {cause}", "work for every node", $"unless they are spares, {advice}");
        }
    }
}
