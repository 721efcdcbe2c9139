using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Time;
using MiniMilvus.DataNode.Channels;
using MiniMilvus.DataNode.Garbage;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.DataNode.Flush;

/// <summary>
/// Station 16: persists a sealed segment. It writes the column files, then the manifest, and then marks the segment as flushed in the
/// catalog (S3). Each attempt uses its own file names, so an interrupted attempt or a paused node can leave garbage but cannot overwrite a
/// committed file.
/// </summary>
internal sealed class SegmentFlusher(
    CatalogView catalog, IObjectStore objects, IComputePool compute,
    SegmentReplay replay, EvictedRows evicted, LiveAttempts live, MemoryQuota budget,
    MemoryQuota slots, Retry retry, TimeProvider time, IStationSink stations, Metrics metrics, ILogger log, DataNodeOptions options)
{
    public async Task FlushAsync(ChannelLease lease, VChannel channel, WriteBuffer buffer, CancellationToken ct)
    {
        using var turn = buffer is { IsEvicted: true, IsDiscarded: false, Rows: > 0 } ? evicted.Enqueue(lease, channel, buffer) : null;
        using var slot = await slots.ReserveAsync(1, ct);
        if (buffer.Rows == 0 || buffer.IsDiscarded)
        {
            await CommitAsync(lease, channel, CreateRecord(channel, buffer, SegmentState.Dropped), ct);
            return;
        }

        var startedAt = time.GetTimestamp();
        var record = CreateRecord(channel, buffer, SegmentState.Flushed) with { Rows = buffer.Rows };
        var rows = turn is null ? buffer.Read() : await TryReplayAsync(record, turn, ct);
        if (rows is null)
        {
            return;
        }

        using var attempt = live.Begin();
        record = await UploadAsync(lease, attempt, record, rows, ct);
        rows = null; // Replayed rows must not stay in memory while commits are slow.
        turn?.Dispose();
        slot.Dispose(); // The commits of many small segments then share their metadata writes.
        if (await CommitAsync(lease, channel, record, ct))
        {
            Log.SegmentFlushed(log, record.Id, channel, record.Rows, record.Bytes);
            metrics.Flushed("insert", record.Rows, record.Bytes, time.GetElapsedTime(startedAt));
        }
    }

    /// <summary>
    /// Rebuilds the missing or corrupt files of a flushed segment from the log. A compaction output is rebuilt from the rows of all its
    /// ancestors. Rows that a compaction purged are omitted, because their delete files may no longer exist (S8).
    /// </summary>
    /// <returns>False if the segment has been dropped or compacted.</returns>
    public async Task<bool> RepairAsync(ChannelLease lease, SegmentRecord damaged, CancellationToken ct)
    {
        using var slot = await slots.ReserveAsync(1, ct);
        var segments = catalog.Current.SegmentsOf(damaged.Collection);
        var originals = OriginalSegmentsOf(damaged, LogPosition.Beginning).ToList();
        var rows = ColumnAssembly.Of(await replay.CollectAsync(damaged, originals, ct));
        using var replayMemory = budget.Charge(rows.Batches.Sum(b => b.Bytes));
        using var attempt = live.Begin();
        return await CommitAsync(lease, damaged.Channel,
            await UploadAsync(lease, attempt, damaged with { IsDamaged = false, Indexes = [] }, rows, ct), ct);

        IEnumerable<LoggedSegment> OriginalSegmentsOf(SegmentRecord segment, LogPosition deletesUntil)
        {
            var until = segment.DeletesUntil > deletesUntil ? segment.DeletesUntil : deletesUntil;
            return segment.CompactedFrom.IsEmpty
                ? [new LoggedSegment(segment, until)]
                : segment.CompactedFrom.SelectMany(id => OriginalSegmentsOf(GetAncestor(id), until));
        }

        SegmentRecord GetAncestor(SegmentId id) => segments.GetValueOrDefault(id)
            ?? throw MiniMilvusException.NotFound(ErrorReason.SegmentNotFound,
                $"it was compacted from segment {id}, whose rows are no longer in the log");
    }

    /// <summary>
    /// Reads an evicted segment's rows from the log. Returns null if they are gone because the collection or partition is being dropped.
    /// The log is not retained for a dropped collection, and this node may not have read the drop message yet.
    /// </summary>
    private async ValueTask<ColumnAssembly?> TryReplayAsync(SegmentRecord segment, EvictedRows.Turn turn, CancellationToken ct)
    {
        try
        {
            return ColumnAssembly.Of(await evicted.ReadAsync(turn, ct));
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.NotFound)
        {
            var snapshot = await catalog.RefreshAsync(ct);
            if (snapshot.FindCollection(segment.Collection) is { State: DdlState.Created } collection
                && collection.Partitions.Any(p => p.Id == segment.Partition && p.State != DdlState.Dropping))
            {
                throw;
            }

            Log.SegmentUnwanted(log, segment.Id, segment.Channel, e.Message);
            return null;
        }
    }

    private async Task<SegmentRecord> UploadAsync(
        ChannelLease lease, LiveAttempts.Attempt live, SegmentRecord segment, ColumnAssembly rows, CancellationToken ct)
    {
        var ticks = rows.Ticks;
        var keys = await AssembleAsync(segment, () => KeyRange.Around(rows.Batches.Select(b => KeyRange.Of(b.PrimaryKeyColumn))), ct);
        if (segment.CompactedFrom.IsEmpty && ticks.Length != segment.Rows)
        {
            throw MiniMilvusException.Internal($"segment {segment.Id}: expected {segment.Rows} rows, assembled {ticks.Length} (S2)");
        }

        var attempt = live.SetNumber(await lease.AllocateIdAsync(ct));
        var origin = new SegmentOrigin(
            segment.Id, segment.Collection, segment.Partition, segment.Channel, segment.SchemaVersion, lease.Term, attempt, segment.Start,
            segment.End)
        {
            Compaction = segment.CompactedFrom.IsEmpty
                ? null
                : new CompactionTrace(segment.CompactedFrom, segment.DeletesUntil, segment.PurgedUntil),
            // A repair keeps the index files of a flushed segment, so it must not make that segment small.
            MayBeSmall = (segment.IsSmall || segment.ManifestPath.Length == 0) && ticks.Length < options.SmallSegmentRows,
        };
        var firstBatch = rows.Batches[0];
        var (manifest, path) = await SegmentWriter.WriteEncodedAsync(
            objects, origin, firstBatch.PrimaryKeyColumn.Field, [.. firstBatch.Columns.Select(c => c.Field)],
            (field, token) => AssembleAsync(segment, () => rows.Encode(field), token), ticks, ct);
        Emit(Station.SegmentFlushed, segment, manifest.MaxTick, ticks.Length);
        return segment with
        {
            Rows = manifest.Rows,
            Bytes = manifest.Bytes,
            ManifestPath = path,
            IsSmall = manifest.Files[0].IsEmbedded,
            MinTick = manifest.MinTick,
            MaxTick = manifest.MaxTick,
            Keys = keys,
        };
    }

    /// <summary>
    /// Runs a step on the compute pool. The step is retried if it runs out of memory, because a concurrent index build or compaction may
    /// release memory soon.
    /// </summary>
    private ValueTask<T> AssembleAsync<T>(SegmentRecord segment, Func<T> step, CancellationToken ct)
    {
        return retry.RunAsync($"flushing segment {segment.Id}", TryAsync, ct);

        async ValueTask<T> TryAsync(CancellationToken token)
        {
            try
            {
                return await compute.RunAsync(step, token);
            }
            catch (OutOfMemoryException)
            {
                throw MiniMilvusException.Unavailable(
                    ErrorReason.CapacityExceeded, $"not enough memory to assemble a column of {segment.Rows} rows");
            }
        }
    }

    private async Task<bool> CommitAsync(ChannelLease lease, VChannel channel, SegmentRecord record, CancellationToken ct)
    {
        try
        {
            await lease.CommitAsync(new CommitFlush(channel, lease.Term, record), ct);
        }
        catch (MiniMilvusException e) when (e.Kind is ErrorKind.NotFound or ErrorKind.Conflict)
        {
            // The segment was dropped with its collection or partition, or has already been flushed and compacted (S5).
            Log.SegmentUnwanted(log, record.Id, channel, e.Message);
            return false;
        }

        Emit(Station.SegmentCommitted, record, record.MaxTick, record.Rows);
        return true;
    }

    private static SegmentRecord CreateRecord(VChannel channel, WriteBuffer buffer, SegmentState state) => new()
    {
        Id = buffer.Segment,
        Collection = buffer.Collection,
        Partition = buffer.Partition,
        Channel = channel,
        State = state,
        Start = buffer.ResumeFrom.Position,
        End = buffer.End,
        SchemaVersion = buffer.SchemaVersion,
    };

    private void Emit(Station station, SegmentRecord segment, Timestamp tick, long rows)
    {
        if (stations.IsEnabled)
        {
            stations.Emit(new StationEvent(station, segment.Channel.Name, tick, segment.End, rows) { Segment = segment.Id });
        }
    }
}
