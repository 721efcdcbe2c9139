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
using MiniMilvus.Index.Formats;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Postings;
using MiniMilvus.Index.Vectors;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.DataNode.Indexing;

/// <summary>
/// Station 18: builds an index of a flushed segment on the compute pool, writes it as a checksummed file, and commits it. A
/// graph build reuses an existing graph of the same rows where possible (<see cref="ReusableGraphFinder"/>).
/// </summary>
internal sealed class IndexBuildJob(CatalogView catalog, IObjectStore objects, IGrowingGraphs growing, IComputePool compute,
    LiveAttempts live, MemoryBudget memory, Retry retry, TimeProvider time, IStationSink stations, Metrics metrics, ILogger log,
    DataNodeOptions options)
{
    private const long ScratchBytesPerRow = 400;

    /// <summary>Returns when the index is committed or is no longer needed.</summary>
    public async Task BuildAsync(MissingIndex missing, CancellationToken ct)
    {
        var (lease, _, segment, index) = missing;
        var startedAt = time.GetTimestamp();
        // The estimate assumes that the index is as large as the segment's data.
        using var reservation = memory.Charge(segment.Bytes + (segment.Rows * ScratchBytesPerRow));
        try
        {
            var reader = await SegmentReader.OpenAsync(objects, segment.ManifestPath, ct);
            var (column, view) = await reader.ViewColumnAsync(index.Field, ct);
            // Disposing is safe even after cancellation: a compute job or a put returns only once it has stopped using the view.
            using var columnOwner = view;
            using var positions = memory.Charge(missing.Field.IsMatched ? column.Bytes : 0); // They are copied into the file.
            var (built, cold) = await BuildFilesAsync(reader, column, missing, ct);
            using var owner = built.Owner;
            var file = missing.Moved is not null ? default : await compute.RunAsync(
                () => IndexFile.EncodePieces(index.Id, reader.Indexed(index.Field), built.Pieces ?? [built.Content]), ct);
            var rows = (int)segment.Rows;

            using var upload = live.Begin();
            var attempt = upload.SetNumber(await lease.AllocateIdAsync(ct));
            var path = missing.Moved?.Path ?? ObjectPaths.IndexFile(segment.Collection, segment.Partition, segment.Id, index.Id, attempt);
            var record = new SegmentIndexRecord(index.Id, index.Field, path, missing.Moved?.Bytes ?? file.Length);
            if (missing.Moved is null)
            {
                await objects.PutAsync(path, file, PutCondition.Always, ct);
            }

            owner?.Dispose(); // Before a query node maps the file.
            view.Dispose();
            if (!cold.File.IsEmpty)
            {
                // A fork may write the cold index of a moved file too, with the same content.
                await objects.PutAsync(ObjectPaths.ColdIndexOf(path), new ReadOnlySequence<byte>(cold.File), PutCondition.Always, ct);
                record = record with { ColdHeadBytes = cold.HeadBytes, ColdBytes = cold.File.Length };
            }

            await lease.CommitAsync(new CommitIndex(segment.Channel, lease.Term, segment.Id, record), ct);
            Log.IndexBuilt(log, segment.Id, index.Id, rows, built.ReusedRows, record.Bytes);
            metrics.IndexBuilt(time.GetElapsedTime(startedAt));
            metrics.InsertedIntoGraph(missing.Format.Options.HasFlag(TuningOptions.Ef) ? rows - built.ReusedRows : 0);
            if (stations.IsEnabled)
            {
                stations.Emit(new StationEvent(
                    Station.IndexBuilt, segment.Channel.Name, segment.MaxTick, segment.End, rows) { Segment = segment.Id });
            }
        }
        catch (MiniMilvusException e) when (e.Kind is ErrorKind.NotFound or ErrorKind.Conflict)
        {
            var snapshot = await retry.RunAsync("reading the catalog", catalog.RefreshAsync, ct);
            var current = snapshot.FindSegment(segment.Collection, segment.Id);
            // A drop deletes files before catalog records, so a missing file is corruption only if no drop is in progress.
            var isPartitionLive = snapshot.FindCollection(segment.Collection) is { State: DdlState.Created } collection
                && collection.Partitions.Any(p => p.Id == segment.Partition && p.State != DdlState.Dropping);
            if (isPartitionLive && current is { State: SegmentState.Flushed } && current.ManifestPath == segment.ManifestPath)
            {
                throw MiniMilvusException.Corrupted(
                    $"segment {segment.Id}: the catalog references {segment.ManifestPath}, but: {e.Message}", e);
            }

            Log.IndexUnwanted(log, segment.Id, index.Id, e.Message); // The segment was dropped or compacted meanwhile.
        }
    }

    private async Task<(BuiltIndex Index, (ReadOnlyMemory<byte> File, int HeadBytes) Cold)> BuildFilesAsync(
        SegmentReader reader, Column column, MissingIndex missing, CancellationToken ct)
    {
        var (field, index) = (missing.Field, missing.Index);
        var kind = IndexKind.Of(field, index);
        var analyzer = field.IsMatched ? AnalyzerOf(field) : null; // Only a text field with enable_match needs one.
        var build = new IndexBuild(column, kind, compute, options.IndexThreads) { Analyzer = analyzer, DisposesResult = true };
        if (field.Type != DataType.FloatVector)
        {
            var taken = field.IsMatched ? await TakeTextIndexAsync(missing, column, ct) : null;
            var postings = taken ?? await missing.Format.BuildAsync(build, ct);
            var bytes = reader.Manifest.Files.First(f => f.Field == index.Field).Bytes;
            var hasCold = options.WritesColdIndexes && (field.IsMatched || index.Metric == MetricType.BM25) && column.Count > 0
                && (options.WritesSmallColdIndexes || bytes >= ColdPostingsWriter.ColumnBytesMin);
            var checksum = reader.Indexed(index.Field).Checksum;
            return (postings, hasCold ? await ColdPostingsWriter.BuildAsync(column, postings.Content, checksum, compute, ct) : default);
        }

        var source = ContiguousVectors.Of(index.Metric, column);
        // A cold index can be searched directly in object storage. It is built first, so that its training sample is not in memory
        // together with the graph.
        var cold = options.WritesColdIndexes && (options.WritesSmallColdIndexes || ColdIndexBuilder.Serves(source))
            ? await ColdIndexBuilder.BuildAsync(source, reader.Indexed(index.Field).Checksum, compute, options.IndexThreads, ct)
            : default;
        if (missing.Moved is not null)
        {
            return (new BuiltIndex(default, ReusedRows: source.Count), cold);
        }

        var finder = new ReusableGraphFinder(catalog, objects, growing, compute, log, index, HnswOptions.Of(kind));
        build = build with
        {
            Vectors = source,
            FindLinksAsync = canMerge => finder.FindAsync(missing.Segment, source, canMerge, ct),
        };
        return (await missing.Format.BuildAsync(build, ct), cold);
    }

    /// <summary>The text index that a query node has built of the same texts. It only saves work, so a failure is logged.</summary>
    private async ValueTask<BuiltIndex?> TakeTextIndexAsync(MissingIndex missing, Column texts, CancellationToken ct)
    {
        try
        {
            return await growing.ExportAsync(missing.Segment, missing.Index, ct) is { } exported
                ? await compute.RunAsync(() => Verify(exported), ct)
                : null;
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            Log.GraphNotUsed(log, missing.Segment.Id, e.Message);
            return null;
        }

        BuiltIndex Verify(GrowingGraph exported)
        {
            var rows = Enumerable.Range(0, texts.Count).Select(row => ((Column?)texts, row));
            if (TextPostingsWriter.ChecksumOf(rows, ct) != exported.Checksum)
            {
                throw new InvalidDataException($"the {exported.Rows} texts of the query node's index are not the segment's {texts.Count}");
            }

            _ = TextPostings.Open(exported.Links, texts.Count);
            return new BuiltIndex(exported.Links, ReusedRows: texts.Count);
        }
    }

    private static TextAnalyzer AnalyzerOf(FieldSchema field)
    {
        try
        {
            return FieldAnalyzers.DefaultOf(field);
        }
        catch (MiniMilvusException e)
        {
            // Older releases accepted unsupported analyzer parameters. Change the exception type so that only this build fails: a
            // MiniMilvusException would stop the data node.
            throw new NotSupportedException(e.Message, e);
        }
    }
}
