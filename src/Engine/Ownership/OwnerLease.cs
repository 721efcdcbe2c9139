using System.Text;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Machine;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Engine.Ownership;

/// <summary>
/// Exclusive ownership of a key in the shared metadata store, held by a lease. Acquisition fails while another owner is alive. A dead owner
/// on the same machine is replaced immediately, so a restart does not wait for its old lease to expire. An owner whose lease has expired
/// stops.
/// </summary>
internal sealed class OwnerLease : IAsyncDisposable, IOwnership
{
    private static readonly TimeSpan s_confirmTime = TimeSpan.FromSeconds(1);

    /// <summary>
    /// An owner that cannot reach the store suspends its work when its lease may have expired, but stops only after this time. etcd renews
    /// all leases when it elects a leader, so the owner usually continues after a short outage.
    /// </summary>
    private static readonly TimeSpan s_outageMax = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan s_retryPause = TimeSpan.FromMilliseconds(250);

    private readonly IMetaStore _meta;
    private readonly long _lease;
    private readonly TimeSpan _timeToLive;
    private readonly TimeProvider _time;
    private readonly CancellationTokenSource _stop = new();
    private Task _keeping = Task.CompletedTask;

    private readonly string _key;
    private readonly long _revision;
    private readonly LastRenewal _renewal;
    private readonly AsyncGate _confirming = new();

    private OwnerLease(
        IMetaStore meta, string key, long lease, long revision, TimeSpan timeToLive, TimeProvider time, LastRenewal granted) =>
        (_meta, _key, _lease, _revision, _timeToLive, _time, _renewal) = (meta, key, lease, revision, timeToLive, time, granted);

    public long Id => _lease;

    /// <summary>A transaction condition that is true only while this process is the owner.</summary>
    public MetaCompare.ModRevision Claim => new(_key, _revision);

    /// <inheritdoc/>
    public bool IsHeld => !_stop.IsCancellationRequested && _renewal.IsWithin(_timeToLive);

    /// <inheritdoc/>
    public async ValueTask<bool> ConfirmAsync(CancellationToken ct)
    {
        if (IsHeld || !_renewal.IsWithinAwake(_timeToLive))
        {
            return IsHeld;
        }

        using var limit = new CancellationTokenSource(s_confirmTime, _time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, limit.Token);
        try
        {
            using var turn = await _confirming.EnterAsync(either.Token);
            await (IsHeld ? Task.CompletedTask : RenewAsync(either.Token));
        }
        catch (Exception e) when (e is MiniMilvusException || (e is OperationCanceledException && !ct.IsCancellationRequested))
        {
            return false; // The renewal loop decides whether the lease is lost.
        }

        return IsHeld;
    }

    /// <param name="lost">Called once if the lease is lost.</param>
    /// <param name="replacesOwnMark">Whether a key with this process's mark is left over from a lease that the caller has given up.</param>
    /// <param name="watchesKey">Whether the lease also counts as lost if the key is deleted or overwritten before it expires.</param>
    /// <exception cref="MiniMilvusException">Conflict: another owner is alive.</exception>
    public static async Task<OwnerLease> AcquireAsync(
        IMetaStore meta, string key, TimeSpan timeToLive, TimeProvider time, Action<Exception> lost, CancellationToken ct,
        bool replacesOwnMark = false, bool watchesKey = false, ProcessTable? processes = null)
    {
        var (self, isAlive, _) = processes ?? ProcessTable.Real;
        while (true)
        {
            var found = await meta.GetAsync(key, ct);
            var mark = found is null ? null : Encoding.UTF8.GetString(found.Value.Span);
            if (mark is not null && isAlive(mark) && !(replacesOwnMark && mark == self))
            {
                throw new MiniMilvusException(ErrorKind.Conflict, ErrorReason.NotReady,
                    $"{(key == CatalogKeys.CoordinatorOwner ? "the metadata" : key)} belongs to "
                    + $"{mark} (machine/process/instance): expected to be its only owner; "
                    + $"stop that process, wait {timeToLive.TotalSeconds:0} s for its lease to expire, or use another root path");
            }

            // Only now, so that a standby writes nothing.
            var granted = new LastRenewal(time);
            var lease = await meta.GrantLeaseAsync(timeToLive, ct);
            var result = await meta.TransactAsync([new MetaCompare.ModRevision(key, found?.ModRevision ?? 0)],
                [new MetaOperation.Put(key, Encoding.UTF8.GetBytes(self), lease)], ct);
            if (result.Succeeded)
            {
                var owner = new OwnerLease(meta, key, lease, result.Revision, timeToLive, time, granted);
                owner._keeping = owner.KeepAsync(watchesKey, lost);
                return owner;
            }

            await meta.RevokeLeaseAsync(lease, ct);
        }
    }

