using System.Collections.Concurrent;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Woodpecker.LogStore;

namespace MiniMilvus.Woodpecker.Quorum;

/// <summary>
/// Requests a rollover to a new segment when one of the current segment's stores is down, draining or excluded by the writer, provided that
/// enough live stores exist for a full replica set. An idle segment has no writes that could reveal a failure, so this class also polls the
/// store list at a long interval. All logs of the process share that cached list.
/// </summary>
internal sealed class RolloverWatch : IAsyncDisposable
{
    private const int PollIntervalFactorMax = 16;
    private const int PollsBeforeBackoff = 60;
    private readonly TaskCompletionSource _rolloverRequested = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _anyExcluded = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ConcurrentDictionary<string, byte> _excludedStores = new(StringComparer.Ordinal);
    private readonly ReplicaSet _set;
    private readonly ReplicaId _id;
    private readonly StoreHealth _health;
    private readonly WoodpeckerOptions _options;
    private readonly TimeProvider _time;
    private readonly BackgroundTask _polling;

    public RolloverWatch(ReplicaSet set, ReplicaId id, StoreHealth health, WoodpeckerOptions options, TimeProvider time)
    {
        (_set, _id, _health, _options, _time) = (set, id, health, options, time);
        _polling = new BackgroundTask(PollAsync);
    }

    /// <summary>Completes when the segment should roll over.</summary>
    public Task RolloverRequested => _rolloverRequested.Task;

    public void Start() => _polling.Start();

    /// <summary>Records that a store was excluded from the segment.</summary>
    public void MarkExcluded(string store)
    {
        _excludedStores.TryAdd(store, 0);
        _anyExcluded.TrySetResult();
    }

    public ValueTask DisposeAsync() => _polling.DisposeAsync();

    private async Task PollAsync(CancellationToken ct)
    {
        var intervalMax = _options.StoreLookInterval * PollIntervalFactorMax;
        while (!_anyExcluded.Task.IsCompleted)
        {
            await _anyExcluded.Task.WaitAsync(intervalMax, _time, ct).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (ct.IsCancellationRequested || (!_anyExcluded.Task.IsCompleted && await TryRequestRolloverAsync(intervalMax, ct)))
            {
                return;
            }
        }

        // Poll frequently at first, so that a restarted store is back in use before a rolling restart stops the next one. Then back off,
        // because the store may stay down for days.
        var backoff = new Backoff(_time, _options.StoreLookInterval, intervalMax);
        for (var (pause, polls) = (TimeSpan.Zero, 1); !ct.IsCancellationRequested && !await TryRequestRolloverAsync(pause, ct); polls++)
        {
            if (polls <= PollsBeforeBackoff)
            {
                backoff.Reset();
            }

            pause = backoff.Next;
            await backoff.WaitAsync(ct).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <param name="ageMax">The maximum age of the cached store list: the time since the last check.</param>
    private async ValueTask<bool> TryRequestRolloverAsync(TimeSpan ageMax, CancellationToken ct)
    {
        try
        {
            // List the stores again after probing them: a store that failed its probe now counts as down, even if it has a session.
            if (!ShouldRoll(await _health.ListAsync(ageMax, ct)) || !await CanFinishSegmentAsync(ct)
                || !ShouldRoll(await _health.ListAsync(ct)))
            {
                return false;
            }
        }
        catch (MiniMilvusException)
        {
            return false; // The metadata is unavailable, so keep the current segment.
        }
        catch (OperationCanceledException) when (ct.IsCancellationRequested)
        {
            return false;
        }

        _rolloverRequested.SetResult();
        return true;
    }

    private bool ShouldRoll(IReadOnlyList<StoreCandidate> stores) =>
        (!_excludedStores.IsEmpty || _set.Stores.Any(id => !stores.Any(s => s.Id == id && s.IsUp)))
        && StoreSelection.HasEnoughLiveStores(_set.Size, stores, _options.Zones);

    /// <summary>
    /// Whether enough non-excluded stores respond to form an ack quorum for the segment's footer. Without that quorum, a rollover would
    /// make the writer fail, which would also stop searches on an otherwise idle log.
    /// </summary>
    private async ValueTask<bool> CanFinishSegmentAsync(CancellationToken ct)
    {
        var responded = await Task.WhenAll(_set.Stores.Select(store => ProbeAsync(store, ct)));
        return _set.Stores.Where((store, i) => responded[i] && !_excludedStores.ContainsKey(store)).Count() >= _set.Size.Acks;
    }

    private async Task<bool> ProbeAsync(string store, CancellationToken ct)
    {
        if (_health.IsSuspected(store))
        {
            return false;
        }

        try
        {
            await _health.CallOnceAsync(store, bytes: 0, (s, token) => s.ReadAsync(_id, 0, 0, token), ct);
            return true;
        }
        catch (MiniMilvusException)
        {
            return false;
        }
    }
}
