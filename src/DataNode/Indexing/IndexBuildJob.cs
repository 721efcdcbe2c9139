using System.Buffers;
using Microsoft.Extensions.Logging;
using MiniMilvus.Analysis;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Texts;
using MiniMilvus.Core.Time;
using MiniMilvus.DataNode.Channels;
using MiniMilvus.DataNode.Garbage;
using MiniMilvus.Index.Cold;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Ivf;
using MiniMilvus.Index.Postings;
using MiniMilvus.Index.Quantized.Building;
using MiniMilvus.Index.Vectors;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.DataNode.Indexing;

/// <summary>
/// Station 18: builds an index of a flushed segment on the compute pool, writes it as a checksummed file, and commits it. A
/// graph build reuses an existing graph of the same rows where possible (<see cref="EarlierLinks"/>).
/// </summary>
internal sealed class IndexBuildJob(CatalogView catalog, IObjectStore objects, IGrowingGraphs growing, IComputePool compute,
    LiveAttempts live, MemoryBudget memory, Retry retry, TimeProvider time, IStationSink stations, Metrics metrics, ILogger log,
    DataNodeOptions options)
{
    /// <summary>Returns when the index is committed or is no longer needed.</summary>
    public async Task BuildAsync(MissingIndex missing, CancellationToken ct)
    {
        var (lease, owner, segment, index) = missing;
        var began = time.GetTimestamp();
        try
        {
            var reader = await SegmentReader.OpenAsync(objects, segment.ManifestPath, ct);
            var (content, reusedRows, cold) = MatchIndexes.IsMatchIndex(index.Id)
                ? (await IndexTextAsync(reader, owner.Schema.Find(index.Field)!, ct), 0, default)
                : await IndexVectorsAsync(reader, missing, ct);
            var rows = (int)segment.Rows;

            using var underway = live.Begin();
            var attempt = underway.Is(await lease.AllocateIdAsync(ct));
            var path = ObjectPaths.IndexFile(segment.Collection, segment.Partition, segment.Id, index.Id, attempt);
            var bytes = await IndexFile.WriteAsync(
                objects, path, index.Id, reader.Indexed(index.Field), content, ct);
            content = default; // Frees the index before a query node maps its file.
            memory.Released(bytes);
            var record = new SegmentIndexRecord(index.Id, index.Field, path, bytes);
            if (!cold.File.IsEmpty)
            {
                await objects.PutAsync(ObjectPaths.ColdIndexOf(path), new ReadOnlySequence<byte>(cold.File), PutCondition.Always, ct);
                record = record with { ColdHeadBytes = cold.HeadBytes, ColdBytes = cold.File.Length };
            }

            await lease.CommitAsync(new CommitIndex(segment.Channel, lease.Term, segment.Id, record), ct);
            Log.IndexBuilt(log, segment.Id, index.Id, rows, reusedRows, bytes);
            metrics.IndexBuilt(time.GetElapsedTime(began));
            if (stations.IsEnabled)
            {
                stations.Emit(new StationEvent(
                    Station.IndexBuilt, segment.Channel.Name, segment.MaxTick, segment.End, rows) { Segment = segment.Id });
            }
        }
        catch (MiniMilvusException e) when (e.Kind is ErrorKind.NotFound or ErrorKind.Conflict)
        {
            var snapshot = await retry.RunAsync("reading the catalog", catalog.RefreshAsync, ct);
            var now = snapshot.FindSegment(segment.Collection, segment.Id);
            // A drop deletes files before catalog records, so a missing file is corruption only if no drop is in progress.
            var isWanted = snapshot.FindCollection(segment.Collection) is { State: DdlState.Created } collection
                && collection.Partitions.Any(p => p.Id == segment.Partition && p.State != DdlState.Dropping);
            if (isWanted && now is { State: SegmentState.Flushed } && now.ManifestPath == segment.ManifestPath)
            {
                throw MiniMilvusException.Corrupted(
                    $"segment {segment.Id}: the catalog references {segment.ManifestPath}, but: {e.Message}", e);
            }

            Log.IndexUnwanted(log, segment.Id, index.Id, e.Message); // The segment was dropped or compacted meanwhile.
        }
    }

    private async Task<ReadOnlyMemory<byte>> IndexTextAsync(SegmentReader reader, FieldSchema field, CancellationToken ct)
    {
        TextAnalyzer analyzer;
        try
        {
            analyzer = FieldAnalyzers.DefaultOf(field);
        }
        catch (MiniMilvusException e)
        {
            // Older releases stored parameters that they did not support. That must fail this build, not the node.
            throw new NotSupportedException(e.Message, e);
        }

        return await TextPostingsWriter.BuildAsync((StringColumn)await reader.ReadColumnAsync(field.Id, ct), analyzer, compute, ct);
    }

    private async Task<(ReadOnlyMemory<byte> Content, int ReusedRows, (ReadOnlyMemory<byte> File, int HeadBytes) Cold)> IndexVectorsAsync(
        SegmentReader reader, MissingIndex missing, CancellationToken ct)
    {
        var (_, owner, segment, index) = missing;
        var (vectors, view) = await reader.ViewColumnAsync(index.Field, ct);
        using (view) // A started pool job always finishes before its task completes, so none outlives the view.
        {
            if (vectors is SparseVectorColumn sparse)
            {
                return (await PostingFile.BuildAsync(sparse.Values, compute, ct), 0, default);
            }

            var source = ContiguousVectors.Of(index.Metric, vectors);
            // The cold index comes first, so that its training sample is not in memory together with the graph.
            var cold = options.WritesColdIndexes && (options.WritesSmallColdIndexes || ColdIndexBuilder.Serves(source))
                ? await ColdIndexBuilder.BuildAsync(source, reader.Indexed(index.Field).Checksum, compute, options.IndexThreads, ct)
                : default;
            var (content, reusedRows) = await BuildAsync(source, segment, index, IndexPlan.Of(owner.Schema, index), ct);
            return (content, reusedRows, cold);
        }
    }

    /// <returns>The serialized index and the number of rows reused from an existing graph.</returns>
    private async Task<(ReadOnlyMemory<byte> Content, int ReusedRows)> BuildAsync(
        ContiguousVectors source, SegmentRecord segment, IndexRecord index, IndexPlan plan, CancellationToken ct)
    {
        switch (plan)
        {
            case IndexPlan.Lists lists:
                return (await ListsBuilder.BuildAsync(source, lists.Options, compute, options.IndexThreads, ct), 0);
            case IndexPlan.Graph { Options: var wanted, IsQuantized: var isQuantized }:
                var earlier = new EarlierLinks(catalog, objects, growing, compute, log, index, wanted);
                var (whole, quantized) = segment.CompactedFrom.IsEmpty ? await earlier.OfFlushedAsync(segment, source, ct) : default;
                if (!isQuantized && whole is null && QuantizedGraphBuilder.Serves(source, wanted))
                {
                    var merged = segment.CompactedFrom.IsEmpty ? null : await earlier.OfCompactedAsync(segment, source, ct);
                    var building = merged is null
                        ? QuantizedGraphBuilder.BuildAsync(source, wanted, quantized, compute, options.IndexThreads, ct)
                        : QuantizedGraphBuilder.MergeAsync(merged, compute, options.IndexThreads, ct);
                    if (await building is { } coded)
                    {
                        return (coded, merged?.Rows ?? quantized?.Rows ?? 0);
                    }
                }

                var graph = whole ?? new HnswGraph(source, wanted);
                var linked = graph.Count;
                await graph.AddUpToAsync(source.Count, compute, options.IndexThreads, ct);
                return (await compute.RunAsync(() => graph.Seal(isQuantized), ct), linked);
            default:
                throw new InvalidOperationException($"expected a graph or lists, found {plan}");
        }
    }
}
