using System.Collections.Concurrent;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.DataNode.Channels;
using MiniMilvus.DataNode.Deletes;
using MiniMilvus.DataNode.Indexing;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.DataNode.Planning;

/// <summary>
/// Keeps a shard's counts, and lists its jobs: those of <see cref="JobPlanner"/>, those of manual compactions, and the upkeep of counts and
/// delete files. All of its state is a cache that the next owner rebuilds.
/// <code>
/// erasure requested at T → flush up to T → retention period → count → purge the rows dead at T → drop their deletes
/// </code>
/// </summary>
internal sealed class ShardAgenda(VChannel channel, ChannelLease lease, TimeProvider time, DataNodeOptions options)
{
    private const string AutomaticProperty = "collection.autocompaction.enabled";

    /// <summary>Counting reads all keys, so it waits for one trigger interval or until there is a delete for this many rows.</summary>
    private const int RowsPerDeleteMax = 32;

    /// <summary>Replaces the id of a request in the flush that lets rows expire.</summary>
    private const long ExpiryFlush = -1;

    public VChannel Channel => channel;

    public ChannelLease Lease => lease;

    /// <summary>Whether a new agenda would plan differently.</summary>
    public bool HasState => !Dead.IsEmpty || !Backoff.IsEmpty || ErasedUntil > Timestamp.Zero;
    public JobBackoff Backoff { get; } = new(options.RetryDelayMax, time);
    /// <summary>By manifest path, because a repair may renumber the rows.</summary>
    public ConcurrentDictionary<string, DeadRows> Dead { get; } = new(StringComparer.Ordinal);
    /// <summary>Erasures requested up to this time are complete.</summary>
    public Timestamp ErasedUntil { get; set; }

    /// <returns>The jobs that are due, and how long that list is valid if the catalog does not change.</returns>
    public (List<Job> Due, TimeSpan ValidFor) Plan(ShardView view, IReadOnlyList<CompactionRecord> requests)
    {
        var (collection, compaction) = (view.Collection, options.Compaction);
        var segments = view.Catalog.SegmentsOf(collection.Id).Values
            .Where(s => s.Channel == view.Channel && s.State == SegmentState.Flushed && view.StateOf(s.Partition) != DdlState.Dropping)
            .ToList();
        var manifests = segments.Select(s => s.ManifestPath).ToHashSet();
        Dead.Keys.Except(manifests).ToList().ForEach(path => Dead.TryRemove(path, out _));
        Backoff.Retain((path, work) => (path.Length == 0 || manifests.Contains(path))
            && (work is JobBackoff.Rewrite or ExpiryFlush || requests.Any(r => r.Id == work)
                || collection.AllIndexes().Any(i => i.Id == work)));
        var waits = Backoff.Remaining.ToList(); // Read first, so that a suspension that ends during planning is not missed.
        var resumed = Backoff.Ended;

        var isAutomatic = compaction.IsEnabled && compaction.IsAutomatic
            && !"false".Equals(collection.Properties.GetValueOrDefault(AutomaticProperty), StringComparison.OrdinalIgnoreCase);
        var erasures = requests.Where(r => r.IsErasure).Select(r => r.RequestedAt).ToList();
        var eraseUntil = erasures.Where(at => at <= view.Horizon && at <= view.FlushedUntil).DefaultIfEmpty().Max();
        var rows = segments.Sum(s => s.Rows);
        var countAt = segments.ToDictionary(s => s.Id, s => CountTime(view, s, rows, isAutomatic, eraseUntil));
        var retention = RetentionPeriod.Of(collection, options.Retention.RetentionDuration);
        var counts = new ShardCounts([.. segments.Select(s => CountsOf(view, s, countAt[s.Id] <= view.Now, eraseUntil))], view.Now)
        {
            IsAutomatic = isAutomatic,
            IsLoaded = collection.IsLoaded,
            Retention = retention,
            LastDeleteAt = view.Files.Select(f => f.MaxTick).Append(lease.LastDeletes.GetValueOrDefault(view.Channel)).Max(),
            HomeOf = CompactionPlanner.HomesOf(collection, compaction, view.Horizon.Plus(retention), view.Horizon),
            IsInverted = index => collection.Schema.Find(index.Field) is { Type: DataType.SparseFloatVector } or { IsMatched: true },
        };
        List<Job> jobs =
        [
            .. ManualJobs(view, counts, requests),
            .. isAutomatic && AwaitsExpiry(view, segments) ? [new Job.FlushShard(ExpiryFlush)] : Array.Empty<Job>(),
            .. segments.Where(s => countAt[s.Id] < Timestamp.Max).GroupBy(s => Timestamp.Later(view.Now, countAt[s.Id]))
                .Select(group => new Job.Count([.. group]) { DueAt = group.Key, Priority = -group.Min(CountedUntil) }),
            .. JobPlanner.Plan(counts, compaction.For(collection), options.DeletedBytesMin),
        ];
        var pending = view.Catalog.PendingErasuresOf(view.Channel, requests).Where(at => at > ErasedUntil).ToList();
        var keysUntil = pending.Where(at => at <= view.Horizon && at <= view.FlushedUntil).DefaultIfEmpty().Max();
        var erasesKeys = keysUntil > ErasedUntil && !HasDroppedRows(view, keysUntil) && !view.Catalog.HasDamage(view.Channel)
            && !counts.Segments.Any(s => s.MustErase || AwaitsErasure(view, s.Record, eraseUntil));
        if ((isAutomatic || erasesKeys) && Backoff.Allows("", JobBackoff.Rewrite))
        {
            if (DeleteMerger.Plan(view, erasesKeys, options).Merges.SelectMany(m => m.Files).ToList() is [.., var newest] files)
            {
                var dueAt = erasesKeys ? default : (files.Find(f => f.Matched is null) ?? newest).MaxTick.Plus(compaction.TriggerInterval);
                // After compactions, which make deletes obsolete.
                jobs.Add(new Job.MergeDeleteFiles(erasesKeys ? keysUntil : null) { DueAt = dueAt, Priority = -1 });
            }
            else if (erasesKeys)
            {
                ErasedUntil = keysUntil;
            }
        }

        // A failure is forgotten once its work is no longer planned, because it has succeeded or become unnecessary.
        resumed.Except(jobs.SelectMany(job => job.WorkIn(view))).ToList().ForEach(key => Backoff.Reset(key.Manifest, key.Work));
        jobs.AddRange(Reports(view));

        // Time alone changes the list when a job becomes due, a delete or an erasure passes the horizon, or rows and imports age.
        var deletes = view.Files.Where(_ => erasures.Count > 0 || counts.Segments.Any(s => s.Retained > 0)).Select(f => f.MaxTick);
        waits.AddRange([.. Until(view.Now, jobs.Select(j => j.DueAt)), .. Until(view.Horizon, deletes.Concat(erasures).Concat(pending))]);
        if (isAutomatic && segments.Exists(s => TimeToLive.Of(collection) is not null || counts.HomeOf(s.Partition).IsPart))
        {
            waits.Add(compaction.TriggerInterval);
        }

        return (jobs.FindAll(j => j.DueAt <= view.Now), waits.Append(TimeSpan.MaxValue).Min());

        long CountedUntil(SegmentRecord s) => DeadOf(s).Last?.MaxTick.UnixMilliseconds ?? 0;
    }

