using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.QueryNode.Growing;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.QueryNode.Channels;

/// <summary>
/// What an open shard holds, as far as it has applied the log. Counting reads no rows and is not a use of the shard, so it neither loads
/// a segment nor keeps one in memory.
/// </summary>
internal sealed class ShardFigures
{
    private ShardFigures(VChannel shard) => Shard = shard;

    public VChannel Shard { get; }

    /// <summary>If false, the shard is still opening, and has no figures.</summary>
    public bool IsReady { get; private init; }

    /// <summary>Whether it does not count as loaded yet. A shard that opens for a read or a write does (Q18).</summary>
    public bool IsLoading { get; private init; }

    public long Rows { get; private set; }

    /// <summary>Whether <see cref="Rows"/> may include deleted rows of cold segments, or rows that a fork did not inherit.</summary>
    public bool IsEstimate { get; private set; }

    public long UnflushedRows { get; private set; }

    public long UnflushedBytes { get; private set; }

    /// <summary>The tick of the newest insert or delete that is not in a file, or zero.</summary>
    public Timestamp LastWrite { get; private set; }

    /// <summary>The unflushed rows that wait for each field's graph. The few rows of the current step are not a backlog.</summary>
    public Dictionary<FieldId, long> GraphBacklog { get; } = [];

    public static ShardFigures Of(ShardRunner runner, CatalogSnapshot catalog)
    {
        if (runner.Ready is not { } shard || catalog.FindCollection(runner.Collection) is not { } collection)
        {
            return new(runner.Channel) { IsLoading = runner is not { OpenReason: OpenReason.Use, Failure: null } };
        }

        var figures = new ShardFigures(runner.Channel) { IsReady = true };
        figures.Count(shard, collection, catalog);

        // A shard that was closed meanwhile has emptied its snapshot.
        return runner.Ready == shard ? figures : new(runner.Channel);
    }

    private void Count(LoadedShard shard, CollectionRecord collection, CatalogSnapshot catalog)
    {
        var deletes = shard.Buffered.Span; // Before the snapshot (Q10).
        var snapshot = shard.Snapshot;
        var visible = collection.Partitions.Where(p => p.State == DdlState.Created).Select(p => p.Id).ToHashSet();
        LastWrite = deletes.IsEmpty ? Timestamp.Zero : deletes[^1].Tick;
        foreach (var segment in snapshot.Segments.Where(s => visible.Contains(s.Partition)))
        {
            var deleted = segment.Deletes.Count; // First, because both counts grow.
            var written = segment.Rows;
            Rows += written - deleted;
            var record = catalog.FindSegment(collection.Id, segment.Id);
            IsEstimate |= record is not null && record.MaxTick >= record.RowsUntil;
            if (segment is GrowingSegment growing && record is null or { State: SegmentState.Growing })
            {
                UnflushedRows += written - deleted;
                CountUnflushed(growing, written);
            }
        }

        foreach (var cold in snapshot.Cold.Where(s => visible.Contains(s.Partition) && s.EmptyFrom == Timestamp.Max))
        {
            Rows += cold.Record.Rows;
            IsEstimate |= !deletes.IsEmpty || cold.Files.Deletes.Any() || cold.Record.MaxTick >= cold.Record.RowsUntil;
        }
    }

    /// <param name="rows">The rows that were counted. More may have arrived since.</param>
    private void CountUnflushed(GrowingSegment segment, int rows)
    {
        if (!segment.TryAcquire())
        {
            return;
        }

        try
        {
            UnflushedBytes += segment.Describe().Bytes;
            if (rows > 0)
            {
                LastWrite = Timestamp.Later(LastWrite, segment.TickOf(rows - 1));
            }

            foreach (var vectors in segment.Vectors.Where(v => v.HasBacklog))
            {
                GraphBacklog[vectors.Field] = GraphBacklog.GetValueOrDefault(vectors.Field) + Math.Max(0, rows - vectors.LinkedRows);
            }
        }
        finally
        {
            segment.Release();
        }
    }
}
