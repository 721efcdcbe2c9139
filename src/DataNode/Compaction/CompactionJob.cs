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
/// Station 22: merges several segments into one. It records its intent in the catalog, writes the column files and the manifest, and then
/// replaces the inputs with the output in one transaction (S8, S9). An interrupted attempt is garbage collected.
/// </summary>
/// <remarks>
/// Rows whose deletes are old enough are purged. The output records the log position up to which it includes deletes, so later deletes,
/// including concurrent ones, are applied to it as to any other segment.
/// </remarks>
internal sealed class CompactionJob(IObjectStore objects, IComputePool compute, LiveAttempts live, LoadGate gate, MemoryBudget memory,
    TimeProvider time, IStationSink stations, Metrics metrics, ILogger log)
{
    /// <param name="files">The shard's delete files that are old enough to purge their rows, in log order.</param>
    /// <param name="expiry">Selects the expired rows, which are omitted.</param>
    /// <param name="importedUntil">A read below this timestamp would see imported rows too early (S12).</param>
    /// <param name="request">The id of the compaction request, or 0 if none.</param>
    public async Task RunAsync(ChannelLease lease, PlannedCompaction plan, IReadOnlyList<DeleteFileRecord> files, Expiry expiry,
        Timestamp importedUntil, long request, CancellationToken ct)
    {
        var began = time.GetTimestamp();
        using var attempt = live.Begin();
        var id = attempt.Is(await lease.AllocateIdAsync(ct)); // The segment and its only attempt share an id.
        var intent = Intent(plan, new SegmentId(id), files);
        await lease.CommitAsync(new BeginCompaction(plan.Channel, lease.Term, intent), ct);
        await gate.WaitAsync(ct);
        using var working = memory.Charge(plan.Inputs.Sum(s => s.Bytes)); // An estimate, which is high if the vectors are mapped.
        var selection = await RowSelection.MakeAsync(objects, compute, plan.Inputs, files, ct, expiry, importedUntil: importedUntil);
        var expired = plan.Inputs.Aggregate(expiry.Until, (last, s) => Timestamp.Later(last, s.ExpiredUntil));
        var output = intent with { State = SegmentState.Dropped, PurgedUntil = selection.PurgedUntil, ExpiredUntil = expired };
        if (selection.Kept > 0)
        {
            var origin = new SegmentOrigin(intent.Id, intent.Collection, intent.Partition, intent.Channel, intent.SchemaVersion, lease.Term,
                id, intent.Start, intent.End);
            var (manifest, path) = await WriteAsync(origin, selection, intent, ct);
            output = output with
            {
                State = SegmentState.Flushed,
                Rows = manifest.Rows,
                Bytes = manifest.Bytes,
                ManifestPath = path,
                MinTick = manifest.MinTick,
                MaxTick = manifest.MaxTick,
            };
        }

        output = output with { CompactedAt = await lease.NowAsync(ct) };
        await lease.CommitAsync(new CommitCompaction(plan.Channel, lease.Term, output, request), ct);
        var read = plan.Inputs.Sum(s => s.Rows);
        Log.Compacted(log, output.Id, plan.Channel, plan.Inputs.Length, output.Rows, read - output.Rows);
        metrics.Compacted(plan.Inputs.Length, output.Rows, read - output.Rows, output.Bytes, time.GetElapsedTime(began));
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
    public async ValueTask<bool> IsWholeAsync(SegmentRecord segment, CancellationToken ct)
    {
        var views = new List<FileView>();
        try
        {
            var input = await RowSelection.OpenAsync(objects, segment, ct);
            foreach (var file in input.Reader.Manifest.Files.Where(f => f.Field != FieldId.Timestamp))
            {
                await gate.WaitAsync(ct);
                await ReadAsync(input, file.Field, views, ct);
                views.ForEach(v => v.Dispose()); // one column at a time
                views.Clear();
            }

            return true;
        }
        catch (MiniMilvusException e) when (e.Kind is ErrorKind.Corrupted or ErrorKind.NotFound)
        {
            return false;
        }
    }

    private static SegmentRecord Intent(PlannedCompaction plan, SegmentId id, IReadOnlyList<DeleteFileRecord> files)
    {
        var first = plan.Inputs[0];
        // The position up to which every input already includes deletes. The delete files may advance it below.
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
        var (ticks, order) = await compute.RunAsync(selection.Arrange, ct);
        var shape = selection.Inputs.First(i => i.Segment.SchemaVersion == intent.SchemaVersion).Reader.Manifest;
        ImmutableArray<FieldId> fields = [.. shape.Files.Select(f => f.Field).Where(f => f != FieldId.Timestamp)];
        if (selection.Inputs.FirstOrDefault(i => !IsCompatible(i, shape)) is { } other)
        {
            throw MiniMilvusException.Corrupted($"{other.Reader.Path}: expected the fields of segment {shape.Segment} in schema version "
                + $"{intent.SchemaVersion}, or fewer in an older one");
        }

        origin = origin with { Compaction = new CompactionTrace(intent.CompactedFrom, intent.DeletesUntil, selection.PurgedUntil) };
        var views = new List<FileView>();
        try
        {
            return await SegmentWriter.WriteEncodedAsync(
                objects, origin, shape.PrimaryKey, fields, (field, token) => ColumnAsync(selection, field, order, views, token), ticks, ct);
        }
        finally
        {
            // A started pool job or upload always finishes before its task completes, so the views are no longer in use.
            views.ForEach(v => v.Dispose());
        }
    }

    /// <summary>Whether an input matches the output schema. A segment written before a field was added has no column for it.</summary>
    private static bool IsCompatible(KeptRows input, SegmentManifest shape)
    {
        var manifest = input.Reader.Manifest;
        return manifest.PrimaryKey == shape.PrimaryKey
            && manifest.Files.All(f => shape.Files.Any(s => s.Field == f.Field && ColumnTypes.KeptAs(s.Type) == ColumnTypes.KeptAs(f.Type)))
            && (manifest.Files.Length == shape.Files.Length || manifest.SchemaVersion < shape.SchemaVersion);
    }

    /// <summary>Encodes one output column. Vectors are uploaded directly from the views of the input files.</summary>
    /// <param name="views">The views of the previous column, which are replaced by those of this one.</param>
    private async ValueTask<EncodedColumn> ColumnAsync(
        RowSelection selection, FieldId field, int[]? order, List<FileView> views, CancellationToken ct)
    {
        views.ForEach(v => v.Dispose());
        views.Clear();
        await gate.WaitAsync(ct);
        var inputs = selection.Inputs.Where(i => i.Kept > 0).ToList();
        var parts = new List<Column>(inputs.Count);
        var template = (Column?)null;
        foreach (var input in inputs)
        {
            parts.Add(Has(input, field)
                ? await ReadAsync(input, field, views, ct)
                : Columns.Nulls(template ??= await ReadAsync(selection.Inputs.First(i => Has(i, field)), field, views, ct), input.Count));
        }

        return await compute.RunAsync(() => ColumnMerge.Merge(parts, [.. inputs.Select(i => i.Rows())], order), ct);
    }

    private static bool Has(KeptRows input, FieldId field) => input.Reader.Manifest.Files.Any(f => f.Field == field);

    private static async ValueTask<Column> ReadAsync(KeptRows input, FieldId field, List<FileView> views, CancellationToken ct)
    {
        if (field == input.Keys.Field)
        {
            return input.Keys;
        }

        if (ColumnTypes.KeptAs(input.Reader.Manifest.Files.First(f => f.Field == field).Type) != DataType.FloatVector)
        {
            return await input.Reader.ReadColumnAsync(field, ct);
        }

        var (vectors, view) = await input.Reader.ViewColumnAsync(field, ct);
        views.Add(view);
        return vectors;
    }
}
