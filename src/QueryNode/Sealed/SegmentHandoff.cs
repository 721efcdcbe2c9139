using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.QueryNode.Channels;
using MiniMilvus.QueryNode.Growing;
using MiniMilvus.QueryNode.Postings;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.QueryNode.Sealed;

/// <summary>
/// Station 19: loads the flushed segments of a shard: first the initial target, then each new segment as it appears in the catalog.
/// <see cref="LoadedShard.HandOff"/> publishes each one atomically (Q2, Q3). New segments are loaded sequentially, so the delete files and
/// the buffered deletes together never leave a gap.
/// </summary>
internal sealed partial class SegmentHandoff(
    VChannel channel, CollectionId collection, LoadedShard shard, ShardParts parts, TimeProvider time, ILogger logger)
{
    /// <summary>Delete files found damaged when the target was loaded. The log is retained for them until they are repaired.</summary>
    private readonly List<DamagedDeletes> _damagedDeletes = [];

    /// <summary>
    /// Compaction outputs, including intermediate ones that have left the catalog but link a loaded segment to its successor.
    /// </summary>
    private readonly Dictionary<SegmentId, SegmentRecord> _outputs = [];

    /// <summary>
    /// Loads all flushed segments concurrently and applies their delete files. Damaged or missing files are skipped and returned, so that
    /// the caller can recover their contents from the log. Any other error fails the whole load.
    /// </summary>
    public async Task<TargetDamage> LoadTargetAsync(CatalogSnapshot view, Action<int> total, Action loaded, CancellationToken ct)
    {
        if (view.FindCollection(collection) is not { } record)
        {
            return new TargetDamage([], []);
        }

        shard.IndexValues(ValueIndexes.Of(record));
        if (Lazy is not null)
        {
            return await PublishColdTargetAsync(Lazy, view, record, ct);
        }

        var wanted = Flushed(view, record).ToList();
        total(wanted.Count);
        var segments = new ConcurrentBag<SealedSegment>();
        var damaged = new ConcurrentBag<DamagedSegment>();
        try
        {
            await Concurrently.ForEachAsync(wanted, parts.Options.LoadConcurrency, async (next, token) =>
            {
                if (await TryLoadAsync(next, damaged, token) is { } segment)
                {
                    segments.Add(segment);
                }
                else
                {
                    loaded();
                }
            }, ct);
            // Load indexes after all rows, so that they cannot take memory that the rows need. Rows can be searched without an index.
            var records = wanted.ToDictionary(r => r.Id);
            await Concurrently.ForEachAsync(segments, parts.Options.LoadConcurrency, async (segment, token) =>
            {
                await TryLoadIndexesAsync(segment, records[segment.Id], record, parts.Options.RetryDelay, token);
                loaded();
            }, ct);
            await parts.Loader.ApplyDeletesAsync(
                [.. segments], view.DeleteFilesOf(channel).Values.Where(f => wanted.Exists(s => CompactionPlanner.Concerns(f, s))), ct,
                _damagedDeletes.Add);
        }
        catch
        {
            foreach (var segment in segments)
            {
                segment.Release();
            }

            throw;
        }

        var lineage = LineageOf(view);
        foreach (var (segment, of) in segments.Join(wanted, s => s.Id, r => r.Id, (s, r) => (s, r)).OrderBy(p => p.r.Id.Value))
        {
            shard.HandOff(segment, 0, lineage.AncestorsOf(of), of.PurgedUntil);
        }

        return FinishTarget(view, record, lineage, damaged);
    }

    private TargetDamage FinishTarget(CatalogSnapshot view, CollectionRecord record, Lineage lineage, IEnumerable<DamagedSegment> damaged)
    {
        foreach (var empty in Outputs(view, record).Where(s => s.State == SegmentState.Dropped))
        {
            shard.Purge(empty.Id, lineage.AncestorsOf(empty), empty.PurgedUntil);
        }

        ReleaseGone(view, record, lineage);
        return new TargetDamage([.. damaged], [.. _damagedDeletes]);
    }

    private async ValueTask<SealedSegment?> TryLoadAsync(
        SegmentRecord record, ConcurrentBag<DamagedSegment> damaged, CancellationToken ct)
    {
        try
        {
            return await parts.Loader.LoadAsync(record, ct);
        }
        catch (MiniMilvusException e) when (e.Kind is ErrorKind.Corrupted or ErrorKind.NotFound)
        {
            damaged.Add(new DamagedSegment(record, e));
            Log.SegmentDamaged(logger, channel, record.Id, record.Start, e.Message);
            return null;
        }
    }

    /// <summary>
    /// Watches the catalog until cancelled: hands off segments, loads indexes, releases dropped segments and trims the delete buffer.
    /// </summary>
    public async Task FollowAsync(CatalogView catalog, CatalogSnapshot view, Action<LogPosition> checkpointed, CancellationToken ct)
    {
        var backoff = new Backoff(time, parts.Options.RetryDelay, parts.Options.RetryDelayMax);
        while (true)
        {
            var (hasRows, hasIndexes) = await CatchUpAsync(view, backoff.Next, ct);
            if (hasRows && view.CheckpointOf(channel) is { } checkpoint)
            {
                // Trim only now that all rows of this view are loaded. Until then, a segment may need deletes below its checkpoint.
                shard.CutDeletes(checkpoint.Position);
                checkpointed(checkpoint.Position);
            }

            Lazy?.Changed.Pulse();
            if (hasRows && hasIndexes)
            {
                backoff.Reset();
                view = await catalog.ChangedAsync(collection, view.Revision, ct);
            }
            else
            {
                await backoff.WaitAsync(ct);
                view = catalog.Current;
            }
        }
    }

    /// <returns>Whether all rows are loaded, and whether all indexes are. A missing index only causes scans.</returns>
    private async ValueTask<(bool HasRows, bool HasIndexes)> CatchUpAsync(CatalogSnapshot view, TimeSpan delay, CancellationToken ct)
    {
        if (view.FindCollection(collection) is not { } record)
        {
            return (true, true);
        }

        shard.IndexValues(ValueIndexes.Of(record));
        var lineage = LineageOf(view);
        ReleaseGone(view, record, lineage);
        var (hasRows, hasIndexes) = (true, true);
        foreach (var file in _damagedDeletes.ToArray())
        {
            // The record may now name a repaired file.
            if (view.DeleteFilesOf(channel).TryGetValue(file.Record.Id, out var named) && !await parts.Loader.VerifiesAsync(named, ct))
            {
                hasRows = false; // These deletes exist only in the log.
                continue;
            }

            _damagedDeletes.Remove(file);
        }

        if (Lazy is not null)
        {
            UpdateStored(Lazy, view, lineage);
        }

        foreach (var segment in Flushed(view, record).Concat(Outputs(view, record).Where(s => s.State == SegmentState.Dropped)))
        {
            try
            {
                if (!shard.IsSettled(segment.Id))
                {
                    if (!segment.CompactedFrom.IsEmpty && !CanReplace(segment, record, lineage, out var isLate))
                    {
                        // The compaction inputs continue to serve reads.
                        hasIndexes &= !isLate;
                        hasRows &= lineage.IsHeld(segment, shard.IsSettled);
                        continue;
                    }

                    hasIndexes &= await HandOffAsync(segment, record, view, lineage, delay, ct);
                }
                else if (shard.Snapshot.Sealed.FirstOrDefault(s => s.Id == segment.Id) is { } present && present.TryAcquire())
                {
                    hasIndexes &= await LoadIndexesAsync(present, segment, record, delay, ct);
                }
            }
            catch (Exception e) when (e is not OperationCanceledException)
            {
                // The growing form or the compaction inputs continue to serve reads, so it is safe to retry later.
                Log.LoadFailed(logger, e, channel, segment.Id, delay);
                hasIndexes = false;
                hasRows &= !segment.CompactedFrom.IsEmpty && lineage.IsHeld(segment, shard.IsSettled);
            }
        }

        return (hasRows, hasIndexes);
    }

    /// <summary>Whether a compaction output can replace its inputs without hiding rows from a read or losing an index (Q7, Q2).</summary>
    /// <param name="isLate">True if the shard only needs to catch up, so the caller must retry even if the catalog does not change.</param>
    private bool CanReplace(SegmentRecord output, CollectionRecord record, Lineage lineage, out bool isLate)
    {
        // Wait until tSafe passes the purge, unless replay is itself waiting for the memory that the replacement frees. In that case
        // replace now, and reads fail with a retriable error until tSafe catches up.
        isLate = shard.SafeTime.Value < output.PurgedUntil && !parts.Budget.IsWaitedFor;
        // Stored inputs hold back the delete buffer (Q10), so they cannot wait for an index while replay waits for memory.
        if (isLate || output.State == SegmentState.Dropped || (Lazy is not null && parts.Budget.IsWaitedFor))
        {
            return !isLate;
        }

        var ancestors = lineage.AncestorsOf(output);
        var shown = shard.Snapshot.Sealed.Where(s => ancestors.Contains(s.Id)).ToList();
        var cold = shard.Snapshot.Cold.Where(s => ancestors.Contains(s.Id)).ToList();
        if (cold.Exists(s => s.Files.Deletes.Any()))
        {
            return true; // Their delete files may be garbage-collected before the index is built.
        }

        var coldIndexes = cold.SelectMany(s => s.Record.Indexes).Where(i => i.ColdBytes > 0);
        return !record.Indexes.Any(i => output.Indexes.All(has => has.IndexId != i.Id)
            && (shown.Exists(s => s.HasGraph(i.Field, i.Id)) || coldIndexes.Any(has => has.IndexId == i.Id)));
    }

    private async ValueTask<bool> HandOffAsync(SegmentRecord record, CollectionRecord collectionRecord, CatalogSnapshot view,
        Lineage lineage, TimeSpan delay, CancellationToken ct)
    {
        GrowingSegment? growing;
        if (record.State == SegmentState.Dropped)
        {
            shard.Purge(record.Id, lineage.AncestorsOf(record), record.PurgedUntil);
            Log.HandedOff(logger, channel, record.Id, 0);
            return true;
        }

        var segment = Lazy is null
            ? await parts.Loader.LoadAsync(record, ct)
            : await LoadOrPublishColdAsync(Lazy, record, collectionRecord, view, lineage, ct);
        if (segment is null)
        {
            ReportHandoff(record, (int)record.Rows);
            return true;
        }

        bool hasIndexes;
        try
        {
            hasIndexes = await TryLoadIndexesAsync(segment, record, collectionRecord, delay, ct) is not null;
            if (!record.CompactedFrom.IsEmpty)
            {
                await parts.Postings.CompleteAsync(segment, SegmentPostings.Of(collectionRecord.Schema, shard.IndexedValues), ct);
            }

            growing = shard.Snapshot.Growing.FirstOrDefault(g => g.Id == record.Id);
            var hasSameRows = growing is not null && await parts.Loader.HasRowsOfAsync(segment, growing, ct);
            if (hasSameRows)
            {
                parts.Loader.KeepGraphs(segment, growing!, collectionRecord, parts.Metrics);
            }

            var deletes = view.DeleteFilesOf(channel).Values.Where(f => CompactionPlanner.Concerns(f, record)).ToList();
            var hasAllDeletes = hasSameRows && segment.HasAllFields && deletes.TrueForAll(f => f.From >= shard.ReadsFrom);
            if (!hasAllDeletes || !shard.TryHandOff(segment, growing!, lineage.AncestorsOf(record), record.PurgedUntil))
            {
                await parts.Loader.ApplyDeletesAsync([segment], deletes.Where(f => !_damagedDeletes.Exists(d => d.Record.Id == f.Id)), ct);
                // Apply most buffered deletes outside the lock. HandOff applies the rest when it publishes the segment.
                var buffered = shard.DeletesFrom(0);
                await parts.Loader.ApplyDeletesAsync(segment, buffered, ct);
                shard.HandOff(segment, buffered.Length, lineage.AncestorsOf(record), record.PurgedUntil);
            }
        }
        catch
        {
            segment.Release();
            throw;
        }

        if (growing is not null)
        {
            parts.Loader.ReleaseRows(segment, growing);
        }

        ReportHandoff(record, segment.Rows);
        return hasIndexes;
    }

    private void ReportHandoff(SegmentRecord record, int rows)
    {
        Log.HandedOff(logger, channel, record.Id, rows);
        if (parts.Stations.IsEnabled)
        {
            parts.Stations.Emit(
                new StationEvent(Station.Handoff, channel.Name, record.MaxTick, record.End, rows) { Segment = record.Id });
        }
    }

    /// <returns>The number of indexes loaded, or null on failure. The rows are then scanned, and the load is retried later.</returns>
    private async ValueTask<int?> TryLoadIndexesAsync(
        SealedSegment segment, SegmentRecord record, CollectionRecord collectionRecord, TimeSpan delay, CancellationToken ct)
    {
        try
        {
            if (segment.Residency is { } residency && !await parts.Residents!.TryAddIndexesAsync(residency, record, ct))
            {
                shard.Evict(residency); // Its cold index serves searches until there is space.
                return 0;
            }

            return await parts.Loader.LoadIndexesAsync(segment, record, collectionRecord, ct);
        }
        catch (MiniMilvusException e)
        {
            Log.LoadFailed(logger, e, channel, record.Id, delay);
            return null;
        }
    }

    private async ValueTask<bool> LoadIndexesAsync(
        SealedSegment held, SegmentRecord record, CollectionRecord collectionRecord, TimeSpan delay, CancellationToken ct)
    {
        try
        {
            var loaded = await TryLoadIndexesAsync(held, record, collectionRecord, delay, ct);
            if (loaded > 0)
            {
                parts.Postings.Offer(held); // Frees the postings that were built in memory.
                Log.IndexLoaded(logger, channel, record.Id);
            }

            return loaded is not null;
        }
        finally
        {
            held.Release();
        }
    }

    private Lineage LineageOf(CatalogSnapshot view)
    {
        var known = view.SegmentsOf(collection);
        var outputs = known.Values.Where(s => s.Channel == channel && !s.CompactedFrom.IsEmpty).ToList();
        outputs.ForEach(s => _outputs[s.Id] = s);
        // Once an output is settled, so are its ancestors, and its record is not needed after it leaves the catalog.
        foreach (var id in _outputs.Keys.Where(id => !known.ContainsKey(id) && shard.IsSettled(id)).ToList())
        {
            _outputs.Remove(id);
        }

        var lineage = new Lineage(_outputs);
        if (_outputs.Count > known.Count)
        {
            var needed = outputs.SelectMany(lineage.AncestorsOf).Concat(known.Keys).ToHashSet();
            foreach (var id in _outputs.Keys.Where(id => !needed.Contains(id)).ToList())
            {
                _outputs.Remove(id);
            }
        }

        return lineage;
    }

    private IEnumerable<SegmentRecord> Flushed(CatalogSnapshot view, CollectionRecord record) =>
        view.SegmentsOf(collection).Values
            .Where(s => s.Channel == channel && s.State == SegmentState.Flushed && IsPresent(record, s.Partition));

    private IEnumerable<SegmentRecord> Outputs(CatalogSnapshot view, CollectionRecord record) =>
        view.SegmentsOf(collection).Values.Where(s => s.Channel == channel && Lineage.IsOutput(s) && IsPresent(record, s.Partition));

    private static bool IsPresent(CollectionRecord record, PartitionId partition) =>
        record.Partitions.Any(p => p.Id == partition && p.State != DdlState.Dropping);

    /// <summary>
    /// Releases dropped segments. A compacted segment stays until its output replaces it. If the view no longer identifies that output,
    /// this throws and the shard is reloaded.
    /// </summary>
    private void ReleaseGone(CatalogSnapshot view, CollectionRecord record, Lineage lineage)
    {
        var known = view.SegmentsOf(collection);
        foreach (var dropped in known.Values.Where(
            s => s.Channel == channel && s.State == SegmentState.Dropped && s.CompactedFrom.IsEmpty && !shard.IsSettled(s.Id)))
        {
            shard.Release(dropped.Id);
            Log.Released(logger, channel, dropped.Id);
        }

        var replaced = Outputs(view, record).SelectMany(lineage.AncestorsOf).ToHashSet();
        var snapshot = shard.Snapshot;
        var flushed = snapshot.Sealed.Select(s => (s.Id, s.Partition)).Concat(snapshot.Cold.Select(s => (s.Id, s.Partition)));
        foreach (var segment in flushed.Where(
            s => !known.TryGetValue(s.Id, out var r) || r.State != SegmentState.Flushed || !IsPresent(record, s.Partition)))
        {
            if (!IsPresent(record, segment.Partition) || (known.TryGetValue(segment.Id, out var now) && now.State == SegmentState.Dropped))
            {
                shard.Release(segment.Id);
                Log.Released(logger, channel, segment.Id);
            }
            else if (!replaced.Contains(segment.Id))
            {
                throw MiniMilvusException.Unavailable(
                    $"{channel}: segment {segment.Id} was compacted, and its successor is no longer known");
            }
        }

        var checkpoint = view.CheckpointOf(channel)?.Position ?? LogPosition.Beginning;
        foreach (var growing in shard.Snapshot.Growing.Where(g => !replaced.Contains(g.Id) && IsPresent(record, g.Partition)))
        {
            // All rows below the checkpoint are flushed, so a segment that starts there and has no record was compacted and removed.
            if (known.TryGetValue(growing.Id, out var now) ? now.State == SegmentState.Compacted : shard.BeganAt(growing.Id) < checkpoint)
            {
                throw MiniMilvusException.Unavailable(
                    $"{channel}: segment {growing.Id} was flushed and compacted, and its successor is no longer known");
            }
        }
    }
}
