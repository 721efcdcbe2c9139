using System.Collections.Immutable;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Waiting;

namespace MiniMilvus.Storage.Meta;

/// <summary>
/// Metadata in a bucket, as its owner uses it (decision 30). A write is committed by a conditional put, which fails after a takeover. A
/// read is answered from memory, so it needs a valid lease or else a request that finds no fence (D5).
/// </summary>
internal sealed class BucketMetaStore : IMetaStore, IOwnership, IAsyncDisposable
{
    private const int HistoryRevisions = 10_000;
    private static readonly TimeSpan s_answerMax = TimeSpan.FromSeconds(5);

    private readonly BucketJournal _journal;
    private readonly BucketOwner _owner;
    private readonly LastRenewal _lease;
    private readonly TimeProvider _time;
    private readonly BucketCommit _commit;
    private readonly MetaEngine _engine;
    private readonly CancellationTokenSource _stop = new();
    private Task _committing = Task.CompletedTask;
    private Task _polling = Task.CompletedTask;
    private Exception? _failure;

    private BucketMetaStore(BucketJournal journal, BucketOwner owner, LastRenewal lease, TimeProvider time)
    {
        (_journal, _owner, _lease, _time, _commit) = (journal, owner, lease, time, new BucketCommit(journal, owner, lease, time));

        // The engine's state runs ahead of the journal's. Reads use the journal's, so that they never wait for a put.
        var state = journal.Read(committed => new MetaState(committed.Sequence, committed.Revision, committed.Leases, committed.Entries));
        var history = new MetaHistory(HistoryRevisions);
        history.Begin(state.Revision);
        _engine = new MetaEngine(state, history, _commit, time);
    }

    public bool IsHeld => _owner.HasLease && _lease.IsWithin(BucketOwner.LeaseDuration) && Volatile.Read(ref _failure) is null;

    /// <summary>Waits as long as another owner renews its lease. The caller must not read the journal afterwards.</summary>
    public static async Task<BucketMetaStore> OpenAsync(BucketJournal journal, BucketOwner owner, TimeProvider time, CancellationToken ct)
    {
        var lease = new LastRenewal(time);
        var previousSnapshot = await new BucketTakeover(journal, owner, time).RunAsync(lease, ct);
        var store = new BucketMetaStore(journal, owner, lease, time);
        store._committing = store.CommitAsync(previousSnapshot);
        store._polling = owner.HasLease ? Task.CompletedTask : store.PollAsync();
        return store;
    }

    public async ValueTask<bool> ConfirmAsync(CancellationToken ct)
    {
        try
        {
            await RequireOwnedAsync(ct);
            return true;
        }
        catch (MiniMilvusException)
        {
            return false;
        }
    }

    public async ValueTask<MetaEntry?> GetAsync(string key, CancellationToken ct)
    {
        MetaLimits.CheckKey(key);
        await RequireOwnedAsync(ct);
        return _journal.Read(state => state.Find(key));
    }

    public async ValueTask<MetaRange> RangeAsync(string prefix, CancellationToken ct)
    {
        MetaLimits.CheckPrefix(prefix);
        await RequireOwnedAsync(ct);
        return _journal.Read(state => new MetaRange(state.Range(prefix), state.Revision));
    }

    public async ValueTask<MetaTransactionResult> TransactAsync(
        ImmutableArray<MetaCompare> compares, ImmutableArray<MetaOperation> operations, CancellationToken ct)
    {
        var result = await _engine.TransactAsync(compares, operations, ct);
        if (!result.Succeeded || !operations.Any(operation => operation is MetaOperation.Put))
        {
            await RequireOwnedAsync(ct); // A transaction that changes nothing is a read.
        }

        return result;
    }

    public IAsyncEnumerable<MetaWatchBatch> WatchAsync(string prefix, long fromRevision, CancellationToken ct) =>
        _engine.WatchAsync(prefix, fromRevision, ct);

    public ValueTask<long> GrantLeaseAsync(TimeSpan timeToLive, CancellationToken ct) => _engine.GrantLeaseAsync(timeToLive, ct);

    public async ValueTask KeepAliveAsync(long lease, CancellationToken ct)
    {
        await RequireOwnedAsync(ct);
        await _engine.KeepAliveAsync(lease, ct);
    }

    public ValueTask RevokeLeaseAsync(long lease, CancellationToken ct) => _engine.RevokeLeaseAsync(lease, ct);

    /// <summary>Releases the journal if the bucket answers, so that the next owner need not wait.</summary>
    public async ValueTask DisposeAsync()
    {
        if (TryStop(MiniMilvusException.Unavailable("the store is closed")))
        {
            _commit.Close();
            await _committing.WithinAsync(s_answerMax, _time, CancellationToken.None);
        }

        _stop.Cancel();
        await _committing;
        await _polling;
    }

    private async ValueTask RequireOwnedAsync(CancellationToken ct)
    {
        if (!IsHeld && Volatile.Read(ref _failure) is null)
        {
            using var deadline = new CancellationTokenSource(s_answerMax, _time);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, deadline.Token);
            try
            {
                await _commit.RequireNoFenceAsync(either.Token);
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Fenced)
            {
                Fail(e);
            }
            catch (OperationCanceledException) when (!ct.IsCancellationRequested)
            {
                throw MiniMilvusException.Unavailable("metadata: the bucket does not answer, so another process may have taken over");
            }
        }

        // A server's clients retry Unavailable with its successor. A log without a lease reports the takeover to its user.
        if (Volatile.Read(ref _failure) is { } failure)
        {
            throw failure is MiniMilvusException { Kind: ErrorKind.Fenced } && !_owner.HasLease
                ? MiniMilvusException.Fenced(failure.Message, failure)
                : MiniMilvusException.Unavailable($"metadata store has stopped: {failure.Message}", failure);
        }
    }

    private async Task CommitAsync(long previousSnapshot)
    {
        try
        {
            await _commit.RunAsync(previousSnapshot, _stop.Token);
        }
        catch (Exception e)
        {
            Fail(e);
            _commit.Abandon();
        }
    }

    /// <summary>Without heartbeats, an idle owner would not notice a takeover.</summary>
    private async Task PollAsync()
    {
        try
        {
            while (true)
            {
                await Task.Delay(_owner.PollInterval, _time, _stop.Token);
                await ConfirmAsync(_stop.Token);
            }
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            // The store has failed or is disposed.
        }
    }

    private void Fail(Exception failure)
    {
        if (TryStop(failure))
        {
            _owner.Failed?.Invoke(failure);
            _stop.Cancel();
        }
    }

    private bool TryStop(Exception reason)
    {
        var isFirst = Interlocked.CompareExchange(ref _failure, reason, null) is null;
        _engine.Fail(MiniMilvusException.Unavailable(reason.Message, reason));
        return isFirst;
    }
}