    /// <summary>Returns when the key no longer has the given revision. It uses a watch, and waits out outages of the store.</summary>
    public static async Task WhenChangedAsync(IMetaStore meta, string key, long revision, TimeProvider time, CancellationToken ct)
    {
        while (true)
        {
            try
            {
                var found = await meta.RangeAsync(key, ct);
                if (!found.Entries.Any(e => e.Key == key && e.ModRevision == revision)
                    || await meta.WatchAsync(key, found.Revision + 1, ct).AnyAsync(b => b.Events.Any(e => e.Entry.Key == key), ct))
                {
                    return;
                }
            }
            catch (MiniMilvusException e) when (e.Kind is ErrorKind.Unavailable or ErrorKind.Conflict)
            {
                await Task.Delay(s_retryPause, time, ct); // Conflict: the revision was compacted.
            }
        }
    }

    /// <summary>Revokes the lease, so that the next owner does not have to wait for it to expire.</summary>
    public async ValueTask DisposeAsync()
    {
        _stop.Cancel();
        await _keeping;
        try
        {
            using var limit = new CancellationTokenSource(_timeToLive, _time);
            await _meta.RevokeLeaseAsync(_lease, limit.Token);
        }
        catch (Exception e) when (e is MiniMilvusException or OperationCanceledException)
        {
            // The store is unreachable. The lease will expire.
        }

        _stop.Dispose();
    }

    private async Task KeepAsync(bool watchesKey, Action<Exception> lost)
    {
        Task[] loops = watchesKey ? [RenewRepeatedlyAsync(_stop.Token), WatchAsync(_stop.Token)] : [RenewRepeatedlyAsync(_stop.Token)];
        var ended = await Task.WhenAny(loops);
        if (!_stop.IsCancellationRequested && ended.Exception?.InnerException is { } failure)
        {
            _stop.Cancel();
            lost(MiniMilvusException.Unavailable($"the ownership of the metadata was lost: {failure.Message}", failure));
        }

        await Task.WhenAny(Task.WhenAll(loops));
    }

    private async Task WatchAsync(CancellationToken ct)
    {
        await WhenChangedAsync(_meta, _key, _revision, _time, ct);
        throw NotOwner();
    }

    private async Task RenewRepeatedlyAsync(CancellationToken ct)
    {
        for (var pause = _timeToLive / 4; ;)
        {
            await Task.Delay(pause, _time, ct);
            try
            {
                await RenewAsync(ct);
                pause = _timeToLive / 4;
            }
            catch (MiniMilvusException e) when (e.IsRetriable && (IsHeld || _renewal.IsWithinAwake(s_outageMax)))
            {
                pause = s_retryPause;
            }
        }
    }

    private async Task RenewAsync(CancellationToken ct)
    {
        // The timeout leaves time to try another member of the store before the lease expires.
        using var limit = new CancellationTokenSource(_timeToLive / 2, _time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, limit.Token);
        var sent = _renewal.Now;
        try
        {
            await _meta.KeepAliveAsync(_lease, either.Token);
            if (!IsHeld && (await _meta.GetAsync(_key, either.Token))?.ModRevision != _revision)
            {
                throw NotOwner();
            }
        }
        catch (OperationCanceledException e) when (!ct.IsCancellationRequested)
        {
            throw MiniMilvusException.Unavailable($"lease of {_key}: not renewed within {_timeToLive.TotalSeconds / 2} s: {e.Message}", e);
        }

        _renewal.Set(sent);
    }

    private MiniMilvusException NotOwner() =>
        MiniMilvusException.Fenced($"expected this process to own {_key}, found that its lease has expired or the key has changed");
}