    public DeadRows DeadOf(SegmentRecord segment) => Dead.GetValueOrDefault(segment.ManifestPath, DeadRows.None);

    private IEnumerable<Job> Reports(ShardView view)
    {
        var (compaction, index) = (Backoff.FindError(isRewrite: true), Backoff.FindError(isRewrite: false));
        var isOutdated = view.Catalog.CheckpointOf(view.Channel) is { } known && (ErasedUntil > known.ErasedUntil
            || (compaction is null) != (known.FailureOf(ReportJob.Compaction) is null)
            || (index is null) != (known.FailureOf(ReportJob.IndexBuild) is null));
        return isOutdated ? [new Job.Report(compaction, index, ErasedUntil)] : [];
    }

    /// <summary>Whether a partition that was dropped by that time still has segments, whose deletes must be kept.</summary>
    private static bool HasDroppedRows(ShardView view, Timestamp until) =>
        (view.Collection.DroppedPartitions ?? []).Where(p => p.DroppedAt <= until).Select(p => p.Id).Intersect(
            view.Catalog.SegmentsOf(view.Collection.Id).Values
                .Where(s => s.State == SegmentState.Flushed && s.Channel == view.Channel).Select(s => s.Partition.Whole)).Any();

    /// <summary>Whether a purge of expired rows would be due if the checkpoint, whose time expiry uses, were not standing still.</summary>
    private bool AwaitsExpiry(ShardView view, List<SegmentRecord> segments)
    {
        var (current, share) = (view.Expiry.At(view.Horizon), options.Compaction.DeletedShare);
        return view.Expiry != default && view.FlushedUntil.Plus(options.Compaction.TriggerInterval) < view.Horizon
            && Backoff.Allows("", ExpiryFlush)
            && segments.Exists(s => current.ExpiredFractionOf(s) >= share && view.Expiry.ExpiredFractionOf(s) < share);
    }

