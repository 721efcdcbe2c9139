using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.DataNode.Compaction;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.DataNode.Garbage;

/// <summary>
/// Decides how long the files of compaction inputs are kept after they have been replaced. The configured time is shortened if there is a
/// backlog: more garbage than live data, as happens when the same rows are upserted repeatedly.
/// </summary>
internal sealed class DropTolerance(CompactionOptions options, TimeProvider time)
{
    private const long BacklogBytesMin = 64L << 20; // This much garbage is always tolerated.
    private const long BytesPerDelete = 24; // Per delete: key, tick and partition.

    /// <summary>During a backlog, this caps both how long replaced files are kept and the garbage collection interval.</summary>
    public static readonly TimeSpan BacklogInterval = TimeSpan.FromSeconds(30);

    private readonly RetentionHorizon _normalHorizon = new(options.DropTolerance, time);
    private readonly RetentionHorizon _backlogHorizon =
        new(options.DropTolerance < BacklogInterval ? options.DropTolerance : BacklogInterval, time);

    /// <summary>Returns the deletion horizon: the files of segments compacted at or before this timestamp may be deleted.</summary>
    public Timestamp HorizonOf(CatalogSnapshot snapshot, SharedFiles shared, CollectionId collection, PChannel channel, Timestamp now)
    {
        var (normal, backlog) = (_normalHorizon.At(now), _backlogHorizon.At(now));
        return HasBacklog(snapshot, shared, collection, channel) ? backlog : normal;
    }

    /// <summary>The garbage collection interval. Computing it scans all segment records.</summary>
    public static TimeSpan IntervalFor(CatalogSnapshot snapshot, IReadOnlySet<PChannel> channels, TimeSpan normal) =>
        normal > BacklogInterval && SharedFiles.Of(snapshot) is var shared && snapshot.Collections.Values.Any(
            c => c.Channels.Select(v => v.PChannel).Distinct().Any(p => channels.Contains(p) && HasBacklog(snapshot, shared, c.Id, p)))
            ? BacklogInterval : normal;

    private static bool HasBacklog(CatalogSnapshot snapshot, SharedFiles shared, CollectionId collection, PChannel channel)
    {
        var (liveBytes, replacedBytes) = (0L, 0L);
        foreach (var segment in snapshot.SegmentsOf(collection).Values.Where(s => s.Channel.PChannel == channel))
        {
            liveBytes += segment.State == SegmentState.Flushed ? segment.Bytes : 0;
            replacedBytes += segment.State == SegmentState.Compacted && !shared.Contains(segment.ManifestPath) ? segment.Bytes : 0;
        }

        // Count delete files as garbage too, because garbage collection also discards those that compaction has fully applied.
        var deletes = snapshot.FindCollection(collection)?.Channels
            .Where(v => v.PChannel == channel)
            .Sum(v => snapshot.DeleteFilesOf(v).Values.Sum(f => f.Deletes)) ?? 0;
        return replacedBytes + (BytesPerDelete * deletes) > liveBytes + BacklogBytesMin;
    }
}
