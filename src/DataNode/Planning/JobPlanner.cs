using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.Segments.Compaction;

namespace MiniMilvus.DataNode.Planning;

/// <summary>
/// Chooses a shard's purges, merges and index builds. This is a pure function of the counts, so a new owner makes the same choices.
/// <code>
/// dead rows   a purge copies        so it is due
///   &lt; 20%                           never, but small segments are merged
///     20%     4 rows per dead row   when the deletes pause, because until then waiting makes it cheaper
///     50%     1 row per dead row    now
/// </code>
/// </summary>
internal static class JobPlanner
{
    /// <summary>Continuous deletes postpone a purge by at most this many trigger intervals.</summary>
    private const int IntervalsMax = 10;

    /// <summary>A merge costs more requests than a flush, and reading a small segment costs one. So they are merged less often.</summary>
    private const int SmallInputsMin = 10;

    /// <param name="wasteMin">Fewer bytes are negligible, whether they are wasted or copied.</param>
    public static List<Job> Plan(ShardCounts shard, CompactionOptions options, long wasteMin)
    {
        var delay = options.TriggerInterval;
        var isWasteful = shard.Segments.Sum(s => s.BytesOf(s.Dead)) >= wasteMin;
        var candidates = shard.Segments.Where(s => s.IsCompactable && !s.AwaitsCount && !HoldsInputs(s)).ToDictionary(s => s.Record.Id);
        var jobs = new List<Job>();
        foreach (var partition in candidates.Values.GroupBy(s => shard.HomeOf(s.Record.Partition)))
        {
            // Every catalog change plans all partitions again, and most have one segment that needs nothing.
            if (partition.Count() == 1 && PurgeTime(partition.First()) == Timestamp.Max)
            {
                continue;
            }

            // Purge. Only much smaller segments are taken along, because the rows of all inputs but the largest are indexed again.
            var purgeAt = Timestamp.Later(shard.Now, partition.Min(PurgeTime));
            var purged = partition.Where(s => purgeAt < Timestamp.Max && PurgeTime(s) <= purgeAt).ToDictionary(s => s.Record.Id);
            var liveMax = purged.Values.Select(s => s.Live).DefaultIfEmpty().Max();
            var inputs = partition.Where(s => purged.ContainsKey(s.Record.Id)
                || (shard.IsAutomatic && (2 * s.Live < liveMax || s.Record.Bytes < wasteMin)));
            jobs.AddRange(Group(inputs, purged.ContainsKey).Where(p => p.Inputs.Any(s => purged.ContainsKey(s.Id)))
                .Select(plan => Compact(plan, purgeAt)));

            // Merge.
            inputs = partition.Where(s => shard.IsAutomatic && PurgeTime(s) == Timestamp.Max && !IsDying(s));
            jobs.AddRange(Group(inputs, _ => false).Where(plan => !plan.Inputs.All(s => s.IsSmall)
                || plan.Inputs.Length >= Math.Min(SmallInputsMin, options.SegmentsMax))
                .Select(plan => Compact(plan, MergeTime(plan))));
        }

        // Index, except for segments that are about to be replaced.
        var replaced = jobs.OfType<Job.Compact>().Where(j => j.DueAt <= shard.Now)
            .SelectMany(j => j.Plan.Inputs, (_, s) => s.Id).ToHashSet();
        jobs.AddRange(shard.Segments.Where(s => HoldsInputs(s) || !(s.AwaitsCount || replaced.Contains(s.Record.Id)))
            .SelectMany(s => s.MissingIndexes, (s, index) => new Job.BuildIndex(s.Record, index)
            {
                DueAt = IsDying(s) && !HoldsInputs(s) ? s.WornAt.Plus(3 * shard.Retention) : Timestamp.Zero,
                // The graph triggers the handoff, at which query nodes build any missing inverted index a second time.
                Priority = !HoldsInputs(s) ? 0 : shard.IsInverted(index) ? 2 : 1,
            }));
        return jobs;

        // One interval after there were enough inputs, so that a series of flushes is merged once. If the output is already full, waiting
        // would only build index files for the inputs.
        Timestamp MergeTime(PlannedCompaction plan) => IsFull(plan, options)
            ? Timestamp.Zero
            : plan.Inputs.Select(s => s.MaxTick).Order().Take(options.SegmentsMin).Last().Plus(delay);

        Timestamp PurgeTime(SegmentCounts s) =>
            s.MustErase ? Timestamp.Zero
            : !shard.IsAutomatic ? Timestamp.Max
            : s.ExpiredShare >= options.DeletedShare ? Timestamp.Later(s.Record.MaxTick, s.Record.CompactedAt).Plus(delay)
            : s.Purgeable < options.DeletedShare * s.Rows ? Timestamp.Max
            : s.Dead >= s.Live && CopiesFewDeadRows(s) ? (isWasteful ? Timestamp.Zero : s.WornAt.Plus(delay))
            : new[] { shard.LastDeleteAt.Plus(delay), s.WornAt.Plus(IntervalsMax * delay) }.Min();

        // Only a short retention period delays its purge.
        bool IsDying(SegmentCounts s) => shard.IsAutomatic && isWasteful && shard.Retention < delay
            && s.Dead >= Math.Max(s.Live, options.DeletedShare * s.Rows);

        // Query nodes keep a compaction's inputs until its output is indexed. Replacing the output first would never release them.
        bool HoldsInputs(SegmentCounts s) => shard.IsLoaded && !s.Record.CompactedFrom.IsEmpty && !s.MissingIndexes.IsEmpty
            && !s.MustErase && s.Purgeable < s.Rows;

        IEnumerable<PlannedCompaction> Group(IEnumerable<SegmentCounts> segments, Func<SegmentId, bool> isPurged) =>
            CompactionPlanner.Plan(segments.Select(s => s.Record), options, s => isPurged(s.Id), isForced: false, shard.HomeOf);

        Job Compact(PlannedCompaction plan, Timestamp dueAt) =>
            new Job.Compact(plan) { DueAt = dueAt, Priority = plan.Inputs.Select(s => candidates[s.Id]).Sum(s => s.BytesOf(s.Purgeable)) };
    }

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

    /// <summary>Whether the output has no space for another segment like its smallest input.</summary>
    private static bool IsFull(PlannedCompaction plan, CompactionOptions options) =>
        plan.Inputs.Sum(s => s.Bytes) + plan.Inputs.Min(s => s.Bytes) > options.SegmentBytesMax
        || plan.Inputs.Sum(s => s.Rows) + plan.Inputs.Min(s => s.Rows) > options.SegmentRowsMax;

    /// <summary>Otherwise the output would soon need a purge of its own. A segment without live rows is never worth copying.</summary>
    private static bool CopiesFewDeadRows(SegmentCounts s) => s.Retained <= (s.Live == 0 ? 0 : Math.Max(s.Live / 2, s.Rows / 8));
}
