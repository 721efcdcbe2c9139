using System.Collections.Immutable;
using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.DataNode.Channels;
using MiniMilvus.DataNode.Compaction;
using MiniMilvus.DataNode.Garbage;
using MiniMilvus.DataNode.Planning;
using MiniMilvus.Segments;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.DataNode.Deletes;

/// <summary>
/// Merges a shard's delete files and drops obsolete deletes, because loading a segment reads them all. The output is written first and then
/// replaces its inputs in one transaction. The inputs stay readable until the next garbage collection. Only deletes below the checkpoint
/// are merged, because every row that they can affect is already flushed (S7).
/// </summary>
internal sealed class DeleteMerger(
    IObjectStore objects, IComputePool compute, LiveAttempts live, LoadGate gate, ILogger log, DataNodeOptions options)
{
    /// <param name="isForced">Whether to drop the obsolete deletes however few they are.</param>
    /// <returns>The worthwhile merges, and the segments whose rows the deletes may remove.</returns>
    public static (List<PlannedMerge> Merges, List<SegmentRecord> Segments) Plan(ShardView view, bool isForced, DataNodeOptions options)
    {
        var (snapshot, collection, channel, _, horizon) = view;
        if (snapshot.DeleteFilesOf(channel).IsEmpty || snapshot.CheckpointOf(channel) is not { } checkpoint)
        {
            return ([], []);
        }

        var retainedPartitions = collection.Partitions.Where(p => p.State != DdlState.Dropping)
            .Concat(CollectionHistory.DroppedAfter(collection, collection.RowsDroppedAt)).Select(p => p.Id).ToHashSet();
        var segments = snapshot.SegmentsOf(collection.Id).Values
            .Where(s => s.State == SegmentState.Flushed && s.Channel == channel && retainedPartitions.Contains(s.Partition)).ToList();
        // Do not merge files inherited from a fork's source. Their deletes are not in this shard's log, so a merged file could not be
        // rebuilt if it were damaged (F6).
        var ownFiles = snapshot.DeleteFilesOf(channel).Values.Where(f => f.Inherited is null);
        var retention = RetentionPeriod.Of(collection, options.Retention.RetentionDuration);
        var plans = DeleteMergePlanner.Plan(ownFiles, checkpoint.Position, horizon,
            retention, segments.Exists(s => s.IsDamaged) ? null : segments.Sum(s => s.Rows), options.Compaction, isForced);
        return (plans, segments);
    }

    /// <returns>Whether any file was replaced, or null if a merge failed.</returns>
    public async Task<bool?> RunAsync(ChannelLease lease, ShardView view, bool isForced, CancellationToken ct)
    {
        var (plans, segments) = Plan(view, isForced, options);
        var (isChanged, hasFailed) = (false, false);
        foreach (var plan in plans)
        {
            try
            {
                await gate.WaitAsync(ct);
                isChanged |= await MergeAsync(lease, view.Channel, plan, segments, ct);
            }
            catch (Exception e) when (
                e is OutOfMemoryException or MiniMilvusException { Kind: ErrorKind.Conflict or ErrorKind.NotFound or ErrorKind.Corrupted })
            {
                Log.DeletesNotMerged(log, view.Channel, e.Message);
                hasFailed = true;
            }
        }

        return hasFailed ? null : isChanged;
    }

    private async Task<bool> MergeAsync(
        ChannelLease lease, VChannel channel, PlannedMerge plan, List<SegmentRecord> segments, CancellationToken ct)
    {
        // With long keys, the planned files may exceed the size limit. Read from newest to oldest, so that the files left out are the
        // older, larger ones.
        var (batches, bytes) = (new List<DeleteBatch>(plan.Files.Length), 0L);
        for (var i = plan.Files.Length - 1; i >= 0; i--)
        {
            var batch = await ReadAsync(lease, plan.Files[i], ct);
            bytes += batch.Keys.Bytes;
            if (batches.Count > 0 && bytes > options.Compaction.SegmentBytesMax)
            {
                break;
            }

            // If a file cannot affect any segment, drop its deletes now instead of spending memory on matching them.
            var isObsolete = plan.IsMatched && !segments.Exists(s => CompactionPlanner.Concerns(plan.Files[i], s));
            batches.Insert(0, isObsolete ? batch.Take([]) : batch);
        }

        var files = plan.Files[^batches.Count..];
        var count = files.Sum(f => f.Deletes);
        var merged = await compute.RunAsync(() => DeleteBatch.Concat(batches), ct);
        var remaining = plan.IsMatched ? await MatchAsync(lease, merged, files, segments, ct) : merged;
        // Do not rewrite a single file if neither its deletes nor its Matched count would change.
        if (files.Length == 1 && remaining.Count == count && (files[0].Matched == count || !plan.IsMatched))
        {
            return false;
        }

        if (remaining.Count == 0)
        {
            await lease.CommitAsync(new DiscardDeletes(channel, lease.Term, merged.Collection, [.. files.Select(f => f.Id)]), ct);
        }
        else
        {
            await WriteAsync(
                lease, channel, remaining, files, plan.IsMatched ? remaining.Count : files.Sum(f => f.Matched ?? 0), ct);
        }

        Log.DeletesMerged(log, channel, files.Length, remaining.Count, count - remaining.Count);
        return true;
    }

    private async Task WriteAsync(
        ChannelLease lease, VChannel channel, DeleteBatch batch, ImmutableArray<DeleteFileRecord> files, long matched, CancellationToken ct)
    {
        using var attempt = live.Begin();
        var id = attempt.SetNumber(await lease.AllocateIdAsync(ct));
        var path = ObjectPaths.DeleteFile(batch.Collection, channel, id);
        await DeleteFile.WriteAsync(objects, path, batch, ct);
        // MaxTick covers the dropped deletes too, because a rebuild from the log restores them.
        var record = new DeleteFileRecord(
            id, channel, batch.Collection, path, batch.Count, batch.From, batch.Until, files.Max(f => f.MaxTick))
        {
            Keys = KeyRange.Of(batch.Keys),
            Matched = matched,
        };
        await lease.CommitAsync(new MergeDeletes(channel, lease.Term, record, files), ct);
    }

    private async ValueTask<DeleteBatch> MatchAsync(ChannelLease lease, DeleteBatch batch, ImmutableArray<DeleteFileRecord> files,
        List<SegmentRecord> segments, CancellationToken ct)
    {
        var match = await compute.RunAsync(() => new DeleteMatch(batch), ct);
        foreach (var segment in segments.Where(s => files.Any(f => CompactionPlanner.Concerns(f, s))))
        {
            await gate.WaitAsync(ct);
            var rows = await ReadAsync(lease, segment, ct);
            await compute.RunAsync(() =>
            {
                match.Add(rows);
                return true;
            }, ct);
        }

        return await compute.RunAsync(() => batch.Take(match.NeededIndexes()), ct);
    }

    /// <summary>Reads a delete file. Damage is reported immediately, while the log may still have the data for a repair.</summary>
    private async ValueTask<DeleteBatch> ReadAsync(ChannelLease lease, DeleteFileRecord file, CancellationToken ct)
    {
        try
        {
            return await DeleteFile.ReadAsync(objects, file.Path, file.Collection, ct);
        }
        catch (MiniMilvusException e) when (e.Kind is ErrorKind.Corrupted or ErrorKind.NotFound)
        {
            await lease.CommitAsync(new ReportDamagedDeletes(file.Channel, lease.Term, file.Collection, file.Id, file.Path), ct);
            throw;
        }
    }

    private async ValueTask<KeptRows> ReadAsync(ChannelLease lease, SegmentRecord segment, CancellationToken ct)
    {
        try
        {
            return await KeptRows.OpenAsync(objects, segment, ct);
        }
        catch (MiniMilvusException e) when (e.Kind is ErrorKind.Corrupted or ErrorKind.NotFound)
        {
            await lease.CommitAsync(
                new ReportDamage(segment.Channel, lease.Term, segment.Id, segment.Collection, segment.ManifestPath), ct);
            throw;
        }
    }
}
