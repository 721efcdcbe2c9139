using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.QueryNode.Cold;
using MiniMilvus.Segments;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.QueryNode.Sealed;

// The steps that differ with a bucket, where a segment can be published without reading its files.
internal sealed partial class SegmentHandoff
{
    /// <summary>Null if segments are loaded eagerly.</summary>
    public LazyLoader? Lazy { get; init; }

    private ColdFiles Files => parts.Residents!.Files;

    /// <summary>Publishes the target as cold segments. It reads only the files that are suspected of damage.</summary>
    private async Task<TargetDamage> PublishColdTargetAsync(
        LazyLoader lazy, CatalogSnapshot view, CollectionRecord record, CancellationToken ct)
    {
        var suspects = Flushed(view, record).Where(lazy.IsSuspect).ToList();
        var damaged = new List<DamagedSegment>();
        foreach (var suspect in suspects)
        {
            if (await FindDamageAsync(Files.VerifyAsync(suspect, ct)) is { } problem)
            {
                damaged.Add(new DamagedSegment(suspect, problem));
                Log.SegmentDamaged(logger, channel, suspect.Id, suspect.Start, problem.Message);
            }
        }

        foreach (var file in view.DeleteFilesOf(channel).Values.Where(f => suspects.Exists(s => CompactionPlanner.Concerns(f, s))))
        {
            if (await FindDamageAsync(DeleteFile.ReadAsync(Files.Cache.Bucket, file, ct).AsTask()) is { } problem)
            {
                _damagedDeletes.Add(new DamagedDeletes(file, problem));
            }
        }

        if (damaged.Count + _damagedDeletes.Count == 0)
        {
            lazy.ClearSuspects();
        }

        var (lineage, filesOf) = (LineageOf(view), FilesIn(view));
        foreach (var intact in Flushed(view, record).Where(s => !damaged.Exists(d => d.Record.Id == s.Id)).OrderBy(s => s.Id.Value))
        {
            shard.HandOff(new StoredSegment(filesOf(intact), lazy.Changed), lineage.AncestorsOf(intact), intact.PurgedUntil);
        }

        return FinishTarget(view, record, lineage, damaged);
    }

    /// <summary>
    /// Loads a new segment if its rows were in memory before and there is space, so that a flush or compaction does not slow searches.
    /// Otherwise publishes it cold and returns null.
    /// </summary>
    private async Task<SealedSegment?> LoadOrPublishColdAsync(
        LazyLoader lazy, SegmentRecord record, CollectionRecord owner, CatalogSnapshot view, Lineage lineage, CancellationToken ct)
    {
        if (lazy.IsSuspect(record))
        {
            await Files.VerifyAsync(record, ct);
        }

        var (snapshot, ancestors) = (shard.Snapshot, lineage.AncestorsOf(record));
        var stored = new StoredSegment(FilesIn(view)(record), lazy.Changed)
        {
            UsedAt = snapshot.Stored.Select(s => s.UsedAt).Append(TimeSpan.MinValue).Max(),
        };
        if (snapshot.Segments.Any(s => s.Id == record.Id || ancestors.Contains(s.Id)) && await TryLoadAsync() is { } segment)
        {
            return segment;
        }

        shard.HandOff(stored, ancestors, record.PurgedUntil);
        return null;

        async Task<SealedSegment?> TryLoadAsync()
        {
            try
            {
                return await Files.RefetchingAsync(record, () => lazy.TryLoadAsync(stored, owner, ct));
            }
            catch (MiniMilvusException e) when (e.Reason == ErrorReason.CapacityExceeded)
            {
                return null;
            }
        }
    }

    /// <summary>Gives the stored segments that are still flushed their current index and delete files (Q10).</summary>
    private void UpdateStored(LazyLoader lazy, CatalogSnapshot view, Lineage lineage)
    {
        var filesOf = FilesIn(view);
        foreach (var stored in shard.Snapshot.Stored)
        {
            if (view.FindSegment(collection, stored.Id) is not { State: SegmentState.Flushed } record)
            {
                continue;
            }

            if (record.ManifestPath == stored.Record.ManifestPath)
            {
                shard.Update(stored, filesOf(record));
            }
            else
            {
                // Repaired files may number the rows differently.
                shard.HandOff(new StoredSegment(filesOf(record), lazy.Changed), lineage.AncestorsOf(record), record.PurgedUntil);
            }
        }
    }

    /// <summary>Damaged delete files are left out, because their deletes were replayed into the buffer.</summary>
    private Func<SegmentRecord, StoredFiles> FilesIn(CatalogSnapshot view)
    {
        var deletes = view.DeleteFilesOf(channel).Values.Where(f => !_damagedDeletes.Exists(d => d.Record.Id == f.Id)).ToImmutableArray();
        var checkpoint = _damagedDeletes.Select(d => d.Record.From)
            .Aggregate(view.CheckpointOf(channel)?.Position ?? LogPosition.Beginning, LogPosition.Min);
        return record => new StoredFiles(record, deletes, checkpoint);
    }

    private static async Task<MiniMilvusException?> FindDamageAsync(Task read)
    {
        try
        {
            await read;
            return null;
        }
        catch (MiniMilvusException e) when (ColdFiles.IsDamage(e))
        {
            return e;
        }
    }
}
