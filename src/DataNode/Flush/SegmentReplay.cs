using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.DataNode.Channels;
using MiniMilvus.DataNode.Deletes;

namespace MiniMilvus.DataNode.Flush;

/// <summary>Recovers the contents of an evicted buffer or a damaged file from the log.</summary>
internal sealed class SegmentReplay(ILogReader log, Retry retry)
{
    /// <summary>Replays a sealed segment's rows in log order (S1, T4), omitting deleted rows that a compaction purged (S8).</summary>
    /// <param name="logged">The segment itself or, for a compaction output, its originally flushed ancestors.</param>
    public async ValueTask<List<BufferedRows>> CollectAsync(
        SegmentRecord segment, IReadOnlyCollection<LoggedSegment> logged, CancellationToken ct)
    {
        var deletesUntil = logged.ToDictionary(l => l.Record.Id, l => l.DeletesUntil);
        var maxDeletesUntil = deletesUntil.Values.Max();
        var (from, until) = (logged.Min(l => l.Record.Start), logged.Select(l => l.Record.End).Append(maxDeletesUntil).Max());
        var entries = await retry.RunAsync(
            $"replaying segment {segment.Id}", token => ReadAsync(segment.Channel, from, until, message => message.Body switch
            {
                InsertBody insert when deletesUntil.TryGetValue(insert.Segment, out var appliedUntil) =>
                    new ReplayedEntry(appliedUntil, new BufferedRows(insert.Rows, message.CommitTick), null),
                DeleteBody { Keys.Count: > 0 } delete when message.Position < maxDeletesUntil
                    && delete.Partition.Covers(segment.Partition) =>
                    new ReplayedEntry(message.Position, null, ToBufferedDelete(delete, message)),
                _ => default(ReplayedEntry?),
            }, token), ct);
        var (rows, expected) = (entries.Sum(f => (long)(f.Rows?.Rows.Count ?? 0)), logged.Sum(l => l.Record.Rows));
        if (rows != expected)
        {
            throw MiniMilvusException.Corrupted($"segments {string.Join(", ", deletesUntil.Keys.Order())} of {segment.Channel}: "
                + $"expected {expected} rows between {from} and {until}, found {rows} on replay (T4)");
        }

        // The ancestors of a compaction output may have different schema versions. Fields are only ever added.
        var newest = entries.Select(f => f.Rows?.Rows).MaxBy(batch => batch?.Columns.Length);
        foreach (var appliedUntil in deletesUntil.Values.Distinct())
        {
            DropDeleted(entries, appliedUntil);
        }

        return [.. entries.Select(f => f.Rows).OfType<BufferedRows>().Where(b => b.Rows.Count > 0)
            .Select(b => b with { Rows = WithFieldsOf(newest!, b.Rows) })];
    }

    /// <summary>Replays the rows of sealed buffers of one log in a single read.</summary>
    public async Task<Dictionary<SegmentId, List<BufferedRows>>> CollectAsync(
        PChannel channel, List<WriteBuffer> buffers, CancellationToken ct)
    {
        var segments = buffers.ToDictionary(buffer => buffer.Segment, _ => new List<BufferedRows>());
        var (from, until) = (buffers.Min(b => b.ResumeFrom.Position), buffers.Max(b => b.LastInsert).Next);
        var inserts = await retry.RunAsync($"replaying segment {buffers[0].Segment}", token => ReadAsync(channel, from, until, message =>
            message.Body is InsertBody insert && segments.TryGetValue(insert.Segment, out var rows)
                ? (Segment: rows, Rows: new BufferedRows(insert.Rows, message.CommitTick))
                : default((List<BufferedRows> Segment, BufferedRows Rows)?), token), ct);
        inserts.FindAll(insert => insert.Rows.Rows.Count > 0).ForEach(insert => insert.Segment.Add(insert.Rows));
        return segments;
    }

    /// <summary>Adds a column of nulls for each field that the rows predate, as compaction does.</summary>
    private static RowBatch WithFieldsOf(RowBatch newest, RowBatch rows) => rows.Columns.Length == newest.Columns.Length
        ? rows
        : new(rows.PrimaryKeyColumn.Field, [.. newest.Columns.Select(c => rows.Find(c.Field) ?? Columns.Nulls(c, rows.Count))]);

