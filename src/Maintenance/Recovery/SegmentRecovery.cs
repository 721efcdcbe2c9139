using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Maintenance.Backups;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Maintenance.Recovery;

/// <summary>
/// Collects the rows of a damaged segment for a backup or a repair (D9): those that are intact in its files, and those that the log still
/// has. It holds the whole segment in memory.
/// </summary>
/// <param name="log">The log of the segment's shard, which a fork shares with its source (F6).</param>
internal sealed class SegmentRecovery(CatalogSnapshot catalog, CollectionSchema schema, IObjectStore files, StoredLog log)
{
    public async Task<RecoveredSegment> ReadAsync(SegmentRecord segment, CancellationToken ct)
    {
        var stored = await new SegmentSalvage(files, schema, segment.ManifestPath)
            .ReadAsync(segment.StoredId, segment.Rows, segment.Bytes, ct);
        if (stored?.Count == segment.Rows)
        {
            return new(stored, LostRows: 0, segment.SchemaVersion) { IsIdentical = true };
        }

        var written = AsWritten(segment);
        var logged = await ReplayAsync(written, ct);
        if (logged is null)
        {
            return new(stored, segment.Rows - (stored?.Count ?? 0), segment.SchemaVersion);
        }

        if (logged.IsComplete)
        {
            return new(logged.Rows.Count == 0 ? null : logged.Rows, LostRows: 0, logged.SchemaVersion)
            {
                IsIdentical = written.CompactedFrom.IsEmpty,
            };
        }

        // Expired rows that a compaction has purged must not be counted in place of lost ones.
        var rows = Where(logged.Rows, (_, tick) => (ulong)tick > segment.ExpiredUntil.Value);
        if (stored is not null)
        {
            var inLog = Enumerable.Range(0, rows.Count).Select(row => (rows.Rows.KeyAt(row), rows.Ticks[row])).ToHashSet();
            rows = CommittedRows.Merge([Where(stored, (key, tick) => !inLog.Contains((key, tick))), rows]);
        }

        var version = stored is null ? logged.SchemaVersion : segment.SchemaVersion;
        return new(rows.Count == 0 ? null : rows, Math.Max(0, segment.Rows - rows.Count), version);
    }

    private static CommittedRows Where(CommittedRows rows, Func<PrimaryKey, long, bool> isKept) =>
        rows.Take([.. Enumerable.Range(0, rows.Count).Where(row => isKept(rows.Rows.KeyAt(row), rows.Ticks[row]))]);

    /// <summary>The record of the collection that wrote the files. Only that one names the inputs of a compaction.</summary>
    private SegmentRecord AsWritten(SegmentRecord segment) => segment.Inherited is not { } from
        ? segment
        : catalog.FindSegment(from.Channel.Collection, segment.StoredId)
            ?? segment with { Id = segment.StoredId, Collection = from.Channel.Collection, Channel = from.Channel, Inherited = null };

    /// <summary>Returns null if the log has none of the rows.</summary>
    private async Task<LoggedRows?> ReplayAsync(SegmentRecord segment, CancellationToken ct)
    {
        var originals = new Dictionary<SegmentId, Original>();
        var knowsAll = AddOriginals(segment, LogPosition.Beginning, originals);
        var isCompacted = !segment.CompactedFrom.IsEmpty;
        var from = isCompacted && log.Start > segment.Start ? log.Start : segment.Start;
        var until = originals.Values.Select(original => original.DeletesUntil).Append(segment.End).Max();
        var inserts = new List<(InsertBody Body, Timestamp Tick)>();
        var deletes = new List<LogMessage>();
        await foreach (var message in log.MessagesAsync(segment.Channel, from, until, ct))
        {
            if (message.Body is InsertBody { Rows.Count: > 0 } insert && originals.ContainsKey(insert.Segment))
            {
                inserts.Add((insert, message.CommitTick));
            }
            else if (message.Body is DeleteBody)
            {
                deletes.Add(message);
            }
        }

        // The deletes that a compaction has applied may be in no file any more, so none may be missing from the replay (S8).
        if (inserts.Count == 0 || (isCompacted && !await log.HasAllAsync(from, until, ct)))
        {
            return null;
        }

        var purged = originals.Values.Select(original => original.DeletesUntil).Distinct()
            .ToDictionary(position => position, position => DeletesBefore(position, deletes));
        var parts = inserts.ConvertAll(
            insert => RowsLeft(insert.Body, insert.Tick, purged[originals[insert.Body.Segment].DeletesUntil]));
        var isComplete = knowsAll && inserts.Sum(insert => (long)insert.Body.Rows.Count) == originals.Values.Sum(original => original.Rows);
        return new(CommittedRows.Merge(parts), isComplete, inserts.Max(insert => insert.Body.SchemaVersion));
    }

    /// <summary>Adds the flushed segments from which a segment descends. Returns false if some are forgotten or inherited.</summary>
    private bool AddOriginals(SegmentRecord? segment, LogPosition deletesUntil, Dictionary<SegmentId, Original> originals)
    {
        if (segment is not { Inherited: null })
        {
            return false;
        }

        var until = segment.DeletesUntil > deletesUntil ? segment.DeletesUntil : deletesUntil;
        if (segment.CompactedFrom.IsEmpty)
        {
            originals[segment.Id] = new(segment.Rows, until);
        }

        var knowsAll = true;
        foreach (var input in segment.CompactedFrom)
        {
            knowsAll &= AddOriginals(catalog.FindSegment(segment.Collection, input), until, originals);
        }

        return knowsAll;
    }

    private static DeletesAtTick DeletesBefore(LogPosition until, List<LogMessage> deletes)
    {
        var deleted = new DeletesAtTick(Timestamp.Max);
        foreach (var message in deletes.Where(message => message.Position < until))
        {
            deleted.Add(message, (DeleteBody)message.Body);
        }

        return deleted;
    }

    private CommittedRows RowsLeft(InsertBody insert, Timestamp tick, DeletesAtTick deleted)
    {
        var keys = insert.Rows.PrimaryKeyColumn;
        var batch = new RowBatch(keys.Field, insert.Rows.Columns.RemoveAll(column => schema.IsFunctionOutput(column.Field)));
        var rows = new CommittedRows(batch, [.. Enumerable.Repeat((long)tick.Value, keys.Count)]);
        return deleted.RowsLeft(insert.Partition, keys, rows.Ticks) is { } left ? rows.Take(left) : rows;
    }

    /// <param name="DeletesUntil">Compactions have applied the deletes below this position to its rows.</param>
    private sealed record Original(long Rows, LogPosition DeletesUntil);

    private sealed record LoggedRows(CommittedRows Rows, bool IsComplete, int SchemaVersion);
}
