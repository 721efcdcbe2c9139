using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;
using MiniMilvus.DataNode.Channels;
using MiniMilvus.DataNode.Flush;
using MiniMilvus.DataNode.Garbage;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.DataNode.Deletes;

/// <summary>Writes a batch of deletes as a delete file and commits it; only then may the checkpoint pass them (S7).</summary>
internal sealed class DeleteFlusher(
    IObjectStore objects, IComputePool compute, SegmentReplay replay, LiveAttempts live, TimeProvider time, Metrics metrics, ILogger log)
{
    public async Task FlushAsync(
        ChannelLease lease, VChannel channel, CollectionId collection, PendingDeletes pending, CancellationToken ct) =>
        await WriteAsync(lease, channel, await compute.RunAsync(() => Assemble(collection, pending), ct), pending.MaxTick, null, ct);

    /// <summary>
    /// Replaces a damaged delete file with a new one and updates its catalog record. The deletes come from the old file if it is readable
    /// again (for example, restored from a backup), and otherwise from the log.
    /// </summary>
    public async Task RepairAsync(ChannelLease lease, DeleteFileRecord damaged, CancellationToken ct)
    {
        DeleteBatch batch;
        try
        {
            batch = await DeleteFile.ReadAsync(objects, damaged, ct);
        }
        catch (MiniMilvusException e) when (e.Kind is ErrorKind.Corrupted or ErrorKind.NotFound && damaged.Inherited is null)
        {
            var pending = await replay.CollectAsync(damaged, ct);
            batch = await compute.RunAsync(() => Assemble(damaged.Collection, pending), ct);
        }

        await (damaged.Inherited is null
            ? WriteAsync(lease, damaged.Channel, batch, damaged.MaxTick, damaged, ct)
            : lease.CommitAsync(new CommitDeletes(damaged.Channel, lease.Term, damaged with { IsDamaged = false }), ct).AsTask());
    }

    /// <param name="damaged">The record to replace, or null to create one.</param>
    private async Task WriteAsync(
        ChannelLease lease, VChannel channel, DeleteBatch batch, Timestamp maxTick, DeleteFileRecord? damaged, CancellationToken ct)
    {
        var startedAt = time.GetTimestamp();
        using var attempt = live.Begin();
        var id = attempt.SetNumber(await lease.AllocateIdAsync(ct));
        var path = ObjectPaths.DeleteFile(batch.Collection, channel, id);
        var bytes = await DeleteFile.WriteAsync(objects, path, batch, ct);
        try
        {
            await lease.CommitAsync(
                new CommitDeletes(
                    channel, lease.Term, new DeleteFileRecord(
                        damaged?.Id ?? id, channel, batch.Collection, path, batch.Count, batch.From, batch.Until, maxTick)
                    {
                        Keys = KeyRange.Of(batch.Keys),
                        Matched = damaged?.Matched,
                    }), ct);
        }
        catch (MiniMilvusException e) when (e.Kind is ErrorKind.NotFound)
        {
            Log.CollectionUnknown(log, channel, batch.Collection); // The collection was dropped meanwhile.
            return;
        }

        Log.DeletesCommitted(log, channel, batch.Count, id);
        if (damaged is not null)
        {
            Log.DeletesRepaired(log, channel, damaged.Path);
        }

        metrics.Flushed("delete", batch.Count, bytes, time.GetElapsedTime(startedAt));
    }

    private static DeleteBatch Assemble(CollectionId collection, PendingDeletes pending)
    {
        var keys = Columns.Concat([.. pending.Deletes.Select(d => d.Keys)]);
        var ticks = new long[keys.Count];
        var partitions = new long[keys.Count];
        var before = pending.Deletes.Exists(d => d.Before != d.Tick) ? new long[keys.Count] : [];
        var at = 0;
        foreach (var delete in pending.Deletes)
        {
            ticks.AsSpan(at, delete.Keys.Count).Fill((long)delete.Tick.Value);
            partitions.AsSpan(at, delete.Keys.Count).Fill(delete.Partition.Value);
            if (before.Length > 0)
            {
                before.AsSpan(at, delete.Keys.Count).Fill((long)delete.Before.Value);
            }

            at += delete.Keys.Count;
        }

        return new DeleteBatch(collection, pending.From, pending.Until, keys, ticks, partitions) { Before = before };
    }
}
