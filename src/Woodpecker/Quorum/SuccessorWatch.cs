using System.Collections.Concurrent;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Woodpecker.LogStore;

namespace MiniMilvus.Woodpecker.Quorum;

/// <summary>
/// Requests a rollover when one of the segment's stores is excluded, down or draining and a full set of live stores is available. An idle
/// segment sees no failed writes, so it also polls, infrequently, a store list shared by all logs of the process.
/// </summary>
internal sealed class SuccessorWatch : IAsyncDisposable
{
    private const int PollIntervalFactorMax = 16;
    private const int FrequentPolls = 60;
    private readonly TaskCompletionSource _wanted = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _hasLost = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ConcurrentDictionary<string, byte> _lost = new(StringComparer.Ordinal);
    private readonly ReplicaSet _set;
    private readonly ReplicaId _id;
    private readonly StoreHealth _health;
    private readonly WoodpeckerOptions _options;
    private readonly TimeProvider _time;
    private readonly BackgroundTask _polling;

    public SuccessorWatch(ReplicaSet set, ReplicaId id, StoreHealth health, WoodpeckerOptions options, TimeProvider time)
    {
        (_set, _id, _health, _options, _time) = (set, id, health, options, time);
        _polling = new BackgroundTask(PollAsync);
    }

    /// <summary>Completes when the segment should roll over.</summary>
    public Task Wanted => _wanted.Task;

    public void Start() => _polling.Start();

    /// <summary>Records that a store was excluded from the segment.</summary>
    public void SetLost(string store)
    {
        _lost.TryAdd(store, 0);
        _hasLost.TrySetResult();
    }

    public ValueTask DisposeAsync() => _polling.DisposeAsync();

    private async Task PollAsync(CancellationToken ct)
    {
        var longest = _options.StoreLookInterval * PollIntervalFactorMax;
        while (!_hasLost.Task.IsCompleted)
        {
            await _hasLost.Task.WaitAsync(longest, _time, ct).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (ct.IsCancellationRequested || (!_hasLost.Task.IsCompleted && await TryAsync(longest, ct)))
            {
                return;
            }
        }

        // A restarted store must be back in use before a rolling restart stops the next one. But a store may also be gone for days.
        var backoff = new Backoff(_time, _options.StoreLookInterval, longest);
        for (var (pause, polls) = (TimeSpan.Zero, 1); !ct.IsCancellationRequested && !await TryAsync(pause, ct); polls++)
        {
            if (polls <= FrequentPolls)
            {
                backoff.Reset();
            }

            pause = backoff.Next;
            await backoff.WaitAsync(ct).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <param name="ageMax">The maximum age of the cached store list: the time since the last check.</param>
    private async ValueTask<bool> TryAsync(TimeSpan ageMax, CancellationToken ct)
    {
        try
        {
            // List the stores again at the end: one that just failed the probe now counts as down, even with a session.
            if (!ShouldRoll(await _health.ListAsync(ageMax, ct)) || !await CanEndAsync(ct) || !ShouldRoll(await _health.ListAsync(ct)))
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

        _wanted.SetResult();
        return true;
    }

    private bool ShouldRoll(IReadOnlyList<StoreCandidate> stores) =>
        (!_lost.IsEmpty || _set.Stores.Any(id => !stores.Any(s => s.Id == id && s.IsUp)))
        && StoreSelection.HasWholeSet(_set.Size, stores, _options.Zones);

    /// <summary>
    /// Whether an ack quorum of complete replicas responds. Otherwise the rollover would fail the writer, and an idle log without a writer
    /// can no longer serve searches.
    /// </summary>
    private async ValueTask<bool> CanEndAsync(CancellationToken ct)
    {
        var answers = await Task.WhenAll(_set.Stores.Select(store => ProbeAsync(store, ct)));
        return _set.Stores.Where((store, i) => answers[i] && !_lost.ContainsKey(store)).Count() >= _set.Size.Acks;
    }

    private async Task<bool> ProbeAsync(string store, CancellationToken ct)
    {
        if (_health.IsSilent(store))
        {
            return false;
        }

        try
        {
            await _health.TryAsync(store, 0, (s, token) => s.ReadAsync(_id, 0, 0, token), ct);
            return true;
        }
        catch (MiniMilvusException)
        {
            return false;
        }
    }
}
