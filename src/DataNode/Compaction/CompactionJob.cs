using System.Collections.Immutable;
using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.DataNode.Channels;
using MiniMilvus.DataNode.Flush;
using MiniMilvus.DataNode.Garbage;
using MiniMilvus.Segments;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.DataNode.Compaction;

/// <summary>
/// Station 22: merges several segments into one. It registers the output segment in the catalog in the Compacting state (the "intent"
/// record), writes the column files and the manifest, and then replaces the inputs with the output in one transaction (S8, S9). An
/// interrupted attempt is garbage collected.
/// </summary>
/// <remarks>
/// A deleted row is purged once its delete is older than the retention period. The output's record stores the log position up to which
/// deletes have been applied. Readers apply all later deletes, including those that arrive during the compaction, as for any other segment.
/// </remarks>
internal sealed class CompactionJob(IObjectStore objects, IComputePool compute, LiveAttempts live, LoadGate gate,
    MemoryBudget memory, TimeProvider time, IStationSink stations, Metrics metrics, ILogger log, DataNodeOptions options)
{
    /// <param name="files">The shard's delete files that are older than the retention period, in log order.</param>
    /// <param name="expiry">Selects the expired rows, which are omitted.</param>
    /// <param name="importedUntil">When the last imported input rows became visible. The output cannot serve earlier reads (S12).</param>
    /// <param name="request">The id of the compaction request, or 0 if none.</param>
    public async Task RunAsync(ChannelLease lease, PlannedCompaction plan, IReadOnlyList<DeleteFileRecord> files, Expiry expiry,
        Timestamp importedUntil, long request, CancellationToken ct)
    {
        var startedAt = time.GetTimestamp();
        using var attempt = live.Begin();
        // Serves as both the output's segment id and the attempt number in its file names.
        var id = attempt.SetNumber(await lease.AllocateIdAsync(ct));
        var intent = CreateIntent(plan, new SegmentId(id), files);
        await lease.CommitAsync(new BeginCompaction(plan.Channel, lease.Term, intent), ct);
        await gate.WaitAsync(ct);
        // This overestimates the memory use if the files are memory-mapped.
        using var reservation = memory.Charge(plan.Inputs.Sum(s => s.Bytes));
        var selection = await RowSelection.CreateAsync(objects, compute, plan.Inputs, files, ct, expiry, importedUntil: importedUntil);
        var expired = plan.Inputs.Aggregate(expiry.Until, (last, s) => Timestamp.Later(last, s.ExpiredUntil));
        // If no row survives, no files are written and the output is committed as Dropped. The commit still retires the inputs.
        var output = intent with { State = SegmentState.Dropped, PurgedUntil = selection.PurgedUntil, ExpiredUntil = expired };
        if (selection.Kept > 0)
        {
            var origin = new SegmentOrigin(intent.Id, intent.Collection, intent.Partition, intent.Channel, intent.SchemaVersion, lease.Term,
                id, intent.Start, intent.End)
            {
                MayBeSmall = selection.Kept < options.SmallSegmentRows,
            };
            var (manifest, path) = await WriteAsync(origin, selection, intent, ct);
            output = output with
            {
                State = SegmentState.Flushed,
                Rows = manifest.Rows,
                Bytes = manifest.Bytes,
                ManifestPath = path,
                IsSmall = manifest.Files[0].IsEmbedded,
                MinTick = manifest.MinTick,
                MaxTick = manifest.MaxTick,
            };
        }

        output = output with { CompactedAt = await lease.NowAsync(ct) };
        await lease.CommitAsync(new CommitCompaction(plan.Channel, lease.Term, output, request), ct);
        var inputRows = plan.Inputs.Sum(s => s.Rows);
        Log.Compacted(log, output.Id, plan.Channel, plan.Inputs.Length, output.Rows, inputRows - output.Rows);
        metrics.Compacted(plan.Inputs.Length, output.Rows, inputRows - output.Rows, output.Bytes, time.GetElapsedTime(startedAt));
        if (stations.IsEnabled)
        {
            stations.Emit(new StationEvent(
                Station.SegmentCompacted, plan.Channel.Name, output.MaxTick, output.End, output.Rows)
                {
                    Segment = output.Id, Replaced = output.CompactedFrom,
                });
        }
    }

    /// <summary>Whether every file of the segment exists and passes verification.</summary>
    public async ValueTask<bool> IsIntactAsync(SegmentRecord segment, CancellationToken ct)
    {
        var views = new List<FileView>();
        try
        {
            var input = await KeptRows.OpenAsync(objects, segment, ct);
            foreach (var file in input.Reader.Manifest.Files.Where(f => f.Field != FieldId.Timestamp))
            {
                await gate.WaitAsync(ct);
                await ReadColumnAsync(input, file.Field, views, ct);
                views.ForEach(v => v.Dispose()); // Keep only one column mapped at a time.
                views.Clear();
            }

            return true;
        }
        catch (MiniMilvusException e) when (e.Kind is ErrorKind.Corrupted or ErrorKind.NotFound)
        {
            return false;
        }
    }

    private static SegmentRecord CreateIntent(PlannedCompaction plan, SegmentId id, IReadOnlyList<DeleteFileRecord> files)
    {
        var first = plan.Inputs[0];
        // All deletes before this position have already been applied to every input.
        var applied = plan.Inputs.Select(s => s.DeletesUntil).Aggregate(LogPosition.Min);
        return new SegmentRecord
        {
            Id = id,
            Collection = first.Collection,
            Partition = plan.Partition,
            Channel = plan.Channel,
            State = SegmentState.Compacting,
            SchemaVersion = plan.Inputs.Max(s => s.SchemaVersion),
            Start = plan.Inputs.Select(s => s.Start).Aggregate(LogPosition.Min),
            End = plan.Inputs.Select(s => s.End).Aggregate((a, b) => a > b ? a : b),
            CompactedFrom = [.. plan.Inputs.Select(s => s.Id)],
            // A conservative range: it covers all input keys, because the surviving rows are not known yet.
            Keys = KeyRange.Around(plan.Inputs.Select(s => s.Keys)),
            DeletesUntil = files.Count > 0 && files[^1].Until > applied ? files[^1].Until : applied,
        };
    }

    private async ValueTask<(SegmentManifest Manifest, string Path)> WriteAsync(
        SegmentOrigin origin, RowSelection selection, SegmentRecord intent, CancellationToken ct)
    {
        var (ticks, order) = await compute.RunAsync(selection.SortByTick, ct);
        // The output has the same fields as the input with the newest schema version.
        var outputLayout = selection.Inputs.First(i => i.Segment.SchemaVersion == intent.SchemaVersion).Reader.Manifest;
        ImmutableArray<FieldId> fields = [.. outputLayout.Files.Select(f => f.Field).Where(f => f != FieldId.Timestamp)];
        if (selection.Inputs.FirstOrDefault(i => !IsCompatible(i, outputLayout)) is { } incompatible)
        {
            throw MiniMilvusException.Corrupted(
                $"{incompatible.Reader.Path}: cannot compact: its fields are incompatible with those of segment {outputLayout.Segment} "
                + $"(schema version {intent.SchemaVersion})");
        }

        origin = origin with { Compaction = new CompactionTrace(intent.CompactedFrom, intent.DeletesUntil, selection.PurgedUntil) };
        var views = new List<FileView>();
        try
        {
            return await SegmentWriter.WriteEncodedAsync(
                objects, origin, outputLayout.PrimaryKey, fields,
                (field, token) => MergeColumnAsync(selection, field, order, views, token), ticks, ct);
        }
        finally
        {
            // Safe even after cancellation: awaiting a compute job or an upload returns only once it has stopped using the views.
            views.ForEach(v => v.Dispose());
        }
    }

    /// <summary>Whether an input matches the output schema. A segment written before a field was added has no column for it.</summary>
    private static bool IsCompatible(KeptRows input, SegmentManifest outputLayout)
    {
        var manifest = input.Reader.Manifest;
        return manifest.PrimaryKey == outputLayout.PrimaryKey
            && manifest.Files.All(f =>
                outputLayout.Files.Any(s => s.Field == f.Field && ColumnTypes.KeptAs(s.Type) == ColumnTypes.KeptAs(f.Type)))
            && (manifest.Files.Length == outputLayout.Files.Length || manifest.SchemaVersion < outputLayout.SchemaVersion);
    }

    /// <summary>Encodes one output column. Its values are uploaded directly from the views of the input files.</summary>
    /// <param name="views">The open file views. Those of the previous column are disposed, and this column's are added.</param>
    private async ValueTask<EncodedColumn> MergeColumnAsync(
        RowSelection selection, FieldId field, int[]? order, List<FileView> views, CancellationToken ct)
    {
        views.ForEach(v => v.Dispose());
        views.Clear();
        await gate.WaitAsync(ct);
        var inputs = selection.Inputs.Where(i => i.Kept > 0).ToList();
        var parts = new List<Column>(inputs.Count);
        // An input that predates the field gets a column of nulls, whose type is taken from another input's column.
        var template = (Column?)null;
        foreach (var input in inputs)
        {
            parts.Add(HasField(input, field)
                ? await ReadColumnAsync(input, field, views, ct)
                : Columns.Nulls(
                    template ??= await ReadColumnAsync(selection.Inputs.First(i => HasField(i, field)), field, views, ct), input.Count));
        }

        return await compute.RunAsync(() => ColumnMerge.Merge(parts, [.. inputs.Select(i => i.Rows())], order), ct);
    }

    private static bool HasField(KeptRows input, FieldId field) => input.Reader.Manifest.Files.Any(f => f.Field == field);

    private static async ValueTask<Column> ReadColumnAsync(KeptRows input, FieldId field, List<FileView> views, CancellationToken ct)
    {
        if (field == input.Keys.Field)
        {
            return input.Keys;
        }

        var (column, view) = await input.Reader.ViewColumnAsync(field, ct);
        views.Add(view);
        return column;
    }
}
