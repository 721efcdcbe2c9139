using System.Globalization;
using System.Text.Json.Nodes;
using MiniMilvus.Core.Catalog;

namespace MiniMilvus.Proxy.Grpc;

/// <summary>
/// The <c>system_info</c> document of GetMetrics, which Attu displays as its overview. Hardware metrics and times are reported only for
/// the nodes in the process that handles the request; they are not collected from other processes.
/// </summary>
internal sealed class SystemTopology(string version, ProcessStatus? process)
{
    /// <summary>Milvus reports its coordinator as three nodes. They have no sessions, hence the negative ids.</summary>
    private static readonly (long Id, string Type, string Manages)[] s_coordinators =
    [
        (-1, "rootcoord", NodeSession.StreamingNode),
        (-2, "querycoord", NodeSession.QueryNode),
        (-3, "datacoord", NodeSession.DataNode),
    ];

    public string ToJson(IReadOnlyList<NodeSession> sessions)
    {
        List<JsonNode> nodes = [Node(0, "proxy", "", isLocal: true, s_coordinators.Select(c => (c.Id, c.Type)), "forward")];
        foreach (var session in sessions)
        {
            nodes.Add(Node(session.NodeId, session.Role, session.Address, session.Address == process?.SessionAddress, [], ""));
        }

        foreach (var (id, type, manages) in s_coordinators)
        {
            var managed = sessions.Where(s => s.Role == manages).Select(s => (s.NodeId, s.Role));
            nodes.Add(Node(id, type, "", process?.HasCoordinator == true, managed, "manage"));
        }

        return new JsonObject { ["nodes_info"] = new JsonArray([.. nodes]) }.ToJsonString();
    }

    private JsonObject Node(long id, string type, string address, bool isLocal, IEnumerable<(long Id, string Type)> peers, string relation)
    {
        var measured = isLocal ? process : null;
        return new JsonObject
        {
            ["identifier"] = id,
            ["connected"] = new JsonArray([.. peers.Select(peer => new JsonObject
            {
                ["connected_identifier"] = peer.Id, ["type"] = relation, ["target_type"] = peer.Type,
            })]),
            ["infos"] = new JsonObject
            {
                ["id"] = id,
                ["type"] = type,
                ["name"] = id < 0 ? type : $"{type}{id}",
                ["address"] = address,
                ["system_version"] = version,
                ["has_error"] = false, // A node that has failed loses its session and is not listed.
                ["error_reason"] = "",
                ["created_time"] = measured is null ? "" : GoTime(measured.StartedAt, measured.StartedAt),
                ["updated_time"] = measured is null ? "" : GoTime(measured.MeasuredAt, measured.StartedAt),
                ["hardware_infos"] = Hardware(measured, address),
                ["system_configurations"] = new JsonObject(),
                ["system_info"] = new JsonObject
                {
                    ["system_version"] = version,
                    ["build_version"] = version,
                    ["deploy_mode"] = process?.SessionAddress is null or "" ? "STANDALONE" : "DISTRIBUTED",
                },
            },
        };
    }

    private static JsonObject Hardware(ProcessStatus? measured, string address) => measured is null ? new() { ["ip"] = address } : new()
    {
        ["ip"] = address.Length > 0 ? address : measured.Address,
        ["cpu_core_count"] = measured.CpuCores,
        ["cpu_core_usage"] = measured.CpuPercent,
        ["memory"] = measured.Memory.TotalBytes,
        ["memory_usage"] = measured.Memory.UsedBytes,
        ["disk"] = measured.Disk.TotalBytes,
        ["disk_usage"] = measured.Disk.UsedBytes,
    };

    /// <summary>Clients parse the format of Go's <c>time.Time.String</c>, which ends with the seconds since the process started.</summary>
    private static string GoTime(DateTimeOffset time, DateTimeOffset start) => string.Create(
        CultureInfo.InvariantCulture, $"{time.UtcDateTime:yyyy-MM-dd HH:mm:ss.fff} +0000 UTC m=+{(time - start).TotalSeconds:F3}");
}
