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

/// <summary>Reads again from the log what a buffer that was let go or a damaged file had: the log is the database.</summary>
internal sealed class SegmentReplay(ILogReader log, Retry retry)
{
    /// <summary>
    /// Every row of a sealed segment, in log order, as the first reading had them (S1, T4), but for those that a compaction has left out
    /// because of a delete (S8).
    /// </summary>
    /// <param name="logged">The segment itself, or those whose rows a compaction made it of, as the log has them.</param>
    public async ValueTask<List<BufferedRows>> CollectAsync(
        SegmentRecord segment, IReadOnlyCollection<LoggedSegment> logged, CancellationToken ct)
    {
        var deletesUntil = logged.ToDictionary(l => l.Record.Id, l => l.DeletesUntil);
        var last = deletesUntil.Values.Max();
        var (from, until) = (logged.Min(l => l.Record.Start), logged.Select(l => l.Record.End).Append(last).Max());
        var found = await retry.RunAsync(
            $"replaying segment {segment.Id}", token => ReadAsync(segment.Channel, from, until, message => message.Body switch
            {
                InsertBody insert when deletesUntil.TryGetValue(insert.Segment, out var to) =>
                    new Found(to, new BufferedRows(insert.Rows, message.CommitTick), null),
                DeleteBody { Keys.Count: > 0 } delete when message.Position < last && delete.Partition.Covers(segment.Partition) =>
                    new Found(message.Position, null, Buffered(delete, message)),
                _ => default(Found?),
            }, token), ct);
        var (rows, expected) = (found.Sum(f => (long)(f.Rows?.Rows.Count ?? 0)), logged.Sum(l => l.Record.Rows));
        if (rows != expected)
        {
            throw MiniMilvusException.Corrupted($"segments {string.Join(", ", deletesUntil.Keys.Order())} of {segment.Channel}: "
                + $"expected {expected} rows between {from} and {until}, found {rows} on replay (T4)");
        }

        foreach (var to in deletesUntil.Values.Distinct())
        {
            DropDeleted(found, to);
        }

        return [.. found.Select(f => f.Rows).OfType<BufferedRows>().Where(b => b.Rows.Count > 0)];
    }

    /// <summary>Drops the deleted rows of the segments that had the deletes below just this position applied.</summary>
    private static void DropDeleted(List<Found> found, LogPosition deletesUntil)
    {
        var deletedBefore = new Dictionary<PrimaryKey, Timestamp>();
        foreach (var delete in found.Where(f => f.At < deletesUntil).Select(f => f.Delete).OfType<BufferedDelete>())
        {
            for (var i = 0; i < delete.Keys.Count; i++)
            {
                var key = RowBatch.KeyOf(delete.Keys, i);
                deletedBefore[key] = Timestamp.Later(deletedBefore.GetValueOrDefault(key), delete.Before);
            }
        }

        for (var i = 0; deletedBefore.Count > 0 && i < found.Count; i++)
        {
            if (found[i] is { Rows: { } rows } && found[i].At == deletesUntil)
            {
                found[i] = found[i] with { Rows = WithoutDeleted(rows, deletedBefore) };
            }
        }
    }

    private static BufferedDelete Buffered(DeleteBody delete, LogMessage message) =>
        new(delete.Partition, delete.Keys, message.CommitTick, delete.BeforeIn(message));

    private static BufferedRows WithoutDeleted(BufferedRows batch, Dictionary<PrimaryKey, Timestamp> deletedBefore)
    {
        int[] kept = [
            .. Enumerable.Range(0, batch.Rows.Count)
                .Where(row => batch.CommitTick >= deletedBefore.GetValueOrDefault(batch.Rows.KeyAt(row)))];
        return kept.Length == batch.Rows.Count ? batch : batch with { Rows = batch.Rows.Take(kept) };
    }

    /// <summary>Every delete of a file, in log order, as the first reading had them (S7, T4).</summary>
    public async ValueTask<PendingDeletes> CollectAsync(DeleteFileRecord file, CancellationToken ct)
    {
        var deletes = await retry.RunAsync(
            $"replaying the deletes of {file.Path}", token => ReadAsync(file.Channel, file.From, file.Until, message =>
                message.Body is DeleteBody { Keys.Count: > 0 } delete
                    ? Buffered(delete, message)
                    : default(BufferedDelete?), token), ct);
        var count = deletes.Sum(d => (long)d.Keys.Count);
        if (file.Matched is not null)
        {
            return new PendingDeletes(deletes, count, file.From, file.Until, file.MaxTick, default); // also what a merge left out
        }

        var first = 0;
        while (count > file.Deletes)
        {
            count -= deletes[first++].Keys.Count; // Of a transaction that was cut between two files, the earlier one has the beginning.
        }

        return count == file.Deletes
            ? new PendingDeletes([.. deletes.Skip(first)], count, file.From, file.Until, file.MaxTick, default)
            : throw MiniMilvusException.Corrupted(
                $"{file.Path}: expected {file.Deletes} deletes between {file.From} and {file.Until}, found {count} on replay (T4)");
    }

    private async ValueTask<List<T>> ReadAsync<T>(
        VChannel channel, LogPosition from, LogPosition until, Func<LogMessage, T?> pick, CancellationToken ct)
        where T : struct
    {
        var found = new List<T>();
        await foreach (var next in log.ReadAsync(channel.PChannel, from, ct).WithCancellation(ct))
        {
            if (next.Message is not { } message)
            {
                continue;
            }

            if (message.Position < until && message.Channel == channel && pick(message) is { } item)
            {
                found.Add(item);
            }

            if (message.Position.Next >= until)
            {
                return found; // Nothing may follow for a long time.
            }
        }

        ct.ThrowIfCancellationRequested();
        throw MiniMilvusException.Unavailable($"the read of {channel.PChannel} ended before {until}");
    }

    /// <param name="At">Of a delete, its position; of rows, that below which their segment had the deletes applied.</param>
    private readonly record struct Found(LogPosition At, BufferedRows? Rows, BufferedDelete? Delete);
}

/// <summary>A segment as the log has it.</summary>
/// <param name="DeletesUntil">Below it every delete of its rows was applied, by a compaction that it has been through.</param>
internal readonly record struct LoggedSegment(SegmentRecord Record, LogPosition DeletesUntil);
