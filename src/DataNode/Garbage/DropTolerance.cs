using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.DataNode.Compaction;
using MiniMilvus.DataNode.Indexing;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.DataNode.Garbage;

/// <summary>
/// Decides how long the files of compaction inputs are kept after they have been replaced. The configured time is shortened if there is a
/// backlog: half as much garbage as live data, as happens when the same rows are upserted repeatedly.
/// </summary>
/// <param name="isLocal">Whether the files are on a local disk, where space is scarce and an open file survives its deletion.</param>
internal sealed class DropTolerance(CompactionOptions options, bool isLocal, TimeProvider time)
{
    private const long BacklogBytesMin = 64L << 20; // This much garbage is always tolerated.
    private const long BytesPerDelete = 24; // Per delete: key, tick and partition.
    private const double BackupBytesPerSecond = 32 << 20;
    private static readonly TimeSpan s_backlogTolerance = TimeSpan.FromMinutes(1);

    private readonly RetentionHorizon _normalHorizon = new(options.DropTolerance, time);
    private readonly RetentionHorizon _backlogHorizon =
        new(options.DropTolerance < s_backlogTolerance ? options.DropTolerance : s_backlogTolerance, time);

    public DropHorizon HorizonOf(CatalogSnapshot snapshot, SharedFiles shared, CollectionId collection, PChannel channel, Timestamp now)
    {
        var (normal, backlog) = (_normalHorizon.At(now), _backlogHorizon.At(now));
        var (record, segments) = (snapshot.FindCollection(collection)!, snapshot.SegmentsOf(collection));
        if (!HasBacklog(snapshot, shared, record, channel))
        {
            return new DropHorizon(normal, _ => normal);
        }

        // On a local disk, only two readers still need the files: a running backup, and the index build that reuses their graphs.
        var liveBytes = segments.Values.Where(s => s.State == SegmentState.Flushed).Sum(s => s.Bytes);
        var early = Timestamp.Later(backlog, now.Minus(TimeSpan.FromSeconds(liveBytes / BackupBytesPerSecond)));
        return new DropHorizon(backlog, input => isLocal && !AwaitsIndexBuild(input) ? early : backlog);

        bool AwaitsIndexBuild(SegmentRecord input) => UnindexedOutputOf(input) is { } output
            && (output.Id == input.CompactedTo || !input.Indexes.IsEmpty);

        SegmentRecord? UnindexedOutputOf(SegmentRecord input) => segments.GetValueOrDefault(input.CompactedTo) is { } output
            && record.Indexes.Any(i => MissingIndex.IsMissing(record.Schema, output, i))
                ? output.State == SegmentState.Flushed ? output : UnindexedOutputOf(output)
                : null;
    }

    private static bool HasBacklog(CatalogSnapshot snapshot, SharedFiles shared, CollectionRecord collection, PChannel channel)
    {
        var (liveBytes, replacedBytes) = (0L, 0L);
        foreach (var segment in snapshot.SegmentsOf(collection.Id).Values.Where(s => s.Channel.PChannel == channel))
        {
            var bytes = segment.Bytes + segment.Indexes.Sum(i => i.Bytes);
            liveBytes += segment.State == SegmentState.Flushed ? bytes : 0;
            replacedBytes += segment.State == SegmentState.Compacted && !shared.Contains(segment.ManifestPath) ? bytes : 0;
        }

        // Count delete files as garbage too, because garbage collection also discards those that compaction has fully applied.
        var deletes = collection.Channels.Where(v => v.PChannel == channel).Sum(v => snapshot.DeleteFilesOf(v).Values.Sum(f => f.Deletes));
        return replacedBytes + (BytesPerDelete * deletes) > Math.Max(BacklogBytesMin, liveBytes / 2);
    }
}

/// <summary>A segment that was compacted at or before a horizon may lose its record or its files.</summary>
internal sealed record DropHorizon(Timestamp OfRecords, Func<SegmentRecord, Timestamp> OfFiles)
{
    public static DropHorizon None { get; } = new(Timestamp.Zero, _ => Timestamp.Zero);
}
