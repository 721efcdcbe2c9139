using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.DataNode.Checkpoints;
using MiniMilvus.DataNode.Flush;

namespace MiniMilvus.DataNode.Channels;

/// <summary>
/// Starts a shard's background jobs and applies their results. Segment and delete files are committed before the checkpoint that covers
/// them (S3). Only the channel's event loop calls this class, and the jobs do not modify shard state.
/// </summary>
internal sealed class ShardScheduler(NodeContext context, ChannelLease lease, ShardSet shards, JobSet jobs, CancellationToken ct)
{
    /// <summary>A segment counts as large when it reaches <c>SealPressureBytes</c> divided by this number.</summary>
    private const int LargeSegmentDivisor = 8;

    /// <summary>The number of running jobs that will free buffer memory when they finish.</summary>
    public int UploadsInFlight { get; private set; }

    /// <summary>Starts writing a delete file and a checkpoint if they are due.</summary>
    public void StartDueWork(Shard shard, ResumePoint consumed, long now)
    {
        var deletes = shard.Deletes;
        lease.LastDeletes[shard.Channel] = shard.LastDeleteAt;
        if (deletes.Count > 0
            && (context.Time.GetElapsedTime(deletes.OldestAt, now) >= context.Options.DeleteAgeMax || HasManyDeletes(shard)))
        {
            shard.DeletesDue = true;
        }

        StartDeleteFlush(shard);
        var isRemovedFromCatalog = context.Catalog.Current.FindCollection(shard.Collection) is null;
        if (isRemovedFromCatalog && (shard.IsDropped || shard.HasCheckpoint))
        {
            RemoveIfIdle(shard); // The coordinator has deleted the checkpoint. A new one would never be cleaned up.
            return;
        }

        var candidate = shard.Candidate(consumed);
        if (shard.CheckpointInFlight || !shard.NeedsCheckpoint(candidate))
        {
            return;
        }

        var interval = shard.IsActive ? context.Options.CheckpointInterval : context.Options.IdleCheckpointInterval;
        if (!shard.HasCheckpoint || shard.CompletesManualFlush(candidate) || shard.IsDropped || lease.Drain is not null
            || context.Time.GetElapsedTime(shard.CheckpointAt, now) >= interval)
        {
            StartCheckpoint(shard, candidate, consumed, now);
        }
    }

    public void StartFlush(Shard shard, WriteBuffer buffer)
    {
        UploadsInFlight++;
        jobs.Start(async () =>
        {
            var committed = await context.Flusher.FlushAsync(lease, shard.Channel, buffer, ct);
            return new JobOutcome.SegmentDone(shard, buffer, committed);
        });
    }

    public void StartDeleteFlush(Shard shard)
    {
        if (!shard.DeletesDue || shard.Deletes.InFlight is not null)
        {
            return;
        }

        shard.DeletesDue = false;
        if (shard.Deletes.Count == 0)
        {
            return;
        }

        var batch = shard.Deletes.TakeBatch();
        UploadsInFlight++;
        jobs.Start(async () =>
        {
            await context.DeleteFlusher.FlushAsync(lease, shard.Channel, shard.Collection, batch, ct);
            return new JobOutcome.DeletesDone(shard);
        });
    }

    public void DropCollection(Shard shard)
    {
        shard.IsDropped = true;
        shard.DeletesDue = false;
        shard.Deletes.Discard();
        foreach (var buffer in shard.Segments.Values.Where(b => !b.IsSealed).ToArray())
        {
            Discard(buffer);
            shard.RemoveBuffer(buffer);
        }
    }

    /// <summary>Marks the partition's growing segments as Dropped in the catalog, so that no flush waits for them.</summary>
    public void DropPartition(Shard shard, PartitionId partition)
    {
        foreach (var buffer in shard.Segments.Values.Where(b => b.Partition == partition && !b.IsSealed && !b.IsDiscarded).ToArray())
        {
            Discard(buffer);
            StartFlush(shard, buffer);
        }
    }

    public void Complete(JobOutcome outcome, ResumePoint consumed, long now)
    {
        switch (outcome)
        {
            case JobOutcome.SegmentDone done:
                UploadsInFlight--;
                Release(done.Buffer);
                done.Shard.RemoveBuffer(done.Buffer);
                // Flush the deletes too, or they would keep holding back the checkpoint.
                done.Shard.DeletesDue |= !done.Shard.IsDropped;
                StartDueWork(done.Shard, consumed, now);
                break;
            case JobOutcome.DeletesDone done:
                UploadsInFlight--;
                done.Shard.Deletes.ReleaseInFlight();
                StartDueWork(done.Shard, consumed, now);
                break;
            case JobOutcome.CheckpointDone done:
                OnCheckpointDone(done, consumed, now);
                break;
            case JobOutcome.SealRequested done:
                done.Shard.SealInFlight = false;
                break;
            case JobOutcome.Failed failed:
                System.Runtime.ExceptionServices.ExceptionDispatchInfo.Throw(failed.Error);
                break;
        }
    }

