using System.Collections.Concurrent;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;

namespace MiniMilvus.DataNode.Channels;

/// <summary>
/// This node's right to persist a pchannel during one term. All commits go through the lease, so none is attempted after the first Fenced
/// error (S9).
/// </summary>
internal sealed class ChannelLease(PChannel channel, Term term, ICoordinator coordinator, Retry retry) : IDisposable
{
    private readonly CancellationTokenSource _lost = new();
    private readonly ConcurrentDictionary<CollectionId, bool> _written = new();

    public PChannel Channel { get; } = channel;
    public Term Term { get; } = term;
    /// <summary>Cancelled when the channel is given up.</summary>
    public CancellationToken Lost => _lost.Token;

    public bool IsLost => _lost.IsCancellationRequested;

    /// <summary>The collections that this node has written files for. Used by garbage collection.</summary>
    public IEnumerable<CollectionId> Written => _written.Keys;

    public void Forget(CollectionId written) => _written.TryRemove(written, out _);

    /// <summary>Commits, retrying while the coordinator is unavailable. Throws Fenced if the term is stale.</summary>
    public async ValueTask CommitAsync(SegmentCommit commit, CancellationToken ct)
    {
        if (commit.Term != Term || commit.Channel.PChannel != Channel)
        {
            throw MiniMilvusException.Internal(
                $"expected a commit for {Channel} in term {Term}, found {commit.Channel} in term {commit.Term}");
        }

        if (commit is not ConfirmTerm)
        {
            _written.TryAdd(commit.Channel.Collection, true); // Registered after its files are written.
        }

        await GuardAsync(commit.GetType().Name, async token =>
        {
            await coordinator.CommitAsync(commit, token);
            return true;
        }, ct);
    }

    public ValueTask<long> AllocateIdAsync(CancellationToken ct) =>
        GuardAsync("id allocation", token => coordinator.AllocateIdsAsync(1, token), ct);

    /// <summary>The oracle's time. The age of stored data is never measured with a wall clock.</summary>
    public ValueTask<Timestamp> NowAsync(CancellationToken ct) =>
        GuardAsync("timestamp allocation", async token => (await coordinator.AllocateTimestampsAsync(1, token)).First, ct);

    public void Lose() => _lost.Cancel();

    public void Dispose() => _lost.Dispose();

    private async ValueTask<T> GuardAsync<T>(string what, Func<CancellationToken, ValueTask<T>> step, CancellationToken ct)
    {
        try
        {
            return await retry.RunAsync(what, token => _lost.IsCancellationRequested
                ? throw MiniMilvusException.Fenced($"{Channel}: term {Term} was released")
                : step(token), ct);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Fenced)
        {
            Lose();
            throw;
        }
    }
}
