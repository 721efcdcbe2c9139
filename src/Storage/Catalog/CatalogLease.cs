using MiniMilvus.Core.Errors;

namespace MiniMilvus.Storage.Catalog;

// A proxy cannot tell whether the coordinator is down, so that nothing changes, or is changing the catalog without it. The object store
// can: each lease has a marker there, which the coordinator deletes before it gives up on the proxy (decision 29).
//
//   coordinator answers            it renews the lease, and each renewal confirms a revision
//   no answer, marker exists       no change was acknowledged without this proxy, so the marker renews the lease
//   no answer, marker is deleted   the lease expires, and only then is the change acknowledged

/// <summary>A proxy's right to act on its cached catalog (Q12).</summary>
/// <param name="hasMarker">Looks for the marker of a lease, in bounded time. Null if the proxy needs no lease of its own.</param>
internal sealed class CatalogLease(CatalogView view, ICatalogLessor lessor, Func<long, Task<bool>>? hasMarker, TimeProvider time)
{
    /// <summary>Counted from the moment at which a renewal was requested. Part of the protocol: the coordinator waits this long.</summary>
    public static readonly TimeSpan Duration = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan s_renewalInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_retryPause = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan s_releaseTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_waitMax = TimeSpan.FromSeconds(15);

    private readonly Lock _lock = new();
    private Task _markerCheck = Task.CompletedTask;
    private volatile Grant? _grant;

    public ICatalogLessor Lessor => lessor;

    /// <summary>In a standalone server, its ownership of the metadata takes the place of a lease.</summary>
    public IOwnership? Ownership { get; init; }

    public RunningWrites Writes { get; } = new(view);

    /// <summary>The id of the valid lease, if any. While it stays the same, no change is acknowledged without this proxy.</summary>
    public long? Held =>
        hasMarker is null && Ownership?.IsHeld != false ? 0 : _grant is { } grant && grant.Renewal.IsWithin(Duration) ? grant.Id : null;

    /// <summary>Returns when the view shows every change that was acknowledged before the call. Otherwise throws Unavailable.</summary>
    public ValueTask RequireAsync(CancellationToken ct) => Held is null ? RecoverAsync(ct) : default;

    /// <summary>Holds one lease after another until cancelled.</summary>
    /// <param name="id">The first lease's id: random and positive.</param>
    public async Task RunAsync(long id, string process, CancellationToken ct)
    {
        try
        {
            for (; ; id++)
            {
                await TryAsync(() => lessor.AcquireAsync(id, process, ct));
                for (var isKnown = true; isKnown;)
                {
                    await RetryAsync(async () => isKnown = await RenewAsync(id, ct), ct);
                }

                var pause = _grant is null ? s_renewalInterval : TimeSpan.Zero;
                _grant = null;
                await RetryAsync(() => lessor.ReleaseAsync(id, ct), ct);
                await Task.Delay(pause, time, ct);
            }
        }
        finally
        {
            _grant = null;
            using var timeout = new CancellationTokenSource(s_releaseTimeout, time);
            await TryAsync(() => lessor.ReleaseAsync(id, timeout.Token));
        }
    }

    /// <summary>Renews once, and waits until the next renewal is due. Returns false if the lease has ended.</summary>
    private async Task<bool> RenewAsync(long id, CancellationToken ct)
    {
        var confirmed = view.Revision;
        await Writes.DrainAsync(ct);
        var grant = _grant ?? new Grant(id, new LastRenewal(time));
        var sent = grant.Renewal.Now;
        if (await lessor.RenewAsync(id, confirmed, ct) is not { } required)
        {
            return false;
        }

        await (view.Revision < required ? view.ReachAsync(required, ct) : default);
        grant.Renewal.Set(sent);
        _grant = grant;
        var changed = view.NextDefinitions;
        if (view.DefinitionsRevision <= confirmed)
        {
            await Task.WhenAny(changed, Task.Delay(s_renewalInterval, time, ct));
        }

        ct.ThrowIfCancellationRequested();
        return true;
    }

    /// <summary>Either a renewal or a linearizable read of the catalog admits the request, whichever comes first.</summary>
    private async ValueTask RecoverAsync(CancellationToken ct)
    {
        using var timeout = new CancellationTokenSource(s_waitMax, time);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct, timeout.Token);
        var refreshing = RetryAsync(async () => await view.RefreshAsync(stop.Token), stop.Token);
        try
        {
            while (Held is null)
            {
                if (await Task.WhenAny(refreshing, CheckMarkerOnceAsync()) == refreshing)
                {
                    await refreshing;
                    return;
                }
            }
        }
        catch (OperationCanceledException e) when (!ct.IsCancellationRequested)
        {
            throw MiniMilvusException.Unavailable(
                "this proxy cannot reach the metadata, and its catalog lease has expired; try again or use another proxy", e);
        }
        finally
        {
            stop.Cancel();
        }
    }

    /// <summary>Concurrent requests share one check.</summary>
    private Task CheckMarkerOnceAsync()
    {
        lock (_lock)
        {
            return _markerCheck = _markerCheck.IsCompleted ? CheckMarkerAsync() : _markerCheck;
        }
    }

    private async Task CheckMarkerAsync()
    {
        if (_grant is { Renewal.Now: var sent } grant && await hasMarker!(grant.Id))
        {
            grant.Renewal.Set(sent);
            return;
        }

        await Task.Delay(s_retryPause, time);
    }

    private async Task RetryAsync(Func<ValueTask> call, CancellationToken ct)
    {
        while (!await TryAsync(call))
        {
            await Task.Delay(s_retryPause, time, ct);
        }
    }

    private static async Task<bool> TryAsync(Func<ValueTask> call)
    {
        try
        {
            await call();
            return true;
        }
        catch (Exception e) when (e is MiniMilvusException or OperationCanceledException)
        {
            return false;
        }
    }

    private sealed record Grant(long Id, LastRenewal Renewal);
}
