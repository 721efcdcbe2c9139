using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Formats;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Quantized;
using MiniMilvus.Index.Quantized.Building;
using MiniMilvus.Index.Vectors;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.DataNode.Indexing;

/// <summary>
/// Finds links that a graph build can reuse: those of the segment's growing graph, or of the segments that it was compacted from. They only
/// save work, so an unreadable graph is logged and skipped.
/// </summary>
internal sealed class EarlierLinks(
    CatalogView catalog, IObjectStore objects, IGrowingGraphs growing, IComputePool compute, ILogger log, IndexRecord index,
    HnswOptions wanted)
{
    public async ValueTask<ReusableLinks> FindAsync(SegmentRecord segment, ContiguousVectors source, bool canMerge, CancellationToken ct) =>
        segment.CompactedFrom.IsEmpty
            ? await OfFlushedAsync(segment, source, ct)
            : new(Merged: canMerge ? await OfCompactedAsync(segment, source, ct) : null);

    private async ValueTask<ReusableLinks> OfFlushedAsync(SegmentRecord segment, ContiguousVectors source, CancellationToken ct)
    {
        try
        {
            return (await growing.ExportAsync(segment, index, ct) ?? await ReadSavedAsync(segment, ct)) is { } taken
                ? await compute.RunAsync(() => Read(taken, source), ct)
                : default;
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            Log.GraphNotUsed(log, segment.Id, e.Message);
            return default;
        }
    }

    private async ValueTask<MergedLinks> OfCompactedAsync(SegmentRecord output, ContiguousVectors source, CancellationToken ct)
    {
        var merged = await compute.RunAsync(() => new MergedLinks(source, wanted), ct);
        var inputs = new Queue<SegmentId>(output.CompactedFrom);
        while (inputs.TryDequeue(out var id))
        {
            if (catalog.Current.FindSegment(output.Collection, id) is not { Rows: > 0 } input)
            {
                continue;
            }

            var file = input.Indexes.FirstOrDefault(i => i.IndexId == index.Id);
            if (file is null && !input.CompactedFrom.IsEmpty)
            {
                input.CompactedFrom.ToList().ForEach(inputs.Enqueue); // It was merged again before it had its index.
                continue;
            }

            try
            {
                await AddAsync(merged, input, file, source, ct);
            }
            catch (Exception e) when (e is not OperationCanceledException)
            {
                Log.GraphNotUsed(log, input.Id, e.Message);
            }
        }

        return merged;
    }

    private async ValueTask AddAsync(
        MergedLinks merged, SegmentRecord input, SegmentIndexRecord? file, ContiguousVectors output, CancellationToken ct)
    {
        var reader = await SegmentReader.OpenAsync(objects, input.ManifestPath, ct);
        var (vectors, vectorView) = await reader.ViewColumnAsync(index.Field, ct);
        using (vectorView)
        {
            var source = await compute.RunAsync(() => ContiguousVectors.Of(output.Space.Metric, vectors), ct);
            if (file is null)
            {
                if ((await OfFlushedAsync(input, source, ct)).Quantized is { } grown)
                {
                    await compute.RunAsync(() => merged.Add(grown, source), ct);
                }

                return;
            }

            var (content, graphView) = await IndexFile.ViewAsync(objects, file.Path, index.Id, reader.Indexed(index.Field), ct);
            using (graphView)
            {
                if (QuantizedGraph.IsQuantizedGraph(content.Span))
                {
                    using var graph = await compute.RunAsync(() => QuantizedGraph.Open(content, source), ct);
                    await compute.RunAsync(() => merged.Add(graph), ct);
                }
            }
        }
    }

    /// <summary>The graph that a query node saved while the segment grew. Used if no query node in this process still has it.</summary>
    private async ValueTask<GrowingGraph?> ReadSavedAsync(SegmentRecord segment, CancellationToken ct)
    {
        var path = ObjectPaths.GrowingGraph(segment.Collection, segment.Partition, segment.Id, index.Field);
        if (await objects.HeadAsync(path, ct) is null)
        {
            return null;
        }

        var (kind, graph) = GrowingGraphFile.Decode(await objects.GetAsync(path, ct), segment.Id, path);
        return kind.Metric == index.Metric && kind.M == wanted.M && kind.EfConstruction >= wanted.EfConstruction ? graph : null;
    }

    private ReusableLinks Read(GrowingGraph taken, ContiguousVectors source)
    {
        if (source.ChecksumOf(Math.Min(source.Count, taken.Rows)) != taken.Checksum)
        {
            throw new InvalidDataException($"expected the first {taken.Rows} of {source.Count} rows, found others");
        }

        return LinkedRows.IsLinkedRows(taken.Links.Span)
            ? new(Quantized: LinkedRows.Read(taken.Links.Span, source, wanted))
            : new(FullPrecision: HnswGraph.ReadBegun(taken.Links.Span, source));
    }
}