    private IEnumerable<Job> ManualJobs(ShardView view, ShardCounts counts, IReadOnlyList<CompactionRecord> requests)
    {
        // Plans wait for the flush. Expiry needs one too: it uses the time of the checkpoint, which stands still on an idle log.
        var hasTtl = TimeToLive.Of(view.Collection) is not null;
        var unflushed = requests.Where(r => r.RequestedAt > view.FlushedUntil && (r.IsErasure || (hasTtl && !r.IsCompleted))).ToList();
        return
        [
            .. unflushed.TakeLast(1).Where(r => Backoff.Allows("", r.Id)).Select(r => new Job.FlushShard(r.Id)),
            .. requests.Except(unflushed).SelectMany(
                r => r.Plans.Where(p => p.Channel == view.Channel && p.State == CompactionPlanState.Executing
                    && view.InputsOf(p).All(s => s.IsDamaged || Backoff.Allows(s.ManifestPath, JobBackoff.Rewrite))),
                (r, plan) => new Job.Manual(r.Id, plan)
                {
                    DueAt = JobPlanner.ManualTime(counts, plan, r.RequestedAt, options.Compaction, options.DeletedBytesMin),
                    Priority = long.MaxValue - r.Id,
                }),
        ];
    }

    /// <summary>New deletes are counted only if they could change a decision.</summary>
    private Timestamp CountTime(ShardView view, SegmentRecord segment, long shardRows, bool isAutomatic, Timestamp eraseUntil)
    {
        var dead = DeadOf(segment);
        var files = dead.Uncounted(segment, view.Files);
        var deletes = files.Sum(f => f.Deletes);
        return files.Count == 0 || !IsCompactable(view, segment) ? Timestamp.Max
            : IsCountedBefore(dead, segment, eraseUntil) ? Timestamp.Zero
            : !isAutomatic || dead.Total == segment.Rows || !IsWorn(segment, dead.Total + deletes) ? Timestamp.Max
            : RowsPerDeleteMax * deletes >= shardRows && IsLarge() ? Timestamp.Zero
            : files[0].MaxTick.Plus(options.Compaction.TriggerInterval);

        bool IsLarge() => segment.Bytes / Math.Max(1, segment.Rows) * shardRows >= options.DeletedBytesMin;
    }

    private SegmentCounts CountsOf(ShardView view, SegmentRecord segment, bool isCountDue, Timestamp eraseUntil)
    {
        var (dead, expiry) = (DeadOf(segment), view.Expiry);
        var purgeable = view.PurgeableFiles is [.., var last] ? dead.Steps.FindLast(s => s.Until <= last.Until)?.Total ?? 0 : 0;
        return new SegmentCounts(segment)
        {
            Purgeable = purgeable,
            Retained = dead.Total - purgeable,
            WornAt = dead.Steps.Find(s => IsWorn(segment, s.Total))?.LastTick ?? default,
            ExpiredShare = expiry.ExpiredFractionOf(segment),
            MustErase = (purgeable > 0 && dead.Steps[0].FirstTick <= eraseUntil)
                || (segment.MinTick <= expiry.Until && expiry.TimeOf(segment.MinTick) <= eraseUntil),
            AwaitsCount = isCountDue && dead.Last is null,
            IsCompactable = IsCompactable(view, segment),
            MissingIndexes = [.. view.Collection.AllIndexes().Where(i =>
                (MissingIndex.IsMissing(view.Collection.Schema, segment, i) || MissingIndex.FindMoved(segment, i) is not null)
                && !segment.IsDamaged && Backoff.Allows(segment.ManifestPath, i.Id))],
        };
    }

    private bool AwaitsErasure(ShardView view, SegmentRecord segment, Timestamp until) => DeadOf(segment) is var dead
        && (dead.Steps.Exists(s => s.FirstTick <= until)
            || (IsCountedBefore(dead, segment, until) && dead.Uncounted(segment, view.Files).Count > 0));

    private static bool IsCountedBefore(DeadRows dead, SegmentRecord segment, Timestamp tick) =>
        (dead.Last?.MaxTick ?? segment.MinTick) < tick;

    private bool IsWorn(SegmentRecord segment, long deadRows) => deadRows >= options.Compaction.DeletedShare * segment.Rows;

    private bool IsCompactable(ShardView view, SegmentRecord segment) => !segment.IsDamaged
        && view.StateOf(segment.Partition) == DdlState.Created && Backoff.Allows(segment.ManifestPath, JobBackoff.Rewrite);

    private static IEnumerable<TimeSpan> Until(Timestamp from, IEnumerable<Timestamp> times) =>
        times.Where(t => t > from).Select(t => TimeSpan.FromMilliseconds(t.UnixMilliseconds - from.UnixMilliseconds + 1));
}
