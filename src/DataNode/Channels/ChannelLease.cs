using System.Collections.Concurrent;
using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.DataNode.Checkpoints;

namespace MiniMilvus.DataNode.Channels;

internal sealed record DrainRequest(Timestamp Until, TaskCompletionSource Done);

/// <summary>
/// This node's right to persist a pchannel during one term. All commits go through the lease, so none is attempted after the first Fenced
/// error (S9).
/// </summary>
internal sealed class ChannelLease(PChannel channel, Term term, ICoordinator coordinator, Retry retry) : IDisposable
{
    private const int ErrorLengthMax = 500;

    private readonly CancellationTokenSource _lost = new();
    private readonly ConcurrentDictionary<CollectionId, bool> _writtenCollections = new();

    private long _checkpoints;

    public PChannel Channel { get; } = channel;
    public Term Term { get; } = term;
    /// <summary>Stands for the shard in commits that concern the whole pchannel.</summary>
    public VChannel WholeLog => VChannel.Of(Channel, default, 0);

    /// <summary>Cancelled when this node is fenced or releases the channel.</summary>
    public CancellationToken Lost => _lost.Token;

    public bool IsLost => _lost.IsCancellationRequested;

    /// <summary>The collections that this node has written files for. Used by garbage collection.</summary>
    public IEnumerable<CollectionId> WrittenCollections => _writtenCollections.Keys;

    /// <summary>The tick of the latest delete that the channel's worker has read, by shard.</summary>
    public ConcurrentDictionary<VChannel, Timestamp> LastDeletes { get; } = new();

    /// <summary>The collections in which a failed job may have left files. Garbage collection takes them from here.</summary>
    public ConcurrentDictionary<CollectionId, bool> Abandoned { get; } = new();

    /// <summary>Wakes the channel's worker.</summary>
    public AsyncSignal Wake { get; } = new();

    public DrainRequest? Drain { get; private set; }

    /// <summary>Waits until the worker has consumed the log up to the tick, and has committed all due files and checkpoints.</summary>
    public async Task DrainAsync(Timestamp until, CancellationToken ct)
    {
        Drain = new DrainRequest(until, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        try
        {
            Wake.Pulse();
            await Drain.Done.Task.WaitAsync(ct);
        }
        finally
        {
            Drain = null;
        }
    }

    public bool HasWritten(CollectionId collection) => _writtenCollections.ContainsKey(collection);

    public void ForgetCollection(CollectionId collection) => _writtenCollections.TryRemove(collection, out _);

    /// <summary>Commits, retrying while the coordinator is unavailable. Throws Fenced if the term is stale.</summary>
    public async ValueTask CommitAsync(SegmentCommit commit, CancellationToken ct)
    {
        if (commit.Term != Term || commit.Channel.PChannel != Channel)
        {
            throw MiniMilvusException.Internal(
                $"expected a commit for {Channel} in term {Term}, found {commit.Channel} in term {commit.Term}");
        }

        if (commit is not (ConfirmTerm or ReportJob or ReportErasure or AdvanceLogCheckpoint))
        {
            // The commit's files already exist, so garbage collection must check this collection even if the commit fails.
            _writtenCollections.TryAdd(commit.Channel.Collection, true);
        }

        await RunUnderLeaseAsync(commit.GetType().Name, async token =>
        {
            await coordinator.CommitAsync(commit, token);
            return true;
        }, ct);
    }

    /// <summary>
    /// Commits the checkpoint of the log. From then on, the coordinator ignores the earlier ones that are still in transit.
    /// </summary>
    public ValueTask AdvanceAsync(
        ResumePoint log, ImmutableArray<AdvanceCheckpoint> held, ImmutableArray<VChannel> released, CancellationToken ct) =>
        CommitAsync(new AdvanceLogCheckpoint(WholeLog, Term, ++_checkpoints, log.Position, log.Tick, held, released), ct);

    /// <summary>Keeps a commit of an earlier worker in this term from changing the checkpoints that the next one starts from.</summary>
    public ValueTask FenceCheckpointsAsync(CancellationToken ct) => _checkpoints == 0 ? default : AdvanceAsync(default, [], [], ct);

    /// <summary>Records in the shard's checkpoint that a kind of job has begun or ceased to fail.</summary>
    public async ValueTask<bool> ReportAsync(ChannelCheckpoint? known, string job, string? error, CancellationToken ct) =>
        known is null || (known.FailureOf(job) is null) == (error is null)
        || await ReportAsync(new ReportJob(known.Channel, Term, job, error?[..Math.Min(error.Length, ErrorLengthMax)]), ct);

    /// <summary>Returns false if the coordinator rejects the report.</summary>
    public async ValueTask<bool> ReportAsync(SegmentCommit report, CancellationToken ct)
    {
        try
        {
            await CommitAsync(report, ct);
            return true;
        }
        catch (MiniMilvusException e) when (e.Kind != ErrorKind.Fenced)
        {
            return false;
        }
    }

    public ValueTask<long> AllocateIdAsync(CancellationToken ct) =>
        RunUnderLeaseAsync("id allocation", token => coordinator.AllocateIdsAsync(1, token), ct);

    /// <summary>Gets the current time from the timestamp oracle. The age of stored data is never measured with the local clock.</summary>
    public ValueTask<Timestamp> NowAsync(CancellationToken ct) =>
        RunUnderLeaseAsync("timestamp allocation", async token => (await coordinator.AllocateTimestampsAsync(1, token)).First, ct);

    public void MarkLost() => _lost.Cancel();

    public void Dispose() => _lost.Dispose();

    private async ValueTask<T> RunUnderLeaseAsync<T>(string description, Func<CancellationToken, ValueTask<T>> step, CancellationToken ct)
    {
        try
        {
            return await retry.RunAsync(description, token => _lost.IsCancellationRequested
                ? throw MiniMilvusException.Fenced($"{Channel}: term {Term} was released")
                : step(token), ct);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Fenced)
        {
            MarkLost();
            throw;
        }
    }
}
