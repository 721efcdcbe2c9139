using System.Collections.Immutable;
using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.DataNode.Channels;
using MiniMilvus.DataNode.Compaction;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.DataNode.Garbage;

/// <summary>Asks the query nodes which segments of a collection they serve. Throws Unavailable if one does not answer.</summary>
internal delegate Task<HashSet<SegmentId>> ServedSegments(CollectionRecord collection, CancellationToken ct);

/// <summary>
/// Deletes segment, index and delete files that were dropped, replaced or abandoned, as decided by <see cref="GarbageFiles"/>.
/// <para>
/// An upload that has not committed yet looks abandoned, but must be kept. Every file name therefore contains an increasing attempt
/// number, and each pass allocates a new number as its horizon. A file is deleted only if its number is below the horizon and its upload is
/// not running on this node. Such a file can never be committed: earlier owners of the channel are fenced, and later owners use higher
/// numbers (S9).
/// </para>
/// <para>
/// Compaction inputs are kept for as long as a query node serves them, because it may read them on demand (D6).
/// </para>
/// </summary>
internal sealed class GarbageCollector(
    CatalogView catalog,
    IEnumerable<ChannelLease> leases,
    IObjectStore objects,
    LiveAttempts live,
    TimeProvider time,
    Metrics metrics,
    ILogger log,
    DataNodeOptions options) : IDisposable
{
    // The longest chain: mark a segment as dropped, delete its files, remove its record.
    private const int PassesMax = 3;

    // The other scans cover only the collections that have changed since the last one.
    private const int ScansPerCompleteScan = 24;

    // Limits how often a busy catalog is scanned.
    private static readonly TimeSpan s_pause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_retryDelay = TimeSpan.FromSeconds(10);
    private readonly DropTolerance _tolerance = new(options.Compaction, objects.MapsViews, time);
    private readonly RetentionHorizons _retention = new(options.Retention.RetentionDuration, time);
    private readonly AsyncGate _gate = new();

    private readonly GarbageSchedule _schedule = new(catalog, time);
    private int _scans;

    // Collections in which the last pass removed files or records. Either can make the other obsolete.
    private readonly HashSet<CollectionId> _changed = [];

    // Collections whose last pass failed or left files to a query node, and when that was.
    private readonly Dictionary<(PChannel Channel, CollectionId Collection), long> _postponed = [];

    /// <summary>Tells which compaction inputs are still in use.</summary>
    public ServedSegments FindServed { get; init; } = (_, _) => Task.FromResult(new HashSet<SegmentId>());

    public void Dispose() => _schedule.Dispose();

    /// <summary>Collects at each deadline. A periodic full scan finds the files that have no record, such as failed uploads.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        var (scannedAt, interval) = (time.GetTimestamp(), options.GarbageInterval);
        while (interval > TimeSpan.Zero)
        {
            await Task.Delay(Clamp(interval, s_pause), time, ct);
            var revision = catalog.Current.Revision;
            var isFullScan = time.GetElapsedTime(scannedAt) >= interval;
            scannedAt = isFullScan ? time.GetTimestamp() : scannedAt;
            var dueIn = Clamp(await CollectDueAsync(isFullScan, ct), interval - time.GetElapsedTime(scannedAt));
            using var timeout = new CancellationTokenSource(Clamp(dueIn - s_pause, TimeSpan.FromDays(1)), time);
            using var wait = CancellationTokenSource.CreateLinkedTokenSource(ct, timeout.Token);
            try
            {
                await catalog.ChangedAsync(revision, wait.Token);
            }
            catch (OperationCanceledException) when (!ct.IsCancellationRequested)
            {
                // The next deadline is near.
            }
        }
    }

    /// <summary>Deletes the files whose deadline has passed.</summary>
    /// <param name="isFullScan">Whether to also list the collections in which nothing is due.</param>
    /// <returns>The time until the next deadline.</returns>
    public async Task<TimeSpan> CollectDueAsync(bool isFullScan, CancellationToken ct)
    {
        using var turn = await _gate.EnterAsync(ct);
        var (next, (snapshot, shared)) = (TimeSpan.MaxValue, _schedule.Update(leases));
        _scans += isFullScan ? 1 : 0;
        foreach (var lease in leases.Where(l => !l.IsLost && options.GarbageInterval > TimeSpan.Zero))
        {
            try
            {
                next = Clamp(await CollectDueAsync(lease, snapshot, shared, isFullScan, ct), next);
            }
            catch (MiniMilvusException e) when (e.Kind != ErrorKind.Internal)
            {
                // After Fenced, the channel's worker exits. After the other errors, the next pass tries again.
                Log.GarbageNotCollected(log, lease.Channel, e.Message);
                next = Clamp(s_retryDelay, next);
            }
        }

        return next;
    }

    // A timer rounds less than a millisecond to zero, which would cause a busy loop.
    private static TimeSpan Clamp(TimeSpan wait, TimeSpan max) =>
        new(Math.Max(TimeSpan.TicksPerMillisecond, Math.Min(wait.Ticks, max.Ticks)));

    private async Task<TimeSpan> CollectDueAsync(
        ChannelLease lease, CatalogSnapshot snapshot, SharedFiles shared, bool isFullScan, CancellationToken ct)
    {
        var (schedule, now) = (_schedule.Of(lease), default(Timestamp?));
        var due = new Dictionary<CollectionId, (HashSet<object> Records, TimeSpan Next)>();
        var candidates = schedule.FindCandidates(_postponed.Keys.Where(key => key.Channel == lease.Channel).Select(key => key.Collection));
        var wanted = candidates.Where(c => snapshot.FindCollection(c) is null && lease.HasWritten(c)).ToHashSet();
        var dropped = wanted.ToList();
        if (wanted.Count > 0 && live.Numbers() is not { Count: 0 })
        {
            dropped.ForEach(id => due[id] = ([], s_retryDelay));
            wanted.Clear(); // An upload may still add files to these dropped collections.
        }

        foreach (var collection in CollectionsOf(snapshot, lease.Channel, candidates))
        {
            var failures = CheckpointsOf(snapshot, collection, lease).SelectMany(c => c.Failures?.Keys ?? []).ToList();
            // A job that fails again changes nothing in the catalog.
            var (records, dueNext) = due[collection.Id] = ([], failures.Count > 0 ? s_retryDelay : TimeSpan.MaxValue);
            if (_postponed.TryGetValue((lease.Channel, collection.Id), out var since)
                ? time.GetElapsedTime(since) >= options.RetryDelayMax
                : lease.Abandoned.TryRemove(collection.Id, out _) || failures.Contains(ReportJob.GarbageCollection))
            {
                wanted.Add(collection.Id);
            }

            var deadlines = (DropHorizon horizon, Timestamp retainedFrom) => collection.Channels.Where(v => v.PChannel == lease.Channel)
                .SelectMany(shard => GarbageDeadlines.Of(snapshot, shared, collection, shard, horizon, retainedFrom));
            if (!deadlines(DropHorizon.None, Timestamp.Zero).Any())
            {
                continue; // Without garbage, the oracle is not called.
            }

            now ??= await lease.NowAsync(ct);
            foreach (var (record, dueIn) in deadlines(
                _tolerance.HorizonOf(snapshot, shared, collection.Id, lease.Channel, now.Value), _retention.At(collection, now.Value)))
            {
                if (dueIn > TimeSpan.Zero)
                {
                    due[collection.Id] = (records, dueNext = Clamp(dueIn, dueNext));
                }
                else if (records.Add(record) && !schedule.WasCollected(collection.Id, record))
                {
                    wanted.Add(collection.Id);
                }
            }
        }

        var isComplete = isFullScan && (!schedule.WasScanned || _scans % ScansPerCompleteScan == 0);
        wanted.UnionWith(isFullScan ? schedule.Unscanned : []);
        for (var pass = 0; pass < PassesMax && (isComplete || wanted.Count > 0); pass++)
        {
            while (await CollectAsync(lease, ct, isComplete ? null : wanted) is null)
            {
                await Task.Delay(options.RetryDelayMin, time, ct);
            }

            (isComplete, wanted) = (false, [.. _changed]);
            _changed.Clear();
        }

        var next = schedule.Complete(candidates, due, isFullScan);
        _postponed.Keys.Where(key => snapshot.FindCollection(key.Collection) is null).ToList().ForEach(key => _postponed.Remove(key));
        return _postponed.Keys.Any(key => key.Channel == lease.Channel) ? Clamp(options.RetryDelayMax, next) : next;
    }

    private static IEnumerable<ChannelCheckpoint> CheckpointsOf(CatalogSnapshot catalog, CollectionRecord collection, ChannelLease lease) =>
        collection.Channels.Where(v => v.PChannel == lease.Channel).Select(catalog.CheckpointOf).OfType<ChannelCheckpoint>();

    private static IEnumerable<CollectionRecord> CollectionsOf(CatalogSnapshot snapshot, PChannel channel, IEnumerable<CollectionId> ids) =>
        ids.Order().Select(snapshot.FindCollection).OfType<CollectionRecord>()
            .Where(c => c.State == DdlState.Created && c.Channels.Any(v => v.PChannel == channel));

    /// <summary>
    /// Runs one pass over a channel. Returns the number of files deleted, or null if an attempt is still being assigned its number, in
    /// which case no file can be classified safely.
    /// </summary>
    public async Task<int?> CollectAsync(ChannelLease lease, CancellationToken ct, IReadOnlySet<CollectionId>? only = null)
    {
        var attemptHorizon = await lease.AllocateIdAsync(ct);
        if (live.Numbers() is not { } active)
        {
            return null;
        }

        // Confirm the term after allocating the horizon, so that the next owner's attempt numbers are above it.
        await lease.CommitAsync(new ConfirmTerm(lease.WholeLog, lease.Term), ct);
        // Copy this list before reading the catalog. Otherwise, a collection created in between would appear to be dropped (F3).
        var written = (only?.Where(lease.HasWritten) ?? lease.WrittenCollections).ToList();
        var snapshot = await catalog.RefreshAsync(ct);
        var now = await lease.NowAsync(ct);
        var shared = SharedFiles.Of(snapshot);
        _retention.Prune(snapshot);
        var count = 0;
        var listed = only is null ? await objects.TryListAllFilesAsync(ct) : null;
        foreach (var collection in CollectionsOf(snapshot, lease.Channel, only ?? snapshot.Collections.Keys))
        {
            string? error = null;
            _postponed.Remove((lease.Channel, collection.Id));
            try
            {
                await CollectOneAsync(collection);
            }
            catch (MiniMilvusException e) when (e.Kind is not (ErrorKind.Fenced or ErrorKind.Internal))
            {
                Log.GarbageNotCollected(log, lease.Channel, error = e.Message);
                _postponed[(lease.Channel, collection.Id)] = time.GetTimestamp();
            }

            foreach (var known in CheckpointsOf(snapshot, collection, lease))
            {
                await lease.ReportAsync(known, ReportJob.GarbageCollection, error, ct);
            }
        }

        // An upload by this node can finish after the files of a dropped collection were deleted. This node writes only to collections that
        // it has seen in the catalog, so one that has since disappeared was dropped (D1).
        foreach (var collection in written.Where(c => snapshot.FindCollection(c) is null))
        {
            // Unregister before deleting, so that a concurrent write registers the collection again for the next pass.
            lease.ForgetCollection(collection);
            lease.Abandoned.TryRemove(collection, out _);
            count += (await objects.DeleteUnsharedAsync(collection, shared, ct)).Deleted;
        }

        metrics.Collected(count);
        Log.GarbageCollected(log, lease.Channel, count);
        return count;

        async Task CollectOneAsync(CollectionRecord collection)
        {
            var files = (listed?[collection.Id] ?? await objects.ListFilesAsync(collection.Id, ct)).Select(file => file.Key).ToHashSet();
            var segmentsWithFiles = files.Select(key => ObjectPaths.ParseSegment(key)?.Segment).OfType<SegmentId>().ToHashSet();
            var dropHorizon = _tolerance.HorizonOf(snapshot, shared, collection.Id, lease.Channel, now);
            var isFinished = (long number) => number < attemptHorizon && !active.Contains(number);
            var unused = new GarbageFiles(snapshot, collection, lease.Channel, files, isFinished, dropHorizon).Find().ToList();
            var served = await FindServedInputsAsync(snapshot, collection, dropHorizon, ct);
            if (served.Count > 0)
            {
                // They also need the delete files that they had when they were replaced. The record protects inherited files.
                unused.RemoveAll(key => ObjectPaths.ParseSegment(key) is not { } path || served.Contains(path.Segment));
                segmentsWithFiles.UnionWith(served);
                _postponed[(lease.Channel, collection.Id)] = time.GetTimestamp();
            }

            // Skip files that a snapshot or fork references. Their segment's record is kept, so a later pass checks them again (F3).
            if (await objects.DeleteAllAsync(unused.Where(key => !shared.Contains(key)), ct) is > 0 and var deleted)
            {
                count += deleted;
                _changed.Add(collection.Id);
            }

            foreach (var channel in collection.Channels.Where(c => c.PChannel == lease.Channel))
            {
                await RemoveObsoleteRecordsAsync(
                    lease, collection, channel, snapshot, isFinished, dropHorizon.OfRecords,
                    _retention.At(collection, now), segmentsWithFiles, ct);
            }
        }
    }

    private async Task<HashSet<SegmentId>> FindServedInputsAsync(
        CatalogSnapshot snapshot, CollectionRecord collection, DropHorizon horizon, CancellationToken ct)
    {
        var inputs = snapshot.SegmentsOf(collection.Id).Values
            .Where(s => s.State == SegmentState.Compacted && s.CompactedAt <= horizon.OfFiles(s)).Select(s => s.Id).ToHashSet();
        inputs.IntersectWith(inputs.Count > 0 && collection.IsLoaded ? await FindServed(collection, ct) : []);
        return inputs;
    }

    /// <summary>
    /// Removes obsolete catalog records: output segments that failed compactions left in the Compacting state, compacted segments whose
    /// files are gone, delete files that no longer apply to any segment, and dropped indexes.
    /// </summary>
    private async Task RemoveObsoleteRecordsAsync(
        ChannelLease lease,
        CollectionRecord collection,
        VChannel channel,
        CatalogSnapshot snapshot,
        Func<long, bool> isFinished,
        Timestamp dropHorizon,
        Timestamp retainedFrom,
        HashSet<SegmentId> segmentsWithFiles,
        CancellationToken ct)
    {
        var segments = snapshot.SegmentsOf(collection.Id).Values.Where(s => s.Channel == channel).ToList();
        // segmentsWithFiles was computed before this pass deleted anything, so a record is removed one pass after its last file.
        var livePartitions = collection.Partitions.Select(p => p.Id).ToHashSet();
        var purgeRecords = segments.GroupBy(s => livePartitions.Contains(s.Partition) ? s.Partition.Whole : default)
            .Select(FindLatestPurgeRecord).ToHashSet();
        var obsolete = segments
            .Where(s => !segmentsWithFiles.Contains(s.Id) && !purgeRecords.Contains(s.Id))
            .Where(s => s.State == SegmentState.Compacting ? isFinished(s.Id.Value) : GarbageFiles.IsPastDropTolerance(s, dropHorizon))
            .Select(s => s.Id).ToImmutableArray();
        if (!obsolete.IsEmpty)
        {
            await lease.CommitAsync(new ForgetSegments(channel, lease.Term, collection.Id, obsolete), ct);
        }

        // Drop the segments of partitions that no longer exist. A partition's record is removed in the last step of its drop, so no reader
        // uses them. Partitions dropped within the retention period are kept, because a fork at an earlier time needs them (F5).
        var retained = CollectionHistory.DroppedAfter(collection, retainedFrom).Select(p => p.Id).ToHashSet();
        var orphans = segments
            .Where(s => s.State == SegmentState.Flushed && !livePartitions.Contains(s.Partition) && !retained.Contains(s.Partition))
            .Select(s => s.Id).ToImmutableArray();
        if (!orphans.IsEmpty)
        {
            await lease.CommitAsync(new DropSegments(channel, lease.Term, collection.Id, orphans), ct);
            _changed.Add(collection.Id);
        }

        // Remove the records of dropped and replaced indexes. The next pass then finds their files unreferenced and deletes them.
        var dropped = segments.SelectMany(s =>
            s.Indexes.Where(f => collection.AllIndexes().All(i => i.Id != s.IndexServedBy(f))).Select(f => (s, f)));
        foreach (var (segment, file) in dropped)
        {
            await lease.CommitAsync(new DiscardIndex(channel, lease.Term, segment.Id, collection.Id, file.IndexId, file.Path), ct);
            _changed.Add(collection.Id);
        }

        var live = segments.Where(s => s.State == SegmentState.Flushed && !orphans.Contains(s.Id)).ToList();
        var applied = GarbageDeadlines.AppliedDeleteFiles(snapshot, channel, live).Select(f => f.Id).ToImmutableArray();
        if (!applied.IsEmpty)
        {
            await lease.CommitAsync(new DiscardDeletes(channel, lease.Term, collection.Id, applied), ct);
            _changed.Add(collection.Id);
        }
    }

    // Finds the segment record with the highest PurgedUntil. It is kept even if its compaction left no rows, because query nodes need that
    // timestamp to reject earlier reads (Q7). One record is kept per partition, since query nodes ignore dropped partitions.
    private static SegmentId FindLatestPurgeRecord(IEnumerable<SegmentRecord> segments) =>
        segments
            .Where(s => s.State is SegmentState.Flushed or SegmentState.Dropped && s.PurgedUntil > Timestamp.Zero)
            .MaxBy(s => (s.PurgedUntil, s.State == SegmentState.Flushed))?.Id ?? SegmentId.None;
}
