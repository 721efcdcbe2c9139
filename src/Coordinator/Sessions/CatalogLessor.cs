using System.Text;
using Microsoft.Extensions.Logging;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Coordinator.Sessions;

/// <summary>
/// Grants and revokes each proxy's <see cref="CatalogLease"/>. A lease's record in the metadata is written first and deleted last, so the
/// next coordinator knows every lease that may be valid (Q12).
/// </summary>
/// <param name="view">The view of this process. It must show the changes of earlier coordinators.</param>
/// <param name="isAlive">False for a <see cref="ProcessMark"/> whose process has certainly exited.</param>
internal sealed class CatalogLessor(
    IMetaStore meta, IObjectStore objects, CatalogView view, IOwnership ownership, Func<string, bool> isAlive, TimeSpan silenceMax,
    TimeProvider time, ILogger logger) : ICatalogLessor
{
    private const int LeasesMax = 4096;

    /// <summary>Allows for a proxy's clock that runs slower than ours.</summary>
    private static readonly TimeSpan s_expiry = CatalogLease.Duration * 1.05;

    private static readonly TimeSpan s_exitCheckInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan s_retryPause = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly Dictionary<long, Lease> _leases = [];
    private readonly AsyncSignal _confirmed = new();
    private CancellationToken _running;

    /// <summary>Inherits the recorded leases. They are not renewed, because their markers may already be deleted.</summary>
    public async Task StartAsync(CancellationToken ct)
    {
        foreach (var entry in (await meta.RangeAsync(CatalogKeys.LeasePrefix, ct)).Entries)
        {
            var id = CatalogKeys.NumberAt(entry.Key, 1);
            _leases[id] = new Lease(id, Encoding.UTF8.GetString(entry.Value.Span)) { Confirmed = 0 };
        }
    }

    /// <summary>Must be running before the first call of a proxy.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        _running = ct;
        Find(_ => true).ForEach(lease => _ = KeepAsync(lease, ct));
        await Task.WhenAny(Task.Delay(Timeout.InfiniteTimeSpan, time, ct));
        await Task.WhenAll(Find(_ => true).Select(lease => lease.Removed.Task));
    }

    public async ValueTask AcquireAsync(long id, string process, CancellationToken ct)
    {
        var (lease, key) = (new Lease(id, process), CatalogKeys.Lease(id));
        lock (_lock)
        {
            if (_leases.Count >= LeasesMax || !_leases.TryAdd(id, lease))
            {
                throw MiniMilvusException.Unavailable($"catalog lease {id}: expected an unused id and fewer than {LeasesMax} leases");
            }
        }

        try
        {
            await meta.TransactAsync([], [new MetaOperation.Put(key, Encoding.UTF8.GetBytes(process))], _running);
            await objects.PutAsync(key, new(Encoding.UTF8.GetBytes(process)), PutCondition.Always, _running);
            lease.IsRenewable = true;
        }
        finally
        {
            _ = KeepAsync(lease, _running);
        }
    }

    public async ValueTask<long?> RenewAsync(long id, long confirmed, CancellationToken ct)
    {
        await RequireOwnershipAsync(ct);
        lock (_lock)
        {
            if (_leases.GetValueOrDefault(id) is not { IsRenewable: true } lease)
            {
                return null;
            }

            if (confirmed >= lease.Required) // A proxy that calls but does not catch up counts as silent.
            {
                lease.Heard.Pulse();
            }

            (lease.Confirmed, lease.Required) = (confirmed, view.DefinitionsRevision);
            _confirmed.Pulse();
            return lease.Required;
        }
    }

    public async ValueTask ReleaseAsync(long id, CancellationToken ct)
    {
        if (Find(l => l.Id == id) is [var lease])
        {
            End(lease);
            await lease.Removed.Task.WaitAsync(ct);
        }
    }

    public async ValueTask AwaitProxiesAsync(long revision, CancellationToken ct)
    {
        if (view.Revision < revision)
        {
            await view.RefreshAsync(ct); // A proxy in this process may have no lease.
        }

        var required = view.DefinitionsRevision;
        await (view.Lease?.Writes.DrainAsync(ct) ?? Task.CompletedTask);
        var behind = Find(IsBehind);
        for (var next = _confirmed.Next; behind.Exists(IsBehind); next = _confirmed.Next)
        {
            var check = Task.Delay(s_exitCheckInterval, time, ct);
            await Task.WhenAny(next, check);
            if (check.IsCompleted)
            {
                behind.FindAll(lease => IsBehind(lease) && !isAlive(lease.Process)).ForEach(End);
            }

            ct.ThrowIfCancellationRequested();
        }

        await RequireOwnershipAsync(ct); // A successor may have granted other leases.

        bool IsBehind(Lease lease) => lease.Confirmed < required && !lease.Ended.Task.IsCompleted;
    }

    /// <summary>Waits until the lease is released or its proxy falls silent, and then removes it.</summary>
    private async Task KeepAsync(Lease lease, CancellationToken ct)
    {
        try
        {
            Task heard;
            do
            {
                heard = lease.Heard.Next;
                await Task.WhenAny(lease.Ended.Task, heard, Task.Delay(silenceMax, time, ct));
            }
            while (heard.IsCompleted);

            while (!await TryRemoveAsync(lease, ct))
            {
                await Task.Delay(s_retryPause, time, ct);
            }
        }
        catch (OperationCanceledException) when (ct.IsCancellationRequested)
        {
            // The next coordinator inherits the lease.
        }
        finally
        {
            lease.Removed.SetResult();
        }
    }

    private async Task<bool> TryRemoveAsync(Lease lease, CancellationToken ct)
    {
        ct.ThrowIfCancellationRequested();
        var key = CatalogKeys.Lease(lease.Id);
        try
        {
            // While the metadata is unreachable, nothing can change and the proxies depend on their markers.
            await meta.GetAsync(key, ct);
            await RequireOwnershipAsync(ct);
            lock (_lock)
            {
                lease.IsRenewable = false;
            }

            await objects.DeleteAsync(key, ct);
            await await Task.WhenAny(lease.Ended.Task, Task.Delay(s_expiry, time, ct));
            if (!lease.Ended.Task.IsCompleted)
            {
                Log.LeaseRevoked(logger, lease.Process);
                End(lease);
            }

            await meta.TransactAsync([], [new MetaOperation.Delete(key)], ct);
            lock (_lock)
            {
                return _leases.Remove(lease.Id);
            }
        }
        catch (MiniMilvusException e)
        {
            Log.LeaseNotRemoved(logger, lease.HasFailed ? LogLevel.Debug : LogLevel.Warning, lease.Process, e.Message);
            lease.HasFailed = true;
            return false;
        }
    }

    private void End(Lease lease)
    {
        lease.IsRenewable = false;
        lease.Ended.TrySetResult();
        _confirmed.Pulse();
    }

    private List<Lease> Find(Func<Lease, bool> matches)
    {
        lock (_lock)
        {
            return [.. _leases.Values.Where(matches)];
        }
    }

    private async ValueTask RequireOwnershipAsync(CancellationToken ct)
    {
        if (!ownership.IsHeld && !await ownership.ConfirmAsync(ct))
        {
            throw MiniMilvusException.Unavailable("metadata ownership was not renewed in time; another coordinator may have taken over");
        }
    }

    private sealed class Lease(long id, string process)
    {
        public long Id => id;

        public string Process => process;

        public bool IsRenewable { get; set; }

        public bool HasFailed { get; set; }

        /// <summary>A lease delays no change before its first renewal, because it is not valid yet.</summary>
        public long Confirmed { get; set; } = long.MaxValue;

        /// <summary>The revision in the last reply to the proxy.</summary>
        public long Required { get; set; }

        public AsyncSignal Heard { get; } = new();

        /// <summary>Completes when the proxy has certainly stopped using the lease.</summary>
        public TaskCompletionSource Ended { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Removed { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
