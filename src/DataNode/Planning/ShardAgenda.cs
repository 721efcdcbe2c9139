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

    /// <summary>Delete files are merged after compactions, which make deletes obsolete.</summary>
    private const long DeleteMergePriority = -1;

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
        // 1. Forget the state of segments, indexes and requests that no longer exist.
        var segments = FlushedSegmentsOf(view);
        ForgetObsoleteState(view, segments, requests);
        var suspensions = Backoff.Remaining.ToList(); // Read first, so that a suspension that ends during planning is not missed.
        var resumed = Backoff.Ended;

        // 2. Collect what is known about each segment's rows, and decide when its new deletes are counted.
        var isAutomatic = AllowsAutomaticCompaction(view.Collection);
        var erasures = requests.Where(r => r.IsErasure).Select(r => r.RequestedAt).ToList();
        var eraseUntil = LatestReadyErasure(view, erasures);
        var rows = segments.Sum(s => s.Rows);
        var countAt = segments.ToDictionary(s => s.Id, s => CountTime(view, s, rows, isAutomatic, eraseUntil));
        var counts = ShardCountsOf(view, segments, countAt, isAutomatic, eraseUntil);

        // 3. List the jobs, whether or not they are due yet.
        var jobs = ManualJobs(view, counts, requests);
        if (isAutomatic && AwaitsExpiry(view, segments))
        {
            jobs.Add(new Job.FlushShard(ExpiryFlush));
        }

        jobs.AddRange(CountJobs(view, segments, countAt));
        jobs.AddRange(JobPlanner.Plan(counts, options.Compaction.For(view.Collection), options.DeletedBytesMin));
        var pendingErasures = view.Catalog.PendingErasuresOf(view.Channel, requests).Where(at => at > ErasedUntil).ToList();
        if (PlanDeleteMerge(view, counts, eraseUntil, keysUntil: LatestReadyErasure(view, pendingErasures)) is { } merge)
        {
            jobs.Add(merge);
        }

        // 4. Report changes in the failures and in the progress of erasure.
        ForgetResolvedFailures(view, resumed, jobs);
        jobs.AddRange(Reports(view));

        // 5. Return the due jobs, and the time until the list changes.
        var validFor = TimeUntilChange(view, counts, jobs, erasures, pendingErasures);
        return (jobs.FindAll(j => j.DueAt <= view.Now), suspensions.Append(validFor).Min());
    }

    public DeadRows DeadOf(SegmentRecord segment) => Dead.GetValueOrDefault(segment.ManifestPath, DeadRows.None);

    private static List<SegmentRecord> FlushedSegmentsOf(ShardView view) =>
        view.Catalog.SegmentsOf(view.Collection.Id).Values
            .Where(s => s.Channel == view.Channel && s.State == SegmentState.Flushed && view.StateOf(s.Partition) != DdlState.Dropping)
            .ToList();

    private void ForgetObsoleteState(ShardView view, List<SegmentRecord> segments, IReadOnlyList<CompactionRecord> requests)
    {
        var manifests = segments.Select(s => s.ManifestPath).ToHashSet();
        foreach (var path in Dead.Keys)
        {
            if (!manifests.Contains(path))
            {
                Dead.TryRemove(path, out _);
            }
        }

        Backoff.Retain((path, work) => (path.Length == 0 || manifests.Contains(path)) && WorkExists(work));

        bool WorkExists(long work) => work is JobBackoff.Rewrite or ExpiryFlush
            || requests.Any(r => r.Id == work) || view.Collection.AllIndexes().Any(i => i.Id == work);
    }

    private bool AllowsAutomaticCompaction(CollectionRecord collection) => options.Compaction.IsEnabled && options.Compaction.IsAutomatic
        && !"false".Equals(collection.Properties.GetValueOrDefault(AutomaticProperty), StringComparison.OrdinalIgnoreCase);

    /// <summary>An erasure is ready once it has left the retention period and all earlier writes are flushed. Zero if none is.</summary>
    private static Timestamp LatestReadyErasure(ShardView view, List<Timestamp> erasures) =>
        erasures.Where(at => at <= view.Horizon && at <= view.FlushedUntil).DefaultIfEmpty().Max();

    private ShardCounts ShardCountsOf(
        ShardView view, List<SegmentRecord> segments, Dictionary<SegmentId, Timestamp> countAt, bool isAutomatic, Timestamp eraseUntil)
    {
        var collection = view.Collection;
        var retention = RetentionPeriod.Of(collection, options.Retention.RetentionDuration);
        return new ShardCounts([.. segments.Select(s => CountsOf(view, s, countAt[s.Id] <= view.Now, eraseUntil))], view.Now)
        {
            IsAutomatic = isAutomatic,
            IsLoaded = collection.IsLoaded,
            Retention = retention,
            LastDeleteAt = view.Files.Select(f => f.MaxTick).Append(lease.LastDeletes.GetValueOrDefault(view.Channel)).Max(),
            HomeOf = CompactionPlanner.HomesOf(collection, options.Compaction, view.Horizon.Plus(retention), view.Horizon),
            IsInverted = index => collection.Schema.Find(index.Field) is { Type: DataType.SparseFloatVector } or { IsMatched: true },
        };
    }

    /// <summary>Segments that are due together share a job. The job with the oldest counts runs first.</summary>
    private IEnumerable<Job> CountJobs(ShardView view, List<SegmentRecord> segments, Dictionary<SegmentId, Timestamp> countAt)
    {
        var uncounted = segments.Where(s => countAt[s.Id] < Timestamp.Max);
        foreach (var group in uncounted.GroupBy(s => Timestamp.Later(view.Now, countAt[s.Id])))
        {
            var countedUntil = group.Min(s => DeadOf(s).Last?.MaxTick.UnixMilliseconds ?? 0);
            yield return new Job.Count([.. group]) { DueAt = group.Key, Priority = -countedUntil };
        }
    }

    /// <summary>
    /// Plans a merge of delete files. This is also the last step of an erasure, because those files hold the keys of the purged rows. If
    /// that step has nothing to merge, the erasure is complete, and <see cref="ErasedUntil"/> advances.
    /// </summary>
    private Job.MergeDeleteFiles? PlanDeleteMerge(ShardView view, ShardCounts counts, Timestamp eraseUntil, Timestamp keysUntil)
    {
        var erasesKeys = keysUntil > ErasedUntil && !HasDroppedRows(view, keysUntil) && !view.Catalog.HasDamage(view.Channel)
            && !counts.Segments.Any(s => s.MustErase || AwaitsErasure(view, s.Record, eraseUntil));
        var isWanted = counts.IsAutomatic || erasesKeys;
        if (!isWanted || !Backoff.Allows("", JobBackoff.Rewrite))
        {
            return null;
        }

        var files = DeleteMerger.Plan(view, erasesKeys, options).Merges.SelectMany(m => m.Files).ToList();
        if (files.Count == 0)
        {
            if (erasesKeys)
            {
                ErasedUntil = keysUntil;
            }

            return null;
        }

        if (erasesKeys)
        {
            return new Job.MergeDeleteFiles(keysUntil) { Priority = DeleteMergePriority };
        }

        var trigger = files.Find(f => f.Matched is null) ?? files[^1];
        var dueAt = trigger.MaxTick.Plus(options.Compaction.TriggerInterval);
        return new Job.MergeDeleteFiles(ErasesUntil: null) { DueAt = dueAt, Priority = DeleteMergePriority };
    }

    /// <summary>A failure is forgotten once its work is no longer planned, because it has succeeded or become unnecessary.</summary>
    private void ForgetResolvedFailures(ShardView view, List<(string Manifest, long Work)> resumed, List<Job> jobs)
    {
        foreach (var (manifest, work) in resumed.Except(jobs.SelectMany(job => job.WorkIn(view))))
        {
            Backoff.Reset(manifest, work);
        }
    }

    /// <summary>
    /// Time alone changes the list when a job becomes due, a delete or an erasure passes the horizon, or rows and imports age.
    /// </summary>
    private TimeSpan TimeUntilChange(
        ShardView view, ShardCounts counts, List<Job> jobs, List<Timestamp> erasures, List<Timestamp> pendingErasures)
    {
        var waits = new List<TimeSpan> { TimeSpan.MaxValue };
        waits.AddRange(Until(view.Now, jobs.Select(j => j.DueAt)));
        waits.AddRange(Until(view.Horizon, erasures.Concat(pendingErasures)));
        if (erasures.Count > 0 || counts.Segments.Any(s => s.Retained > 0))
        {
            waits.AddRange(Until(view.Horizon, view.Files.Select(f => f.MaxTick)));
        }

        if (counts.IsAutomatic && counts.Segments.Any(Ages))
        {
            waits.Add(options.Compaction.TriggerInterval);
        }

        return waits.Min();

        bool Ages(SegmentCounts segment) => TimeToLive.Of(view.Collection) is not null
            || TimeToLive.ChangedAt(view.Collection) > view.Horizon || counts.HomeOf(segment.Record.Partition).IsPart;
    }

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

    private List<Job> ManualJobs(ShardView view, ShardCounts counts, IReadOnlyList<CompactionRecord> requests)
    {
        // Plans wait for the flush. Expiry needs one too: it uses the time of the checkpoint, which stands still on an idle log.
        var hasTtl = TimeToLive.Of(view.Collection) is not null;
        var unflushed = requests.Where(r => r.RequestedAt > view.FlushedUntil && (r.IsErasure || (hasTtl && !r.IsCompleted))).ToList();
        var jobs = new List<Job>();
        if (unflushed is [.., var latest] && Backoff.Allows("", latest.Id))
        {
            jobs.Add(new Job.FlushShard(latest.Id));
        }

        foreach (var request in requests.Except(unflushed))
        {
            foreach (var plan in request.Plans)
            {
                if (CanRun(view, plan))
                {
                    var dueAt = JobPlanner.ManualTime(counts, plan, request.RequestedAt, options.Compaction, options.DeletedBytesMin);
                    jobs.Add(new Job.Manual(request.Id, plan) { DueAt = dueAt, Priority = long.MaxValue - request.Id });
                }
            }
        }

        return jobs;
    }

    private bool CanRun(ShardView view, CompactionPlan plan) => plan.Channel == view.Channel && plan.State == CompactionPlanState.Executing
        && view.InputsOf(plan).All(s => s.IsDamaged || Backoff.Allows(s.ManifestPath, JobBackoff.Rewrite));

    /// <summary>New deletes are counted only if they could change a decision.</summary>
    private Timestamp CountTime(ShardView view, SegmentRecord segment, long shardRows, bool isAutomatic, Timestamp eraseUntil)
    {
        var dead = DeadOf(segment);
        var files = dead.Uncounted(segment, view.Files);
        if (files.Count == 0 || !IsCompactable(view, segment))
        {
            return Timestamp.Max;
        }

        if (IsCountedBefore(dead, segment, eraseUntil))
        {
            return Timestamp.Zero; // An erasure waits for this count.
        }

        var deletes = files.Sum(f => f.Deletes);
        if (!isAutomatic || dead.Total == segment.Rows || !IsWorn(segment, dead.Total + deletes))
        {
            return Timestamp.Max;
        }

        var estimatedShardBytes = segment.Bytes / Math.Max(1, segment.Rows) * shardRows;
        if (RowsPerDeleteMax * deletes >= shardRows && estimatedShardBytes >= options.DeletedBytesMin)
        {
            return Timestamp.Zero;
        }

        return files[0].MaxTick.Plus(options.Compaction.TriggerInterval);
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

    private bool AwaitsErasure(ShardView view, SegmentRecord segment, Timestamp until)
    {
        var dead = DeadOf(segment);
        return dead.Steps.Exists(s => s.FirstTick <= until)
            || (IsCountedBefore(dead, segment, until) && dead.Uncounted(segment, view.Files).Count > 0);
    }

    private static bool IsCountedBefore(DeadRows dead, SegmentRecord segment, Timestamp tick) =>
        (dead.Last?.MaxTick ?? segment.MinTick) < tick;

    private bool IsWorn(SegmentRecord segment, long deadRows) => deadRows >= options.Compaction.DeletedShare * segment.Rows;

    private bool IsCompactable(ShardView view, SegmentRecord segment) => !segment.IsDamaged
        && view.StateOf(segment.Partition) == DdlState.Created && Backoff.Allows(segment.ManifestPath, JobBackoff.Rewrite);

    private static IEnumerable<TimeSpan> Until(Timestamp from, IEnumerable<Timestamp> times) =>
        times.Where(t => t > from).Select(t => TimeSpan.FromMilliseconds(t.UnixMilliseconds - from.UnixMilliseconds + 1));
}