    /// <summary>
    /// Repeats the purge done by compaction: in the segments whose DeletesUntil equals <paramref name="deletesUntil"/>, removes the rows
    /// that were deleted before that position.
    /// </summary>
    private static void DropDeleted(List<ReplayedEntry> entries, LogPosition deletesUntil)
    {
        var deletedBefore = new Dictionary<PrimaryKey, Timestamp>();
        foreach (var delete in entries.Where(f => f.At < deletesUntil).Select(f => f.Delete).OfType<BufferedDelete>())
        {
            for (var i = 0; i < delete.Keys.Count; i++)
            {
                var key = RowBatch.KeyOf(delete.Keys, i);
                deletedBefore[key] = Timestamp.Later(deletedBefore.GetValueOrDefault(key), delete.Before);
            }
        }

        for (var i = 0; deletedBefore.Count > 0 && i < entries.Count; i++)
        {
            if (entries[i] is { Rows: { } rows } && entries[i].At == deletesUntil)
            {
                entries[i] = entries[i] with { Rows = WithoutDeleted(rows, deletedBefore) };
            }
        }
    }

    private static BufferedDelete ToBufferedDelete(DeleteBody delete, LogMessage message) =>
        new(delete.Partition, delete.Keys, message.CommitTick, delete.BeforeIn(message));

    private static BufferedRows WithoutDeleted(BufferedRows batch, Dictionary<PrimaryKey, Timestamp> deletedBefore)
    {
        int[] kept = [
            .. Enumerable.Range(0, batch.Rows.Count)
                .Where(row => batch.CommitTick >= deletedBefore.GetValueOrDefault(batch.Rows.KeyAt(row)))];
        return kept.Length == batch.Rows.Count ? batch : batch with { Rows = batch.Rows.Take(kept) };
    }

    /// <summary>Replays a file's deletes in log order (S7, T4).</summary>
    public async ValueTask<PendingDeletes> CollectAsync(DeleteFileRecord file, CancellationToken ct)
    {
        var deletes = await retry.RunAsync(
            $"replaying the deletes of {file.Path}", token => ReadAsync(file.Channel, file.From, file.Until, message =>
                message.Body is DeleteBody { Keys.Count: > 0 } delete
                    ? ToBufferedDelete(delete, message)
                    : default(BufferedDelete?), token), ct);
        var count = deletes.Sum(d => (long)d.Keys.Count);
        if (file.Matched is not null)
        {
            // The file came from a merge, which may have dropped deletes. The replay restores them, so the counts need not match.
            return new PendingDeletes(deletes, file.From, file.Until, file.MaxTick, default);
        }

        var first = 0;
        while (count > file.Deletes)
        {
            // If a transaction spans two files, the replay starts at its beginning. Skip the deletes stored in the previous file.
            count -= deletes[first++].Keys.Count;
        }

        return count == file.Deletes
            ? new PendingDeletes([.. deletes.Skip(first)], file.From, file.Until, file.MaxTick, default)
            : throw MiniMilvusException.Corrupted(
                $"{file.Path}: expected {file.Deletes} deletes between {file.From} and {file.Until}, found {count} on replay (T4)");
    }

    private ValueTask<List<T>> ReadAsync<T>(
        VChannel channel, LogPosition from, LogPosition until, Func<LogMessage, T?> selector, CancellationToken ct)
        where T : struct => ReadAsync(channel.PChannel, from, until, message => message.Channel == channel ? selector(message) : null, ct);

    private async ValueTask<List<T>> ReadAsync<T>(
        PChannel channel, LogPosition from, LogPosition until, Func<LogMessage, T?> selector, CancellationToken ct)
        where T : struct
    {
        var entries = new List<T>();
        await foreach (var next in log.ReadAsync(channel, from, ct).WithCancellation(ct))
        {
            if (next.Message is not { } message)
            {
                continue;
            }

            if (message.Position < until && selector(message) is { } item)
            {
                entries.Add(item);
            }
            else
            {
                message.Buffer?.Release();
            }

            if (message.Position.Next >= until)
            {
                return entries; // Stop without waiting for the next message, which might not arrive for a long time.
            }
        }

        ct.ThrowIfCancellationRequested();
        throw MiniMilvusException.Unavailable($"the read of {channel} ended before {until}");
    }

    /// <param name="At">For a delete, its log position. For rows, their segment's DeletesUntil.</param>
    private readonly record struct ReplayedEntry(LogPosition At, BufferedRows? Rows, BufferedDelete? Delete);
}

/// <summary>A segment as originally written to the log.</summary>
/// <param name="DeletesUntil">Compactions have applied all deletes below this position to its rows.</param>
internal readonly record struct LoggedSegment(SegmentRecord Record, LogPosition DeletesUntil);
