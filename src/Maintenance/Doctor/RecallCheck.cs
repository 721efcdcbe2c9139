using System.Text.Json;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.ClusterView;
using MiniMilvus.Host;
using MiniMilvus.LiveView.Cluster;
using MiniMilvus.QueryNode.Recall;
using MiniMilvus.Storage.Catalog;
using static System.FormattableString;

namespace MiniMilvus.Maintenance.Doctor;

/// <summary>Asks the query nodes for the recall that they have measured, and turns it into findings of <c>doctor</c>.</summary>
internal sealed class RecallCheck(HostOptions options, IClusterPeers peers)
{
    public async Task<IReadOnlyList<HealthFinding>> RunAsync(CatalogSnapshot catalog, CancellationToken ct)
    {
        var (findings, reports) = (new List<HealthFinding>(), new List<FieldRecall>());
        foreach (var node in catalog.QueryNodes.DistinctBy(n => n.Address))
        {
            try
            {
                reports.AddRange(RecallReports.Parse(node.Address.Length > 0
                    ? (await peers.ReportAsync(node.Address)).Recall
                    : await CacheCheck.AskStandaloneAsync(options, RecallReports.JsonPath, ct)));
            }
            catch (Exception e) when (e is MiniMilvusException or HttpRequestException or JsonException or OperationCanceledException)
            {
                // Not a warning: an embedded database is healthy, but cannot answer.
                ct.ThrowIfCancellationRequested();
                findings.Add(HealthFinding.Ok($"recall on node {node.NodeId}", $"not checked: {e.Message}; {CacheCheck.HowToReach(node)}"));
            }
        }

        findings.AddRange(RecallReports.Combine(catalog, reports).Select(recall => Describe(recall, catalog)));
        return findings.Count > 0 ? findings : [HealthFinding.Ok("recall", "no sampled searches reported")];
    }

    private static HealthFinding Describe(RecallView recall, CatalogSnapshot catalog)
    {
        var collection = catalog.FindCollection(new CollectionId(recall.CollectionId))!;
        var index = collection.Indexes.First(i => i.Field.Value == recall.FieldId);
        var what = $"recall of {recall.Collection}.{recall.Field}";
        var found = Invariant($"{recall.Recall:0.000} with {index.IndexType}; sampled queries: {recall.Samples}");
        var advice = IndexKind.Of(collection.Schema.Find(index.Field)!, index).Structure switch
        {
            IndexStructure.Lists => "raise nprobe in the search parameters, or use an HNSW index",
            _ => "raise ef in the search parameters, or recreate the index with a larger M and efConstruction",
        };
        return recall.IsLow
            ? HealthFinding.Warning(what, found, Invariant($"at least {RecallView.RecallMin}"), advice)
            : HealthFinding.Ok(what, found);
    }
}
