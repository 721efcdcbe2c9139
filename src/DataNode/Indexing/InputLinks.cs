using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Quantized;
using MiniMilvus.Index.Quantized.Building;
using MiniMilvus.Index.Vectors;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.DataNode.Indexing;

/// <summary>
/// The links that a compacted segment has already. Its rows lie in the order of their ticks, so it begins with those of its oldest input,
/// unless that has lost some. Where a collection grows, the oldest is the largest.
/// </summary>
internal sealed class InputLinks(CatalogView catalog, IObjectStore objects, IComputePool compute)
{
    /// <returns>Null where that input is gone, has no graph of codes, or other rows.</returns>
    public async ValueTask<LinkedRows?> ReadAsync(
        SegmentRecord output, ContiguousVectors source, IndexRecord index, HnswOptions wanted, CancellationToken ct)
    {
        var oldest = catalog.Current.FindSegment(output.Collection, output.CompactedFrom[0]);
        if (oldest?.Indexes.FirstOrDefault(i => i.IndexId == index.Id) is not { } file || oldest.Rows > output.Rows)
        {
            return null;
        }

        var reader = await SegmentReader.OpenAsync(objects, oldest.ManifestPath, ct);
        var (content, graphView) = await IndexFile.ViewAsync(objects, file.Path, index.Id, reader.Indexed(index.Field), ct);
        using (graphView)
        {
            if (!QuantizedGraph.IsQuantizedGraph(content.Span))
            {
                return null;
            }

            var (vectors, vectorView) = await reader.ViewVectorsAsync(index.Field, ct);
            using (vectorView)
            {
                return await compute.RunAsync(
                    () =>
                    {
                        using var graph = QuantizedGraph.Open(
                            content, new ContiguousVectors(source.Space, vectors.Values) { Valid = vectors.Valid });
                        return SealedLinks.Take(graph, source, wanted);
                    },
                    ct);
            }
        }
    }
}
