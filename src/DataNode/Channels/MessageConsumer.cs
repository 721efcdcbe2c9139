using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Time;
using MiniMilvus.DataNode.Checkpoints;
using MiniMilvus.DataNode.Flush;

namespace MiniMilvus.DataNode.Channels;

/// <summary>
/// Applies log messages to their shard's buffers. Replay is idempotent (S5): a message is skipped if it is below the shard's checkpoint,
/// its segment is no longer growing, or its collection has been dropped.
/// </summary>
internal sealed class MessageConsumer(NodeContext context, ShardSet shards, ShardScheduler scheduler)
{
    /// <summary>Bytes of rows and deletes consumed from the pchannel. Used to measure how much log a segment retains.</summary>
    public long LogBytes { get; private set; }

    public void Consume(LogMessage message, ResumePoint consumed, long now)
    {
        if (message.Channel is not { } channel || !shards.TryFind(channel, message.Body, out var shard)
            || message.Position < shard.Committed.Position || shard.IsDropped)
        {
            return;
        }

        (shard.LastMessageAt, shard.HasProgress) = (message.Position, shard.HasProgress || message.Body is DropPartitionBody);
        switch (message.Body)
        {
            case CreateSegmentBody create:
                if (!shard.Segments.ContainsKey(create.Segment) && IsGrowing(shard, create.Segment))
                {
                    shard.AddBuffer(
                        new WriteBuffer(create.Segment, create.Collection, create.Partition, create.SchemaVersion,
                            ResumePoint.Before(message), now, LogBytes, context.Memory.Rows, context.Budget.Charge()));
                }

                break;
            case InsertBody insert:
                Insert(shard, message, insert, now);
                break;
            case DeleteBody delete:
                Delete(shard, message, delete, now);
                break;
            case FlushBody flush:
                Seal(shard, flush.Segment, message.Position);
                break;
            case ManualFlushBody:
                // The flush completes when the checkpoint reaches this tick, which requires all earlier rows and deletes to be in files.
                shard.AwaitedTick = Timestamp.Later(shard.AwaitedTick, message.CommitTick);
                shard.DeletesDue = true;
                scheduler.StartDueWork(shard, consumed, now);
                break;
            case CreateCollectionBody:
                scheduler.StartDueWork(shard, consumed, now);
                break;
            case DropCollectionBody drop:
                Log.CollectionDropped(context.Log, shard.Channel, drop.Collection);
                scheduler.DropCollection(shard);
                scheduler.StartDueWork(shard, consumed, now);
                break;
            case DropPartitionBody drop:
                scheduler.DropPartition(shard, drop.Partition);
                scheduler.StartDueWork(shard, consumed, now);
                break;
            case CreatePartitionBody or SchemaChangeBody:
                break; // These changes are read from the catalog, and a segment keeps its initial schema version.
            default:
                break; // Ticks and transaction markers contain no data to persist.
        }
    }

    private void Insert(Shard shard, LogMessage message, InsertBody insert, long now)
    {
        if (!shard.Segments.TryGetValue(insert.Segment, out var buffer))
        {
            if (!IsGrowing(shard, insert.Segment))
            {
                context.Catalog.Current.FindSegment(shard.Collection, insert.Segment)?.RequireContains(message);
                return;
            }

            Log.CreateSegmentMissing(context.Log, insert.Segment, shard.Channel, message.Position);
            buffer = new WriteBuffer(
                insert.Segment, insert.Collection, insert.Partition, insert.SchemaVersion, ResumePoint.Before(message), now, LogBytes,
                context.Memory.Rows, context.Budget.Charge());
            shard.AddBuffer(buffer);
        }

        if (buffer.IsSealed)
        {
            throw Core.Errors.MiniMilvusException.Corrupted($"segment {insert.Segment} of {shard.Channel}: "
                + $"the insert at {message.Position} follows the Flush message that sealed the segment at {buffer.End} (S1)");
        }

        if (buffer.IsDiscarded)
        {
            return;
        }

        LogBytes += insert.Rows.Bytes;
        buffer.Add(insert.Rows, message.CommitTick, message.Position, now);
        context.Metrics.Consumed("insert", insert.Rows.Count);
        context.Metrics.Buffered(insert.Rows.Count);
        if (context.Stations.IsEnabled)
        {
            context.Stations.Emit(new StationEvent(
                Station.WriteBuffer, shard.Channel.Name, message.CommitTick, message.Position, insert.Rows.Count) { Message = message });
        }
    }

    private void Delete(Shard shard, LogMessage message, DeleteBody delete, long now)
    {
        if (delete.Keys.Count == 0 || shard.IsDeletePersisted(message.Position))
        {
            return;
        }

        LogBytes += delete.Keys.Bytes;
        shard.Deletes.Add(message, delete, now);
        shard.LastDeleteAt = message.CommitTick;
        context.Metrics.Consumed("delete", delete.Keys.Count);
        if (shard.Deletes.Count >= context.Options.DeleteCountMax || shard.Deletes.Bytes >= context.Options.DeleteBytesMax)
        {
            shard.DeletesDue = true;
            scheduler.StartDeleteFlush(shard);
        }
    }

    private void Seal(Shard shard, SegmentId segment, LogPosition end)
    {
        if (shard.Segments.TryGetValue(segment, out var buffer) && !buffer.IsSealed && !buffer.IsDiscarded)
        {
            buffer.Seal(end);
            context.Metrics.FlushRequested();
            if (buffer.Bytes >= context.Options.DeletedBytesMin)
            {
                // Flush the deletes before the segment, so that the planner knows its dead rows before it chooses to index it.
                shard.DeletesDue = true;
                scheduler.StartDeleteFlush(shard);
            }

            scheduler.StartFlush(shard, buffer);
        }
    }

    /// <summary>An unknown segment counts as growing, because the catalog view may lag behind the log.</summary>
    private bool IsGrowing(Shard shard, SegmentId segment) =>
        context.Catalog.Current.FindSegment(shard.Collection, segment) is null or { State: SegmentState.Growing };
}
