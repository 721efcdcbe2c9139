using System.Collections.Concurrent;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.DataNode.Checkpoints;
using MiniMilvus.DataNode.Flush;

namespace MiniMilvus.DataNode.Channels;

internal abstract record JobOutcome
{
    private JobOutcome()
    {
    }

    public sealed record SegmentDone(Shard Shard, WriteBuffer Buffer) : JobOutcome;

    public sealed record DeletesDone(Shard Shard) : JobOutcome;

    public sealed record CheckpointDone(CheckpointBatch Batch) : JobOutcome;

    public sealed record SealRequested(Shard Shard) : JobOutcome;

    /// <param name="Buffer">Null for the shard's deletes.</param>
    public sealed record UploadFailed(Shard Shard, WriteBuffer? Buffer, string Error) : JobOutcome;

    public sealed record UploadDue(Shard Shard, WriteBuffer? Buffer) : JobOutcome;

    public sealed record Failed(Exception Error) : JobOutcome;
}

/// <summary>
/// Runs a channel's background jobs and queues their results for the channel's event loop. This class does not limit the number of jobs;
/// the event loop does.
/// </summary>
internal sealed class JobSet(AsyncSignal wake)
{
    private readonly ConcurrentQueue<JobOutcome> _outcomes = new();
    private readonly List<Task> _running = [];
    private int _pending;

    /// <summary>Whether the outcome of every job has been taken.</summary>
    public bool IsEmpty => _pending == 0;

    public void Start(Func<Task<JobOutcome>> job)
    {
        _pending++;
        if (_running.Count >= 2 * _pending)
        {
            _running.RemoveAll(t => t.IsCompleted);
        }

        _running.Add(RunAsync(job));
    }

    public bool TryTake([System.Diagnostics.CodeAnalysis.NotNullWhen(true)] out JobOutcome? outcome)
    {
        _pending -= _outcomes.TryDequeue(out outcome) ? 1 : 0;
        return outcome is not null;
    }

    /// <summary>Waits for all jobs. The caller must cancel them first.</summary>
    public Task WhenAllCompletedAsync() => Task.WhenAll(_running);

    private async Task RunAsync(Func<Task<JobOutcome>> job)
    {
        JobOutcome outcome;
        try
        {
            outcome = await job();
        }
        catch (Exception e)
        {
            outcome = new JobOutcome.Failed(e); // The loop rethrows it, so the channel fails fast.
        }

        _outcomes.Enqueue(outcome);
        wake.Pulse();
    }
}
