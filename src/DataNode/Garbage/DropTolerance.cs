using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.DataNode.Compaction;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.DataNode.Garbage;

/// <summary>
/// Decides how long the files of compacted segments are kept. The configured time is shortened when they take more space than the live
/// segments, as happens when the same rows are upserted repeatedly.
/// </summary>
internal sealed class DropTolerance(CompactionOptions options, TimeProvider time)
{
    private const long BacklogBytesMin = 64L << 20; // This much garbage is always tolerated.
    private const long DeleteBytes = 24; // Per delete: key, tick and partition.

    /// <summary>The retention time and the collection interval while garbage accumulates.</summary>
    public static readonly TimeSpan WhilePiled = TimeSpan.FromSeconds(30);

    private readonly RetentionHorizon _normalHorizon = new(options.DropTolerance, time);
    private readonly RetentionHorizon _backlogHorizon = new(options.DropTolerance < WhilePiled ? options.DropTolerance : WhilePiled, time);

    /// <summary>Segments compacted by the returned timestamp have no readers left.</summary>
    public Timestamp Of(CatalogSnapshot snapshot, SharedFiles shared, CollectionId collection, PChannel channel, Timestamp now)
    {
        var (usual, whilePiled) = (_normalHorizon.At(now), _backlogHorizon.At(now));
        return HasBacklog(snapshot, shared, collection, channel) ? whilePiled : usual;
    }

    /// <summary>The garbage collection interval. Computing it scans all segment records.</summary>
    public static TimeSpan IntervalFor(CatalogSnapshot snapshot, IReadOnlySet<PChannel> channels, TimeSpan usual) =>
        usual > WhilePiled && SharedFiles.Of(snapshot) is var shared && snapshot.Collections.Values.Any(
            c => c.Channels.Select(v => v.PChannel).Distinct().Any(p => channels.Contains(p) && HasBacklog(snapshot, shared, c.Id, p)))
            ? WhilePiled : usual;

    private static bool HasBacklog(CatalogSnapshot snapshot, SharedFiles shared, CollectionId collection, PChannel channel)
    {
        var (used, replaced) = (0L, 0L);
        foreach (var segment in snapshot.SegmentsOf(collection).Values.Where(s => s.Channel.PChannel == channel))
        {
            used += segment.State == SegmentState.Flushed ? segment.Bytes : 0;
            replaced += segment.State == SegmentState.Compacted && !shared.Contains(segment.ManifestPath) ? segment.Bytes : 0;
        }

        // Delete files count too, because the same pass discards the fully applied ones.
        var deletes = snapshot.FindCollection(collection)?.Channels
            .Where(v => v.PChannel == channel)
            .Sum(v => snapshot.DeleteFilesOf(v).Values.Sum(f => f.Deletes)) ?? 0;
        return replaced + (DeleteBytes * deletes) > used + BacklogBytesMin;
    }
}