    /// <summary>
    /// Asks the streaming node to seal the shard's growing segments. Requests are rate limited, or else memory pressure caused by other
    /// shards or by log replay would seal every new segment immediately. A large segment created since the last request is exempt.
    /// </summary>
    public void RequestSeal(Shard shard, WriteBuffer buffer, string reason, long now)
    {
        var isRecent = shard.SealRequestedAt is { } at && context.Time.GetElapsedTime(at, now) < context.Options.SealRequestInterval;
        if (shard.SealInFlight
            || (isRecent && (buffer.IsSealRequested || buffer.Bytes < context.Options.SealPressureBytes / LargeSegmentDivisor)))
        {
            return;
        }

        shard.SealInFlight = true;
        shard.SealRequestedAt = now;
        foreach (var growing in shard.Segments.Values)
        {
            growing.IsSealRequested = true;
        }

        Log.AskingForSeal(context.Log, shard.Channel, reason);
        jobs.Start(async () =>
        {
            await context.TryRequestSealAsync(shard.Channel, shard.Collection, ct);
            return new JobOutcome.SealRequested(shard);
        });
    }

    /// <summary>
    /// Whether the buffered deletes could remove a quarter of the rows that justify a purge. If so, they are flushed early, because the
    /// planner counts only the deletes that are in files.
    /// </summary>
    private bool HasManyDeletes(Shard shard)
    {
        var flushed = context.Catalog.Current.SegmentsOf(shard.Collection).Values
            .Where(s => s.Channel == shard.Channel && s.State == SegmentState.Flushed).ToList();
        var deletedFraction = Math.Min(1, (double)shard.Deletes.Count / flushed.Sum(s => s.Rows));
        return deletedFraction >= context.Options.Compaction.DeletedShare / 4
            && deletedFraction * flushed.Sum(s => s.Bytes) >= context.Options.DeletedBytesMin;
    }

    private void StartCheckpoint(Shard shard, ResumePoint point, ResumePoint consumed, long now)
    {
        shard.CheckpointInFlight = true;
        shard.CheckpointAt = now;
        var tick = point.Tick > shard.Committed.Tick ? point.Tick : shard.Committed.Tick;
        var lag = consumed.Tick.UnixMilliseconds - tick.UnixMilliseconds;
        jobs.Start(async () =>
        {
            try
            {
                await lease.CommitAsync(new AdvanceCheckpoint(shard.Channel, lease.Term, point.Position, tick), ct);
            }
            catch (MiniMilvusException e) when (e.Kind is ErrorKind.NotFound or ErrorKind.Conflict)
            {
                return new JobOutcome.CheckpointDone(shard, point, WasCommitted: false); // The collection is gone from the catalog.
            }

            Log.CheckpointAdvanced(context.Log, shard.Channel, point.Position);
            context.Metrics.CheckpointLag(shard.Channel, lag);
            if (context.Stations.IsEnabled)
            {
                context.Stations.Emit(new StationEvent(Station.CheckpointAdvanced, shard.Channel.Name, tick, point.Position, 1));
            }

            return new JobOutcome.CheckpointDone(shard, new ResumePoint(point.Position, tick), WasCommitted: true);
        });
    }

    private void OnCheckpointDone(JobOutcome.CheckpointDone done, ResumePoint consumed, long now)
    {
        var shard = done.Shard;
        shard.CheckpointInFlight = false;
        if (done.WasCommitted)
        {
            shard.Advance(done.Point, now);
        }

        if (!RemoveIfIdle(shard) && done.WasCommitted)
        {
            StartDueWork(shard, consumed, now);
        }
    }

    private bool RemoveIfIdle(Shard shard)
    {
        var isIdle = shard.IsDropped && !shard.CheckpointInFlight && shard.Segments.Count == 0 && shard.Deletes.ResumeFrom is null;
        if (isIdle)
        {
            shards.Remove(shard);
            lease.LastDeletes.TryRemove(shard.Channel, out _);
        }

        return isIdle;
    }

    private void Release(WriteBuffer buffer)
    {
        context.Metrics.Buffered(buffer.IsDiscarded ? 0 : -buffer.Rows);
        buffer.Dispose();
    }

    private void Discard(WriteBuffer buffer)
    {
        context.Metrics.Buffered(-buffer.Rows);
        buffer.Discard();
    }
}
