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
/// Finds existing HNSW links (graph edges) that an index build can reuse. They come from the graph built while the segment was growing or,
/// for a compaction output, from the graphs of its inputs. Reuse is only an optimization, so an unreadable graph is logged and skipped.
/// </summary>
internal sealed class ReusableGraphFinder(
    CatalogView catalog, IObjectStore objects, IGrowingGraphs growing, IComputePool compute, ILogger log, IndexRecord index,
    HnswOptions buildOptions)
{
    public async ValueTask<ReusableLinks> FindAsync(SegmentRecord segment, ContiguousVectors source, bool canMerge, CancellationToken ct) =>
        segment.CompactedFrom.IsEmpty
            ? await FromGrowingGraphAsync(segment, source, ct)
            : new(Merged: canMerge ? await FromCompactionInputsAsync(segment, source, ct) : null);

    private async ValueTask<ReusableLinks> FromGrowingGraphAsync(SegmentRecord segment, ContiguousVectors source, CancellationToken ct)
    {
        try
        {
            return (await growing.ExportAsync(segment, index, ct) ?? await ReadSavedAsync(segment, ct)) is { } exported
                ? await compute.RunAsync(() => VerifyAndDecode(exported, source), ct)
                : default;
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            Log.GraphNotUsed(log, segment.Id, e.Message);
            return default;
        }
    }

    private async ValueTask<MergedLinks> FromCompactionInputsAsync(SegmentRecord output, ContiguousVectors source, CancellationToken ct)
    {
        var merged = await compute.RunAsync(() => new MergedLinks(source, buildOptions), ct);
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
                // This input is itself a compaction output that was never indexed, so use the graphs of its own inputs.
                input.CompactedFrom.ToList().ForEach(inputs.Enqueue);
                continue;
            }

            try
            {
                await AddInputGraphAsync(merged, input, file, source, ct);
            }
            catch (Exception e) when (e is not OperationCanceledException)
            {
                Log.GraphNotUsed(log, input.Id, e.Message);
            }
        }

        return merged;
    }

    private async ValueTask AddInputGraphAsync(
        MergedLinks merged, SegmentRecord input, SegmentIndexRecord? file, ContiguousVectors output, CancellationToken ct)
    {
        var reader = await SegmentReader.OpenAsync(objects, input.ManifestPath, ct);
        var (vectors, vectorView) = await reader.ViewColumnAsync(index.Field, ct);
        using (vectorView)
        {
            var source = await compute.RunAsync(() => ContiguousVectors.Of(output.Space.Metric, vectors), ct);
            if (file is null)
            {
                var links = await FromGrowingGraphAsync(input, source, ct);
                links.FullPrecision?.Free(); // Only quantized graphs can be merged.
                if (links.Quantized is { } growingLinks)
                {
                    await compute.RunAsync(() => merged.Add(growingLinks, source), ct);
                }

                return;
            }

            var (content, graphView) = await IndexFile.ViewAsync(objects, file.Path, index.Id, reader.Indexed(index.Field), ct);
            using (graphView)
            {
                if (QuantizedGraph.IsQuantizedGraph(content.Span) && !OpenedIndex.IsObsolete(content.Span))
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
        return kind.Metric == index.Metric && kind.M == buildOptions.M && kind.EfConstruction >= buildOptions.EfConstruction ? graph : null;
    }

    private ReusableLinks VerifyAndDecode(GrowingGraph exported, ContiguousVectors source)
    {
        if (source.ChecksumOf(Math.Min(source.Count, exported.Rows)) != exported.Checksum)
        {
            throw new InvalidDataException($"the graph's {exported.Rows} rows are not a prefix of the segment's {source.Count} rows");
        }

        return LinkedRows.IsLinkedRows(exported.Links.Span)
            ? new(Quantized: LinkedRows.View(exported.Links, source, buildOptions))
            : new(FullPrecision: HnswGraph.ReadBegun(exported.Links.Span, source));
    }
}
