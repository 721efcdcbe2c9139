using System.Text.Json;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.ClusterView;
using MiniMilvus.Host;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Maintenance.Doctor;

/// <summary>Asks the running nodes for their faults, for <c>doctor</c>.</summary>
internal sealed class FaultCheck(HostOptions options, IClusterPeers peers)
{
    /// <param name="skipped">Receives a finding for each node that could not be asked.</param>
    public async Task<List<FaultReport>> RunAsync(CatalogSnapshot catalog, Action<HealthFinding> skipped, CancellationToken ct)
    {
        var faults = new List<FaultReport>();
        var nodes = catalog.Sessions.Values.Where(s => s.Role != NodeSession.DataNode).OrderBy(s => s.NodeId);
        foreach (var node in nodes.DistinctBy(s => s.Address))
        {
            try
            {
                var report = ProcessFaults.Parse(node.Address.Length > 0
                    ? (await peers.ReportAsync(node.Address)).Faults
                    : await CacheCheck.AskStandaloneAsync(options, ProcessFaults.JsonPath, ct));
                faults.AddRange(node.Address.Length > 0 || report.Timeline == catalog.Timeline
                    ? report.Faults
                    : throw MiniMilvusException.Unavailable("another server answered"));
            }
            catch (Exception e) when (e is MiniMilvusException or HttpRequestException or JsonException or OperationCanceledException)
            {
                // Not a warning: an embedded database is healthy, but cannot answer.
                ct.ThrowIfCancellationRequested();
                skipped(HealthFinding.Ok($"requests on node {node.NodeId}", $"not checked: {e.Message}; {CacheCheck.HowToReach(node)}"));
            }
        }

        return faults;
    }
}
