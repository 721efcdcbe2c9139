using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Segments;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Maintenance.Recovery;

/// <summary>Recovers the contents of a damaged delete file for a backup or a repair (D9).</summary>
internal sealed class DeleteRecovery(CatalogSnapshot catalog, IObjectStore files, StoredLog log)
{
    /// <summary>Whether no server reads the file.</summary>
    public bool IsObsolete(DeleteFileRecord file) => NeededFrom(file) >= file.Until;

    /// <summary>Returns the deletes that are needed, including those that follow a fork (F1), or null if any are lost.</summary>
    /// <param name="copies">The records of one file, the original first.</param>
    public async Task<DeleteBatch?> ReadAsync(IReadOnlyList<DeleteFileRecord> copies, CancellationToken ct)
    {
        var file = copies[0];
        try
        {
            // If only the footer of a local file is damaged, the file's own checksum still holds.
            var bytes = SealedFile.Trim(await files.GetUnverifiedAsync(file.Path, ct));
            return DeleteFile.Decode(bytes, (file.Inherited?.Channel ?? file.Channel).Collection, file.Path);
        }
        catch (MiniMilvusException e) when (e.Kind is ErrorKind.Corrupted or ErrorKind.NotFound)
        {
            return await ReplayWholeAsync(file, ct) ?? await ReplayAsync(file, copies.Min(NeededFrom), ct);
        }
    }

    private static long[] Repeat(long value, int count) => [.. Enumerable.Repeat(value, count)];

    /// <summary>If a file affects no flushed segment, only its deletes above the checkpoint matter, where all other rows lie.</summary>
    private LogPosition NeededFrom(DeleteFileRecord file)
    {
        var affectsSegment = catalog.SegmentsOf(file.Collection).Values
            .Any(s => s.State == SegmentState.Flushed && s.Channel == file.Channel && CompactionPlanner.Concerns(file, s));
        if (affectsSegment || file.Inherited is not null || catalog.CheckpointOf(file.Channel) is not { } checkpoint)
        {
            return file.From;
        }

        return checkpoint.Position > file.From ? checkpoint.Position : file.From;
    }

    private async Task<DeleteBatch?> ReplayWholeAsync(DeleteFileRecord file, CancellationToken ct)
    {
        // A merge may have dropped any deletes. Otherwise a surplus is the start of a transaction, which the previous file has.
        var batch = await ReplayAsync(file, file.From, ct);
        if (batch is null || file.Matched is not null || batch.Count <= file.Deletes)
        {
            return batch;
        }

        return batch.Take([.. Enumerable.Range(batch.Count - (int)file.Deletes, (int)file.Deletes)]);
    }

    private async Task<DeleteBatch?> ReplayAsync(DeleteFileRecord file, LogPosition from, CancellationToken ct)
    {
        if (from < log.Start || from >= file.Until)
        {
            return null;
        }

        var parts = new List<DeleteBatch>();
        await foreach (var message in log.MessagesAsync(file.Inherited?.Channel ?? file.Channel, from, file.Until, ct))
        {
            if (message.Body is DeleteBody { Keys.Count: > 0 and var count } delete)
            {
                var before = delete.BeforeIn(message);
                var ticks = Repeat((long)message.CommitTick.Value, count);
                parts.Add(new(delete.Collection, from, file.Until, delete.Keys, ticks, Repeat(delete.Partition.Value, count))
                {
                    Before = before == message.CommitTick ? [] : Repeat((long)before.Value, count),
                });
            }
        }

        var isShort = from == file.From && parts.Sum(part => (long)part.Count) < file.Deletes;
        return parts.Count > 0 && !isShort && await log.HasAllAsync(from, file.Until, ct) ? DeleteBatch.Concat(parts) : null;
    }
}
