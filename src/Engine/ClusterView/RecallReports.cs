using System.Text.Json;
using MiniMilvus.Core;
using MiniMilvus.LiveView.Cluster;
using MiniMilvus.QueryNode.Recall;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Engine.ClusterView;

/// <summary>Combines the recall that the query nodes have measured, for the cluster view and for <c>doctor</c>.</summary>
internal static class RecallReports
{
    public const string JsonPath = "/metrics/recall";

    /// <param name="json">Empty if the node does not measure recall.</param>
    public static FieldRecall[] Parse(string? json) =>
        string.IsNullOrEmpty(json) ? [] : JsonSerializer.Deserialize(json, StatisticsJson.Default.FieldRecallArray) ?? [];

    public static IEnumerable<RecallView> Combine(CatalogSnapshot catalog, IEnumerable<FieldRecall> reports) =>
        from nodes in reports.GroupBy(r => (r.Collection, r.Field, r.CreatedAt)).OrderBy(g => g.Key)
        let collection = catalog.FindCollection(new CollectionId(nodes.Key.Collection))
        where collection?.CreatedAt.Value == nodes.Key.CreatedAt
        from index in collection.Indexes
        where index.Field.Value == nodes.Key.Field
        let samples = nodes.Sum(r => r.Samples)
        select new RecallView(nodes.Key.Collection, nodes.Key.Field, samples, nodes.Sum(r => r.Recall * r.Samples) / samples)
        {
            Collection = ShardStatus.NameOf(collection),
            Field = collection.Schema.Find(index.Field)?.Name,
        };
}
