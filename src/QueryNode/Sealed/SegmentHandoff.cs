using System.Collections.Concurrent;
using System.Collections.Immutable;
using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Time;
using MiniMilvus.QueryNode.Channels;
using MiniMilvus.QueryNode.Loading;
using MiniMilvus.QueryNode.Postings;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.QueryNode.Sealed;

/// <summary>
/// Station 19: loads a shard's flushed segments, first those already in the catalog (the target), then each new one as it appears.
/// <see cref="SegmentPublisher"/> publishes each one atomically (Q2, Q3). New segments are loaded sequentially, so that every delete is
/// always in a delete file or in the shard's buffer.
/// <code>
/// growing form: serves reads ────────────────────────────────────────────┐ atomic swap
/// sealed form:  load files → apply delete files → apply buffered deletes └→ serves reads
/// </code>
/// </summary>
internal sealed class SegmentHandoff(VChannel channel, CollectionId collection, LoadedShard shard, LazyLoader lazy,
    SegmentPublisher publisher, ShardParts parts, TimeProvider time, ILogger logger)
{
    /// <summary>Delete files found damaged when the target was loaded. The log is retained for them until they are repaired.</summary>
    private List<DamagedDeletes> _damagedDeletes = [];

    /// <summary>The manifests that were damaged at the first load, whose caller reports them.</summary>
    private HashSet<string> _damagedAtStart = [];

    private Exception? _loadFailure;

    /// <summary>The checkpoint below which the shard needs no log, and the view whose segments are all loaded, if any.</summary>
    private volatile Tuple<LogPosition, CatalogSnapshot?> _applied = new(LogPosition.Beginning, null);

    /// <summary>
    /// The known compaction outputs. An intermediate output is kept after it leaves the catalog, to trace a loaded segment to its
    /// successor.
    /// </summary>
    private readonly Dictionary<SegmentId, SegmentRecord> _outputs = [];

    /// <summary>Whether a new segment has failed to load for so long that the retries have reached their longest delay.</summary>
    public bool IsStuck { get; private set; }

    /// <summary>The position from which the shard needs the log to reload or to repair a segment.</summary>
    public LogPosition NeedsLogFrom(CatalogSnapshot now) =>
        _applied is (_, { } view) && view.SegmentsOf(collection) == now.SegmentsOf(collection)
        && view.DeleteFilesOf(channel) == now.DeleteFilesOf(channel) && now.CheckpointOf(channel) is { } checkpoint
            ? checkpoint.Position // The checkpoint of the log moves without waking the shards that follow it.
            : _applied.Item1;

    /// <summary>
    /// Publishes all flushed segments. A preload loads the local ones, and all others stay cold. Damaged or missing files are skipped and
    /// returned, so that the caller can recover their contents from the log. Any other error fails the whole load.
    /// </summary>
    public async Task<TargetDamage> LoadTargetAsync(CatalogSnapshot view, Action<int> reportPercent, CancellationToken ct)
    {
        if (view.FindCollection(collection) is not { } record)
        {
            return new TargetDamage([], []);
        }

        shard.IndexValues(ValueIndexes.Of(record));
        var partitions = LivePartitions(record);
        var wanted = Flushed(view, partitions).OrderBy(s => s.Id.Value).ToList();
        var loaded = 0;
        var toVerify = wanted.FindAll(s => (parts.Store.IsLocal && lazy.Preloads) || parts.Damage.IsSuspect(s));
        _damagedDeletes = await parts.Damage.FindAsync(
            view.DeleteFilesOf(channel).Values.Where(f => toVerify.Exists(s => CompactionPlanner.Concerns(f, s))), ct);
        var (lineage, filesOf) = (LineageOf(view), FilesIn(view));
        var (segments, damaged) = (new ConcurrentQueue<SealedSegment>(), new ConcurrentQueue<DamagedSegment>());
        try
        {
            await Concurrently.ForEachAsync(wanted, parts.Options.LoadConcurrency, async (next, token) =>
            {
                try
                {
                    var stored = NewStored(filesOf(next), lineage);
                    if (!lazy.Preloads && !parts.Damage.IsSuspect(next))
                    {
                        shard.PublishCold(stored);
                    }
                    else if (await LoadOrPublishColdAsync(stored, record, token) is { } segment)
                    {
                        segments.Enqueue(segment);
                    }
                }
                catch (MiniMilvusException e) when (SegmentStore.IsDamage(e))
                {
                    damaged.Enqueue(new DamagedSegment(next, e));
                    Log.SegmentDamaged(logger, channel, next.Id, next.Start, e.Message);
                }

                reportPercent(100 * Interlocked.Increment(ref loaded) / wanted.Count);
            }, ct);
            // Indexes come after all rows, so that they cannot take memory that the rows need. Rows can be searched without an index.
            await publisher.PublishAsync([.. segments.OrderBy(s => s.Id.Value)], record, parts.Options.RetryDelay, ct);
        }
        finally
        {
            segments.ToList().ForEach(s => s.Release());
        }

        foreach (var empty in Outputs(view, partitions).Where(s => s.State == SegmentState.Dropped))
        {
            shard.PublishCold(NewStored(filesOf(empty), lineage));
        }

        if (damaged.IsEmpty && _damagedDeletes.Count == 0)
        {
            toVerify.ForEach(s => parts.Damage.Suspects.TryRemove(s.Id, out _));
        }

        ReleaseObsolete(view, partitions, lineage);
        _damagedAtStart = [.. damaged.Select(s => s.Record.ManifestPath)];
        return new TargetDamage([.. damaged], _damagedDeletes);
    }

    /// <summary>
    /// Watches the catalog until cancelled: hands off segments, loads indexes, releases dropped segments and trims the delete buffer.
    /// </summary>
    public async Task FollowAsync(CatalogView catalog, CatalogSnapshot view, CancellationToken ct)
    {
        var backoff = new Backoff(time, parts.Options.RetryDelay, parts.Options.RetryDelayMax);
        while (true)
        {
            _loadFailure = null;
            parts.Unflushed.Set(channel, view.CheckpointOf(channel)?.FailureOf(ReportJob.Flush) is not null);
            var (hasRows, hasIndexes) = await CatchUpAsync(view, backoff.Next, ct);
            if (hasRows && view.CheckpointOf(channel) is { } checkpoint)
            {
                // Trim only now that all rows of this view are loaded. Until then, a segment may need deletes below its checkpoint.
                shard.TrimDeletes(checkpoint.Position);
                _applied = new(checkpoint.Position, view);
            }

            IsStuck = _loadFailure is not null && backoff.Next >= parts.Options.RetryDelayMax;
            if (IsStuck && !hasRows && !SealedBudget.IsShortage(_loadFailure!))
            {
                // The growing form keeps serving, but not at the cost of the log or the memory that other collections need.
                if (parts.Growing.IsWaitedFor || parts.Memory.Pressure > 0)
                {
                    throw MiniMilvusException.Unavailable($"{channel}: memory is short, and {_loadFailure!.Message}", _loadFailure);
                }

                if (view.CheckpointOf(channel) is { } known && (!view.HasDamage(channel) || known.FailureOf(ReportJob.Rebuild) is not null))
                {
                    _applied = new(known.Position, null);
                }
            }

            lazy.Changed.Pulse();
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
        var partitions = LivePartitions(record);
        var lineage = LineageOf(view);
        ReleaseObsolete(view, partitions, lineage);
        // Check the damaged delete files again, because they may have been repaired. Until then, their deletes exist only in the log.
        _damagedDeletes = await parts.Damage.FindAsync(view.DeleteFilesOf(channel).Values.Where(IsDamaged), ct);
        await parts.Damage.ReportAsync(_damagedDeletes, ct);
        var (hasRows, hasIndexes) = (_damagedDeletes.Count == 0, true);
        var filesOf = FilesIn(view);
        UpdateStored(view, filesOf, lineage);
        var resident = new ResidentSegments(shard);
        foreach (var segment in Flushed(view, partitions).Concat(Outputs(view, partitions).Where(s => s.State == SegmentState.Dropped)))
        {
            try
            {
                if (!shard.IsSettled(segment.Id))
                {
                    if (!segment.CompactedFrom.IsEmpty && !CanReplace(segment, view, lineage, out var isBehind))
                    {
                        // The compaction inputs continue to serve reads.
                        hasIndexes &= !isBehind; // False makes the caller retry.
                        hasRows &= lineage.IsHeld(segment, shard.IsSettled);
                        continue;
                    }

                    hasIndexes &= await HandOffAsync(NewStored(filesOf(segment), lineage), record, delay, ct);
                }
                else if (resident.Find(segment.Id) is { } present && present.TryAcquire())
                {
                    hasIndexes &= await LoadIndexesAsync(present, record, delay, ct);
                }
            }
            catch (Exception e) when (e is not OperationCanceledException)
            {
                // The growing form or the compaction inputs continue to serve reads, so it is safe to retry later.
                Log.LoadFailed(logger, _loadFailure = e, channel, segment.Id, delay);
                hasIndexes = false;
                hasRows &= !segment.CompactedFrom.IsEmpty && lineage.IsHeld(segment, shard.IsSettled);
            }
        }

        return (hasRows, hasIndexes);
    }

    /// <summary>Whether a compaction output can replace its inputs without hiding rows from a read or losing an index (Q7, Q2).</summary>
    /// <param name="isBehind">
    /// True if the shard only needs to catch up, so the caller must retry even if the catalog does not change.
    /// </param>
    private bool CanReplace(SegmentRecord output, CatalogSnapshot view, Lineage lineage, out bool isBehind)
    {
        // The output lacks the rows deleted up to PurgedUntil, so wait until tSafe reaches that timestamp. The exception is when replay is
        // blocked on memory that the replacement frees. Reads then fail with a retriable error until tSafe catches up.
        isBehind = shard.SafeTime.Value < output.PurgedUntil && !parts.Growing.IsWaitedFor;
        // The inputs prevent trimming of the delete buffer (Q10), so do not wait for the output's index if replay needs memory.
        // Nor if index builds are failing, because the inputs' files would never be erased.
        if (isBehind || output.State == SegmentState.Dropped || output.IsSmall || parts.Growing.IsWaitedFor
            || view.CheckpointOf(channel)?.FailureOf(ReportJob.IndexBuild) is not null)
        {
            return !isBehind;
        }

        var ancestors = lineage.AncestorsOf(output);
        var resident = shard.Snapshot.Sealed.Where(s => ancestors.Contains(s.Id)).ToList();
        var cold = shard.Snapshot.Cold.Where(s => ancestors.Contains(s.Id) && s.EmptyFrom == Timestamp.Max).ToList();
        if (cold.Exists(s => s.Files.Deletes.Any()))
        {
            return true; // Their delete files may be garbage-collected before the index is built.
        }

        var coldIndexes = cold.SelectMany(s => s.Record.Indexes).Where(i => i.ColdBytes > 0);
        return !view.Collections[collection].Indexes.Any(i => output.Indexes.All(built => built.IndexId != i.Id)
            && (resident.Exists(s => s.HasGraph(i.Field, i.Id)) || coldIndexes.Any(built => built.IndexId == i.Id)));
    }

    /// <returns>Whether the segment has all its indexes.</returns>
    private async ValueTask<bool> HandOffAsync(StoredSegment stored, CollectionRecord owner, TimeSpan delay, CancellationToken ct)
    {
        var (record, hasIndexes) = (stored.Record, true);
        stored.UsedAt = shard.Snapshot.Stored.Select(s => s.UsedAt).Append(TimeSpan.MinValue).Max();
        SealedSegment? segment;
        try
        {
            segment = await LoadOrPublishColdAsync(stored, owner, ct);
        }
        catch (MiniMilvusException e) when (SegmentStore.IsDamage(e) && !record.IsDamaged && !_damagedAtStart.Contains(record.ManifestPath))
        {
            await parts.Damage.ReportAsync(record, ct);
            throw;
        }

        if (segment is not null)
        {
            try
            {
                hasIndexes = await publisher.PublishAsync([segment], owner, delay, ct);
                segment.ShareRowsWithInterim();
            }
            catch (MiniMilvusException e) when (SegmentStore.IsDamage(e))
            {
                await parts.Damage.ReportAsync(await parts.Damage.FindAsync(stored.Files.Deletes, ct), ct);
                throw;
            }
            finally
            {
                segment.Release();
            }
        }

        Log.HandedOff(logger, channel, record.Id, (int)record.Rows);
        if (parts.Stations.IsEnabled && record.State == SegmentState.Flushed)
        {
            parts.Stations.Emit(
                new StationEvent(Station.Handoff, channel.Name, record.MaxTick, record.End, (int)record.Rows) { Segment = record.Id });
        }

        return hasIndexes;
    }

    /// <summary>
    /// Loads a new segment if it replaces one that is in memory, so that a flush or compaction does not slow searches. A local segment is
    /// also loaded unless one of its compaction inputs was evicted. Any other segment is published cold, and null is returned.
    /// </summary>
    private async Task<SealedSegment?> LoadOrPublishColdAsync(StoredSegment stored, CollectionRecord owner, CancellationToken ct)
    {
        var (record, snapshot) = (stored.Record, shard.Snapshot);
        if (record.State == SegmentState.Flushed)
        {
            if (!parts.Store.IsLocal && parts.Damage.IsSuspect(record))
            {
                await parts.Cold.VerifyAsync(record, ct);
            }

            var isWanted = snapshot.Segments.Any(s => s.Id == record.Id || stored.Replaced.Contains(s.Id))
                || (parts.Store.IsLocal && !snapshot.Cold.Any(s => stored.Replaced.Contains(s.Id)));
            if (isWanted && await parts.Store.ReadOrRefetchAsync(record, () => lazy.TryLoadNewAsync(stored, owner, ct)) is { } segment)
            {
                return segment;
            }
        }

        // If all rows of the compaction inputs are deleted, the output has no live rows either, even if it retains some deleted ones.
        stored.ReportEmpty(record.CompactedFrom.Select(id => snapshot.Stored.FirstOrDefault(s => s.Id == id)?.EmptyFrom ?? Timestamp.Max)
            .DefaultIfEmpty(Timestamp.Max).Max());
        shard.PublishCold(stored);
        return null;
    }

    /// <summary>
    /// Updates each segment's list of index and delete files from the catalog, unless it has been compacted or dropped (Q10).
    /// </summary>
    private void UpdateStored(CatalogSnapshot view, Func<SegmentRecord, StoredFiles> filesOf, Lineage lineage)
    {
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
                shard.PublishCold(NewStored(filesOf(record), lineage)); // Repaired files may number the rows differently.
            }
        }
    }

    private StoredSegment NewStored(StoredFiles files, Lineage lineage) => new(files, lineage.AncestorsOf(files.Record), lazy.Changed);

    /// <summary>
    /// Returns a lookup of each segment's files. It omits damaged delete files, because their deletes were replayed into the buffer.
    /// </summary>
    private Func<SegmentRecord, StoredFiles> FilesIn(CatalogSnapshot view)
    {
        var deletes = view.DeleteFilesOf(channel).Values.Where(f => !IsDamaged(f)).ToImmutableArray();
        var checkpoint = _damagedDeletes.Select(d => d.Record.From)
            .Aggregate(view.CheckpointOf(channel)?.Position ?? LogPosition.Beginning, LogPosition.Min);
        return record => new StoredFiles(record, deletes, checkpoint);
    }

    private bool IsDamaged(DeleteFileRecord file) => _damagedDeletes.Exists(d => d.Record.Id == file.Id);

    /// <summary>Loads the missing indexes and releases the caller's reference to the segment. Returns false on failure.</summary>
    private async ValueTask<bool> LoadIndexesAsync(SealedSegment held, CollectionRecord owner, TimeSpan delay, CancellationToken ct)
    {
        try
        {
            var loaded = await publisher.TryLoadIndexesAsync(held, owner, delay, ct);
            if (loaded > 0)
            {
                parts.Postings.Offer(held); // Frees the postings that were built in memory.
                Log.IndexLoaded(logger, channel, held.Id);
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
        // Forget the outputs that this shard has settled (published, replaced or released) and that have left the catalog. Their ancestors
        // are settled too.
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

    private IEnumerable<SegmentRecord> Flushed(CatalogSnapshot view, HashSet<PartitionId> partitions) =>
        view.SegmentsOf(collection).Values
            .Where(s => s.Channel == channel && s.State == SegmentState.Flushed && partitions.Contains(s.Partition));

    private IEnumerable<SegmentRecord> Outputs(CatalogSnapshot view, HashSet<PartitionId> partitions) =>
        view.SegmentsOf(collection).Values.Where(s => s.Channel == channel && Lineage.IsOutput(s) && partitions.Contains(s.Partition));

    private static HashSet<PartitionId> LivePartitions(CollectionRecord record) =>
        [.. record.Partitions.Where(p => p.State != DdlState.Dropping).Select(p => p.Id)];

    /// <summary>
    /// Releases dropped segments. A compacted segment stays until its output replaces it. If the view no longer identifies that output,
    /// this throws and the shard is reloaded.
    /// </summary>
    private void ReleaseObsolete(CatalogSnapshot view, HashSet<PartitionId> partitions, Lineage lineage)
    {
        var known = view.SegmentsOf(collection);
        foreach (var dropped in known.Values.Where(
            s => s.Channel == channel && s.State == SegmentState.Dropped && s.CompactedFrom.IsEmpty && !shard.IsSettled(s.Id)))
        {
            shard.Release(dropped.Id);
            Log.Released(logger, channel, dropped.Id);
        }

        var replaced = Outputs(view, partitions).SelectMany(lineage.AncestorsOf).ToHashSet();
        foreach (var segment in shard.Snapshot.Stored.Where(
            s => !known.TryGetValue(s.Id, out var r) || r.State != SegmentState.Flushed || !partitions.Contains(s.Partition)))
        {
            if (!partitions.Contains(segment.Partition)
                || (known.TryGetValue(segment.Id, out var now) && now.State == SegmentState.Dropped))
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
        foreach (var growing in shard.Snapshot.Growing.Where(g => !replaced.Contains(g.Id) && partitions.Contains(g.Partition)))
        {
            // All rows below the checkpoint are flushed, so a segment that starts there and has no record was compacted and removed.
            if (known.TryGetValue(growing.Id, out var now) ? now.State == SegmentState.Compacted : shard.StartOf(growing.Id) < checkpoint)
            {
                throw MiniMilvusException.Unavailable(
                    $"{channel}: segment {growing.Id} was flushed and compacted, and its successor is no longer known");
            }
        }
    }

    /// <summary>Finds a sealed segment in the shard's current snapshot, without searching all of them for each id.</summary>
    private sealed class ResidentSegments(LoadedShard shard)
    {
        private ImmutableArray<SealedSegment> _indexed;
        private Dictionary<SegmentId, SealedSegment> _byId = [];

        public SealedSegment? Find(SegmentId id)
        {
            var current = shard.Snapshot.Sealed;
            if (current != _indexed)
            {
                _indexed = current;
                _byId = current.ToDictionary(s => s.Id);
            }

            return _byId.GetValueOrDefault(id);
        }
    }
}
