using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.Segments.Compaction;

namespace MiniMilvus.DataNode.Planning;

// A partition with three large segments that have no index yet:
//
//   segment  rows     purgeable  job
//   1        800,000  400,000    purge now: half of its rows are dead
//   2        100,000  0          joins that purge: it has fewer than half as many live rows as segment 1
//   3        300,000  0          index now: unlike the other two, it is not about to be replaced
//
// The steps:
//   1. In each partition, purge the segments that have many dead rows, or rows that must be erased.
//   2. Merge the small segments that need no purge.
//   3. Build the missing indexes, except those of segments that a due purge or merge replaces.

/// <summary>
/// Chooses a shard's purges, merges and index builds. This is a pure function of the counts, so a new owner makes the same choices.
/// <code>
/// dead rows   a purge copies        so it is due
///   &lt; 20%                           never, but small segments are merged
///     20%     4 rows per dead row   when the deletes pause, because until then waiting makes it cheaper
///     50%     1 row per dead row    now
/// </code>
/// </summary>
internal sealed class JobPlanner
{
    /// <summary>Continuous deletes postpone a purge by at most this many trigger intervals.</summary>
    private const int IntervalsMax = 10;

    /// <summary>A merge costs more requests than a flush, and reading a small segment costs one. So they are merged less often.</summary>
    private const int SmallInputsMin = 10;

    private readonly ShardCounts _shard;
    private readonly CompactionOptions _options;
    private readonly long _wasteMin;
    private readonly bool _isWasteful;

    /// <summary>The segments that may be inputs of a purge or a merge.</summary>
    private readonly Dictionary<SegmentId, SegmentCounts> _candidates;

    private JobPlanner(ShardCounts shard, CompactionOptions options, long wasteMin)
    {
        _shard = shard;
        _options = options;
        _wasteMin = wasteMin;
        _isWasteful = shard.Segments.Sum(s => s.BytesOf(s.Dead)) >= wasteMin;
        _candidates = shard.Segments.Where(s => s.IsCompactable && !s.AwaitsCount && !HoldsInputs(s)).ToDictionary(s => s.Record.Id);
    }

    /// <param name="wasteMin">Fewer bytes are negligible, whether they are wasted or copied.</param>
    public static List<Job> Plan(ShardCounts shard, CompactionOptions options, long wasteMin) =>
        new JobPlanner(shard, options, wasteMin).ChooseJobs();

    /// <summary>
    /// When a plan of a manual compaction is due. If it would copy and index many rows that were just deleted, only for the next purge to
    /// copy the rest again, it waits for a short retention period.
    /// </summary>
    public static Timestamp ManualTime(
        ShardCounts shard, CompactionPlan plan, Timestamp requestedAt, CompactionOptions options, long wasteMin)
    {
        if (shard.Retention >= options.TriggerInterval)
        {
            return Timestamp.Zero;
        }

        var waste = shard.Segments.Where(s => plan.Inputs.Contains(s.Record.Id)).Sum(s => s.BytesOf(s.AwaitsCount ? s.Rows : s.Retained));
        return waste >= wasteMin ? requestedAt.Plus(shard.Retention) : Timestamp.Zero;
    }

    private List<Job> ChooseJobs()
    {
        var jobs = new List<Job>();
        foreach (var partition in _candidates.Values.GroupBy(s => _shard.HomeOf(s.Record.Partition)))
        {
            // Every catalog change plans all partitions again, and most have one segment that needs nothing.
            if (partition.Count() == 1 && PurgeTime(partition.First()) == Timestamp.Max)
            {
                continue;
            }

            AddPurges(jobs, partition);
            AddMerges(jobs, partition);
        }

        AddIndexBuilds(jobs);
        return jobs;
    }

    /// <summary>Plans only the partition's next purge: of all segments that are due now, or else of those that are due first.</summary>
    private void AddPurges(List<Job> jobs, IEnumerable<SegmentCounts> partition)
    {
        var dueAt = Timestamp.Later(_shard.Now, partition.Min(PurgeTime));
        if (dueAt == Timestamp.Max)
        {
            return;
        }

        var purged = partition.Where(s => PurgeTime(s) <= dueAt).ToDictionary(s => s.Record.Id);
        var liveMax = purged.Values.Max(s => s.Live);
        var inputs = partition.Where(s => purged.ContainsKey(s.Record.Id) || JoinsPurge(s, liveMax));
        foreach (var plan in Group(inputs, isPurged: s => purged.ContainsKey(s.Id)))
        {
            if (plan.Inputs.Any(s => purged.ContainsKey(s.Id)))
            {
                jobs.Add(CompactionJobOf(plan, dueAt));
            }
        }
    }

    private void AddMerges(List<Job> jobs, IEnumerable<SegmentCounts> partition)
    {
        if (!_shard.IsAutomatic)
        {
            return;
        }

        var inputs = partition.Where(s => PurgeTime(s) == Timestamp.Max && !IsDying(s));
        foreach (var plan in Group(inputs, isPurged: _ => false))
        {
            var hasEnoughInputs = plan.Inputs.Length >= Math.Min(SmallInputsMin, _options.SegmentsMax);
            if (hasEnoughInputs || plan.Inputs.Any(s => !s.IsSmall))
            {
                jobs.Add(CompactionJobOf(plan, MergeTime(plan)));
            }
        }
    }

