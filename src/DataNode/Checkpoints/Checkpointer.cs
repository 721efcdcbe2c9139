using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Time;
using MiniMilvus.DataNode.Channels;

namespace MiniMilvus.DataNode.Checkpoints;

/// <summary>The checkpoints of one commit.</summary>
/// <param name="Log">How far the log has been consumed.</param>
internal sealed record CheckpointBatch(ResumePoint Log, List<(Shard Shard, ResumePoint Point)> Held, List<Shard> Released);

/// <summary>
/// Station 20: advances the checkpoint of a log, one commit at a time. The same commit holds each shard that has unflushed data at the
/// start of that data, and releases the shards that have none (S16). A released shard is forgotten until its next message.
/// </summary>
internal sealed class Checkpointer(NodeContext context, ChannelLease lease, ShardSet shards, JobSet jobs, CancellationToken ct)
{
    private ResumePoint _committed = shards.OpenedAt;
    private long? _startedAt;
    private bool _isRunning;

    /// <summary>Set when a client waits for a checkpoint, which is then not delayed.</summary>
    public bool IsAwaited { get; set; }

    /// <returns>The time until a commit is due. Null if one is running or there is nothing to commit.</returns>
    public TimeSpan? StartIfDue(ResumePoint consumed, long now)
    {
        if (_isRunning)
        {
            return null;
        }

        var (batch, isAwaited) = (Collect(consumed), IsAwaited || lease.Drain is not null);
        IsAwaited = false;
        var changed = batch.Held.Select(h => h.Shard).Concat(batch.Released).ToList();

        // The catalog view may not show the log's first checkpoint yet. If there is none, the coordinator ignores a commit without shards.
        var followersLag = consumed.Position > _committed.Position;
        if (changed.Count == 0 && !followersLag)
        {
            return null;
        }

        var idleWait = isAwaited ? TimeSpan.Zero : Remaining(context.Options.IdleCheckpointInterval);
        var activeWait = changed.Exists(s => s.HasProgress) ? Remaining(context.Options.CheckpointInterval) : idleWait;
        if (idleWait > TimeSpan.Zero && activeWait > TimeSpan.Zero)
        {
            return idleWait < activeWait ? idleWait : activeWait;
        }

        (_isRunning, _startedAt) = (true, now);
        changed.ForEach(s => s.HasProgress = false);
        jobs.Start(() => CommitAsync(batch));
        return null;

        TimeSpan Remaining(TimeSpan interval) => _startedAt is { } at ? interval - context.Time.GetElapsedTime(at, now) : default;
    }

    public void Complete(JobOutcome.CheckpointDone done)
    {
        if (done.Batch.Log.Covers(_committed.Position))
        {
            _committed = done.Batch.Log;
        }

        _isRunning = false;
        done.Batch.Held.ForEach(h => h.Shard.Advance(h.Point, isHeld: true));
        foreach (var shard in done.Batch.Released)
        {
            shard.Advance(done.Batch.Log, isHeld: false);
            if (shard.IsClean && shard.LastMessageAt < done.Batch.Log.Position && !shard.IsManualFlushPending)
            {
                shards.Remove(shard);
                lease.LastDeletes.TryRemove(shard.Channel, out _);
            }
        }
    }

    private CheckpointBatch Collect(ResumePoint consumed)
    {
        var (batch, catalog) = (new CheckpointBatch(consumed, [], []), context.Catalog.Current);
        foreach (var shard in shards.All.Where(s => !s.IsDropped))
        {
            // During a replay, the shard may have unflushed data between here and a checkpoint that is already committed.
            var point = shard.Candidate(consumed);
            if (shard.IsClean && consumed.Covers(_committed.Position) && consumed.Covers(shard.Committed.Position)
                && consumed.Tick >= shard.Committed.Tick)
            {
                batch.Released.AddRange((shard.IsHeld || shard.NeedsCheckpoint(consumed)) && Exists(shard) ? [shard] : []);
            }
            else if ((shard.IsHeld ? shard.NeedsCheckpoint(point) : !shard.IsClean) && Exists(shard))
            {
                var position = point.Covers(shard.Committed.Position) ? point.Position : shard.Committed.Position;
                batch.Held.Add((shard, new ResumePoint(position, Timestamp.Later(point.Tick, shard.Committed.Tick))));
            }
        }

        return batch;

        bool Exists(Shard shard) => catalog.FindCollection(shard.Collection) is not null;
    }

    private async Task<JobOutcome> CommitAsync(CheckpointBatch batch)
    {
        var held = batch.Held.ConvertAll(h => new AdvanceCheckpoint(h.Shard.Channel, lease.Term, h.Point.Position, h.Point.Tick));
        await lease.AdvanceAsync(batch.Log, [.. held], [.. batch.Released.Select(s => s.Channel)], ct);

        var oldest = batch.Held.Select(h => h.Point.Tick).Append(batch.Log.Tick).Min();
        context.Metrics.CheckpointLag(lease.Channel, batch.Log.Tick.UnixMilliseconds - oldest.UnixMilliseconds);
        foreach (var (shard, point) in batch.Held.Concat(batch.Released.Select(shard => (shard, batch.Log))))
        {
            Log.CheckpointAdvanced(context.Log, shard.Channel, point.Position);
            if (context.Stations.IsEnabled)
            {
                context.Stations.Emit(new StationEvent(Station.CheckpointAdvanced, shard.Channel.Name, point.Tick, point.Position, 1));
            }
        }

        return new JobOutcome.CheckpointDone(batch);
    }
}
