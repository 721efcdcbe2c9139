using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.DataNode.Checkpoints;
using MiniMilvus.DataNode.Flush;

namespace MiniMilvus.DataNode.Channels;

/// <summary>
/// Starts a shard's background jobs and applies their results. Segment and delete files are committed before the checkpoint that covers
/// them (S3). Only the channel's event loop calls this class, and the jobs do not modify shard state.
/// </summary>
internal sealed class ShardScheduler(
    NodeContext context, ChannelLease lease, ShardSet shards, JobSet jobs, Checkpointer checkpointer, CancellationToken ct)
{
    // The requests of the last SealRequestInterval. A Shard cannot keep them, because it is forgotten as soon as it is clean.
    private readonly Dictionary<VChannel, long> _sealRequestedAt = [];
    private readonly Queue<(VChannel Channel, long At)> _sealRequests = new();

    /// <summary>The number of running jobs that will free buffer memory when they finish.</summary>
    public int UploadsInFlight { get; private set; }

    /// <summary>Starts writing a delete file if one is due, and asks for a checkpoint if a client waits for it.</summary>
    public void StartDueWork(Shard shard, ResumePoint consumed, long now)
    {
        var deletes = shard.Deletes;
        lease.LastDeletes[shard.Channel] = shard.LastDeleteAt;
        if (deletes.Count > 0
            && (context.Time.GetElapsedTime(deletes.OldestAt, now) >= context.Options.DeleteAgeMax || HasManyDeletes(shard)
                || context.Memory.Pressure >= 1))
        {
            shard.DeletesDue = true;
        }

        StartDeleteFlush(shard);
        var catalog = context.Catalog.Current;
        if (shard.IsDropped || catalog.FindCollection(shard.Collection) is null)
        {
            RemoveIfClean(shard);
        }
        else if (shard.CompletesManualFlush(shard.Candidate(consumed))
            || (!shard.IsHeld && shard.Committed.Position == LogPosition.Beginning && catalog.CheckpointOf(shard.Channel) is null))
        {
            checkpointer.IsAwaited = shard.HasProgress = true; // Without any checkpoint, a reader would replay the entire log.
        }
    }

    /// <param name="buffer">Null for the shard's batch of deletes.</param>
    public void StartFlush(Shard shard, WriteBuffer? buffer)
    {
        var deletes = shard.Deletes.InFlight;
        UploadsInFlight++;
        jobs.Start(async () =>
        {
            try
            {
                if (buffer is not null)
                {
                    await context.Flusher.FlushAsync(lease, shard.Channel, buffer, ct);
                    return new JobOutcome.SegmentDone(shard, buffer);
                }

                await (shard.IsDropped || deletes is null
                    ? Task.CompletedTask
                    : context.DeleteFlusher.FlushAsync(lease, shard.Channel, shard.Collection, deletes, ct));
                return new JobOutcome.DeletesDone(shard);
            }
            catch (MiniMilvusException e) when (e.Kind is ErrorKind.Unavailable or ErrorKind.Invalid)
            {
                return new JobOutcome.UploadFailed(shard, buffer, e.Message);
            }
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

        shard.Deletes.TakeBatch();
        StartFlush(shard, buffer: null);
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
        if (shard.Segments.Values.Any(b => b.Partition == partition && b.IsSealed))
        {
            shard.DroppedPartitions.Add(partition);
        }

        shard.DeletesDue = true; // The erasure of the partition's keys waits for the checkpoint.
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
                done.Shard.HasProgress = true;
                // Flush the deletes too, or they would keep holding back the checkpoint.
                done.Shard.DeletesDue |= !done.Shard.IsDropped;
                StartDueWork(done.Shard, consumed, now);
                break;
            case JobOutcome.DeletesDone done:
                UploadsInFlight--;
                done.Shard.Deletes.ReleaseInFlight();
                done.Shard.HasProgress = true;
                StartDueWork(done.Shard, consumed, now);
                break;
            case JobOutcome.UploadFailed failed:
                Postpone(failed);
                break;
            case JobOutcome.UploadDue(var shard, var buffer):
                if (buffer is { IsDiscarded: false } && (shard.IsDropped || shard.DroppedPartitions.Contains(buffer.Partition)))
                {
                    Discard(buffer);
                }

                StartFlush(shard, buffer);
                break;
            case JobOutcome.CheckpointDone done:
                checkpointer.Complete(done);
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
    /// shards or by log replay would seal every new segment immediately.
    /// </summary>
    /// <param name="freesMuch">Exempts a segment that was created since the last request.</param>
    public void RequestSeal(Shard shard, WriteBuffer buffer, string reason, long now, bool freesMuch = false)
    {
        ExpireSealRequests(now);
        var isRecent = _sealRequestedAt.ContainsKey(shard.Channel);
        freesMuch |= buffer.Bytes >= context.Options.SealWorthwhileBytes;
        if (shard.SealInFlight || (isRecent && (buffer.IsSealRequested || !freesMuch)))
        {
            return;
        }

        shard.SealInFlight = true;
        _sealRequestedAt[shard.Channel] = now;
        _sealRequests.Enqueue((shard.Channel, now));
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

    private void ExpireSealRequests(long now)
    {
        while (_sealRequests.TryPeek(out var oldest) && context.Time.GetElapsedTime(oldest.At, now) >= context.Options.SealRequestInterval)
        {
            _sealRequests.Dequeue();
            if (_sealRequestedAt.GetValueOrDefault(oldest.Channel) == oldest.At)
            {
                _sealRequestedAt.Remove(oldest.Channel);
            }
        }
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

    /// <summary>A failed upload waits without its slot and, if memory is short, without its rows, which the log still has.</summary>
    private void Postpone(JobOutcome.UploadFailed failed)
    {
        var ((shard, buffer, error), pause) = (failed, context.Options.RetryDelayMax / 2);
        UploadsInFlight--;
        if (context.Budget.Used >= context.Options.SealPressureBytes / 2 || context.Memory.Pressure > 0)
        {
            buffer?.Evict();
        }

        Log.JobFailed(context.Log, shard.Channel, ReportJob.Flush, pause, error);
        lease.Abandoned[shard.Collection] = true;
        jobs.Start(async () =>
        {
            var paused = Task.Delay(pause, context.Time, ct);
            await lease.ReportAsync(context.Catalog.Current.CheckpointOf(shard.Channel), ReportJob.Flush, error, ct);
            await paused;
            return new JobOutcome.UploadDue(shard, buffer);
        });
    }

    private void RemoveIfClean(Shard shard)
    {
        if (shard.IsClean)
        {
            shards.Remove(shard);
            lease.LastDeletes.TryRemove(shard.Channel, out _);
        }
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