    private void AddIndexBuilds(List<Job> jobs)
    {
        var dueCompactions = jobs.OfType<Job.Compact>().Where(job => job.DueAt <= _shard.Now);
        var replaced = dueCompactions.SelectMany(job => job.Plan.Inputs, (_, input) => input.Id).ToHashSet();
        foreach (var segment in _shard.Segments)
        {
            foreach (var index in segment.MissingIndexes)
            {
                if (HoldsInputs(segment))
                {
                    // The graph triggers the handoff, at which query nodes build any missing inverted index a second time.
                    jobs.Add(new Job.BuildIndex(segment.Record, index) { Priority = _shard.IsInverted(index) ? 2 : 1 });
                }
                else if (!segment.AwaitsCount && !replaced.Contains(segment.Record.Id))
                {
                    var dueAt = IsDying(segment) ? segment.WornAt.Plus(3 * _shard.Retention) : Timestamp.Zero;
                    jobs.Add(new Job.BuildIndex(segment.Record, index) { DueAt = dueAt });
                }
            }
        }
    }

    /// <returns><see cref="Timestamp.Zero"/> for now, and <see cref="Timestamp.Max"/> for never.</returns>
    private Timestamp PurgeTime(SegmentCounts segment)
    {
        if (segment.MustErase)
        {
            return Timestamp.Zero;
        }

        if (!_shard.IsAutomatic)
        {
            return Timestamp.Max;
        }

        var interval = _options.TriggerInterval;
        if (segment.ExpiredShare >= _options.DeletedShare)
        {
            return Timestamp.Later(segment.Record.MaxTick, segment.Record.CompactedAt).Plus(interval);
        }

        if (segment.Purgeable < _options.DeletedShare * segment.Rows)
        {
            return Timestamp.Max;
        }

        if (segment.Dead >= segment.Live && CopiesFewDeadRows(segment))
        {
            return _isWasteful ? Timestamp.Zero : segment.WornAt.Plus(interval);
        }

        var afterPause = _shard.LastDeleteAt.Plus(interval);
        var deadline = segment.WornAt.Plus(IntervalsMax * interval);
        return afterPause < deadline ? afterPause : deadline;
    }

    /// <summary>One interval after there were enough inputs, so that a series of flushes is merged once.</summary>
    private Timestamp MergeTime(PlannedCompaction plan)
    {
        if (IsFull(plan, _options))
        {
            return Timestamp.Zero; // Waiting would only build index files for the inputs.
        }

        var enoughInputsAt = plan.Inputs.Select(s => s.MaxTick).Order().Take(_options.SegmentsMin).Last();
        return enoughInputsAt.Plus(_options.TriggerInterval);
    }

    /// <summary>Only much smaller segments join a purge, because the rows of all inputs but the largest are indexed again.</summary>
    private bool JoinsPurge(SegmentCounts segment, long purgedLiveMax) =>
        _shard.IsAutomatic && (2 * segment.Live < purgedLiveMax || segment.Record.Bytes < _wasteMin);

    /// <summary>Whether only a short retention period delays the segment's purge.</summary>
    private bool IsDying(SegmentCounts segment) =>
        _shard.IsAutomatic && _isWasteful && _shard.Retention < _options.TriggerInterval
        && segment.Dead >= Math.Max(segment.Live, _options.DeletedShare * segment.Rows);

    /// <summary>
    /// Query nodes keep a compaction's inputs until its output is indexed. Replacing the output first would never release them.
    /// </summary>
    private bool HoldsInputs(SegmentCounts segment) =>
        _shard.IsLoaded && !segment.Record.CompactedFrom.IsEmpty && !segment.MissingIndexes.IsEmpty
        && !segment.MustErase && segment.Purgeable < segment.Rows;

    /// <summary>Divides the segments into compactions whose outputs stay within the size limits.</summary>
    private IEnumerable<PlannedCompaction> Group(IEnumerable<SegmentCounts> segments, Func<SegmentRecord, bool> isPurged) =>
        CompactionPlanner.Plan(segments.Select(s => s.Record), _options, isPurged, isForced: false, _shard.HomeOf);

    private Job.Compact CompactionJobOf(PlannedCompaction plan, Timestamp dueAt)
    {
        var reclaimedBytes = plan.Inputs.Select(s => _candidates[s.Id]).Sum(s => s.BytesOf(s.Purgeable));
        return new Job.Compact(plan) { DueAt = dueAt, Priority = reclaimedBytes };
    }

    /// <summary>Whether the output has no space for another segment like its smallest input.</summary>
    private static bool IsFull(PlannedCompaction plan, CompactionOptions options) =>
        plan.Inputs.Sum(s => s.Bytes) + plan.Inputs.Min(s => s.Bytes) > options.SegmentBytesMax
        || plan.Inputs.Sum(s => s.Rows) + plan.Inputs.Min(s => s.Rows) > options.SegmentRowsMax;

    /// <summary>Otherwise the output would soon need a purge of its own. A segment without live rows is never worth copying.</summary>
    private static bool CopiesFewDeadRows(SegmentCounts s) => s.Retained <= (s.Live == 0 ? 0 : Math.Max(s.Live / 2, s.Rows / 8));
}
