using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Coordinator.Ddl;

/// <summary>
/// A compaction that somebody asks for: planned here, written down, carried out by the data nodes of the shards, which write down what came
/// of it. Every segment that lost rows for good is rewritten, and small ones are merged by twos already.
/// </summary>
internal sealed class CompactionDdl(DdlContext context, CompactionOptions options, RetentionOptions retention)
{
    /// <summary>Of each collection: requests under way at a time, and answered ones that stay known.</summary>
    private const int RecordsKept = 32;

    public async ValueTask<long> CompactAsync(CompactCollection command, CancellationToken ct)
    {
        var (record, entry) = await context.RequireAsync(command.Database, command.Name, ct);
        if (!options.IsEnabled)
        {
            throw MiniMilvusException.Invalid("compaction is disabled; see the setting DataCoord:EnableCompaction");
        }

        var key = CatalogKeys.Compaction(record.Id, command.Id);
        if (await context.Meta.GetAsync(key, ct) is { } known)
        {
            return known.ModRevision;
        }

        var earlier = (await context.Meta.RangeAsync(CatalogKeys.Compactions(record.Id), ct)).Entries
            .Select(e => (e.Key, Record: CatalogCodec.Compaction(e))).ToList();
        if (earlier.Count(e => !e.Record.IsCompleted) >= RecordsKept)
        {
            throw MiniMilvusException.Unavailable(ErrorReason.RateLimited,
                $"collection '{record.Name}': {RecordsKept} compactions are already running; try again when one has finished");
        }

        var now = await context.NowAsync(ct);
        var compaction = new CompactionRecord(command.Id, record.Id, now, [.. await PlanAsync(record, command, now, ct)])
        {
            IsErasure = command.Partition == PartitionId.All && command.Channel.Length == 0 && command.Segments.IsDefaultOrEmpty,
        };
        var lastErasure = earlier.Where(e => e.Record.IsErasure).Max(e => (long?)e.Record.Id); // It may still await the retention period.
        var old = earlier.Where(e => e.Record.IsCompleted).OrderByDescending(e => e.Record.Id).Skip(RecordsKept - 1)
            .Where(e => e.Record.Id != lastErasure).Take(RecordsKept).ToList();
        var result = await context.Meta.TransactAsync(
            [MetaCompare.IsAbsent(key), new MetaCompare.CreateRevision(entry.Key, entry.CreateRevision)],
            [new MetaOperation.Put(key, CatalogCodec.Encode(compaction)), .. old.Select(e => new MetaOperation.Delete(e.Key))], ct);
        return result.Succeeded
            ? result.Revision
            : throw MiniMilvusException.Unavailable($"collection '{record.Name}' was changed concurrently; try again");
    }

    private async ValueTask<IEnumerable<CompactionPlan>> PlanAsync(
        CollectionRecord collection, CompactCollection command, Timestamp now, CancellationToken ct)
    {
        var horizon = now.Minus(RetentionPeriod.Of(collection, retention.RetentionDuration));
        var partitions = collection.Partitions.Where(p => p.State == DdlState.Created).Select(p => p.Id).ToHashSet();
        var segments = (await context.Meta.RangeAsync(CatalogKeys.Segments(collection.Id), ct)).Entries.Select(
            e => CatalogCodec.Segment(e)).Where(s =>
                s.State == SegmentState.Flushed && partitions.Contains(s.Partition)
                && (command.Partition == PartitionId.All || s.Partition.Whole == command.Partition)
                && (command.Channel.Length == 0 || s.Channel.Name == command.Channel)
                && (command.Segments.IsDefaultOrEmpty || command.Segments.Contains(s.Id))).ToList();
        var files = (await context.Meta.RangeAsync(CatalogKeys.DeleteFiles(collection.Id), ct)).Entries
            .Select(e => CatalogCodec.DeleteFile(e)).GroupBy(f => f.Channel)
            .ToDictionary(g => g.Key, g => CompactionPlanner.Retained(g, horizon).ToList());
        var limits = options.For(collection);
        var isForceMerge = command.TargetBytes > 0;
        limits = isForceMerge ? limits with { SegmentBytesMax = Math.Min(limits.SegmentBytesMax, command.TargetBytes) } : limits;
        var homeOf = CompactionPlanner.HomesOf(collection, options, now, horizon);
        return CompactionPlanner.Plan(segments, limits, s => isForceMerge || HasDeadRows(s), isForced: true, homeOf)
            // A force merge reports a plan for every segment, but rewriting one alone would only cost its index.
            .Select(p => p.Inputs is [var alone] && !HasDeadRows(alone)
                ? new CompactionPlan(p.Channel, p.Partition, [alone.Id], CompactionPlanState.Completed, alone.Id)
                : new CompactionPlan(
                    p.Channel, p.Partition, [.. p.Inputs.Select(s => s.Id)], CompactionPlanState.Executing, SegmentId.None))
            .Concat(segments.Where(s => s.IsDamaged)
                .Select(s => new CompactionPlan(s.Channel, s.Partition, [s.Id], CompactionPlanState.Failed, SegmentId.None)));

        bool HasDeadRows(SegmentRecord s) => s.MaxTick > s.RowsUntil || s.MinTick < TimeToLive.FormerlyExpiredAt(collection, horizon)
            || (TimeToLive.LongestSince(collection, horizon) is { } ttl
                && RestoredAges.Of(collection).WrittenAt(s.MinTick) <= horizon.Minus(ttl))
            || (files.TryGetValue(s.Channel, out var of) && of.Any(f => CompactionPlanner.Concerns(f, s)));
    }
}
