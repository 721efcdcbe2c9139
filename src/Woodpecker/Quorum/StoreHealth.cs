using MiniMilvus.Core.Errors;
using MiniMilvus.Woodpecker.LogStore;

namespace MiniMilvus.Woodpecker.Quorum;

/// <summary>
/// Calls log stores with timeouts, and acts as a local failure detector. A store that fails to respond is suspected: it counts as down for
/// a while, even if its session in the metadata is still alive.
/// </summary>
internal sealed class StoreHealth(ILogStores stores, WoodpeckerOptions options, TimeProvider time)
{
    /// <summary>How long a store stays suspected, as a multiple of the store timeout.</summary>
    private const int SuspicionFactor = 5;
    private readonly Lock _lock = new();
    private readonly Dictionary<string, long> _suspectedSince = new(StringComparer.Ordinal);
    private IReadOnlyList<LogStoreInfo>? _cachedStores;
    private long _cachedAt;

    public ValueTask<IReadOnlyList<StoreCandidate>> ListAsync(CancellationToken ct) => ListAsync(TimeSpan.Zero, ct);

    /// <summary>
    /// Lists the stores from a cache. Once it is older than <paramref name="ageMax"/>, one caller refreshes it while the others use the
    /// stale list.
    /// </summary>
    public async ValueTask<IReadOnlyList<StoreCandidate>> ListAsync(TimeSpan ageMax, CancellationToken ct)
    {
        IReadOnlyList<LogStoreInfo>? found;
        lock (_lock)
        {
            found = time.GetElapsedTime(_cachedAt) < ageMax ? _cachedStores : null;
            _cachedAt = found is null ? time.GetTimestamp() : _cachedAt;
        }

        if (found is null)
        {
            found = await stores.ListAsync(ct);
            lock (_lock)
            {
                ClearSuspicionOfRestartedStores(found);
                _cachedStores = found;
            }
        }

        return [.. found.Select(s => new StoreCandidate(s.Id, s.Zone, s.IsUp && !IsSuspected(s.Id), s.IsUp || s.LacksOnlySession))];
    }

    /// <summary>
    /// Lists the candidate stores for a new segment. A store that has just recovered may still be suspected or lack a session. If fewer
    /// than <paramref name="needed"/> stores are up, such stores are probed until enough of them respond or the probes time out.
    /// </summary>
    public async ValueTask<IReadOnlyList<StoreCandidate>> ListForNewSegmentAsync(ReplicaId segment, int needed, CancellationToken ct)
    {
        var all = (await ListAsync(ct)).ToList();
        var eligible = StoreSelection.FilterByZones(options.Zones, all);
        var missing = needed - eligible.Count(s => s.IsUp);
        var probes = eligible.Where(s => missing > 0 && s is { IsUp: false, MayBeUp: true }).Select(ProbeAsync).ToList();
        probes.ForEach(Replies.IgnoreFailure);
        while (missing > 0 && probes.Count >= missing)
        {
            var probe = await Task.WhenAny(probes);
            probes.Remove(probe);
            if (probe.IsCompletedSuccessfully)
            {
                var store = await probe;
                all[all.IndexOf(store)] = store with { IsUp = true };
                missing--;
            }
        }

        ct.ThrowIfCancellationRequested();
        return all;

        async Task<StoreCandidate> ProbeAsync(StoreCandidate store)
        {
            await CallAsync(store.Id, bytes: 0, (s, token) => s.ReadAsync(segment, 0, 0, token), ct);
            return store;
        }
    }

    public void MarkSuspected(string id)
    {
        lock (_lock)
        {
            _suspectedSince[id] = time.GetTimestamp();
        }
    }

    public void ClearSuspicion(string id)
    {
        lock (_lock)
        {
            _suspectedSince.Remove(id);
        }
    }

    public bool IsSuspected(string id)
    {
        lock (_lock)
        {
            return _suspectedSince.TryGetValue(id, out var since) && time.GetElapsedTime(since) < options.StoreTimeMax * SuspicionFactor;
        }
    }

    /// <summary>Makes a single attempt, for callers that can fall back to another store.</summary>
    /// <param name="bytes">The size of the transfer, which extends the timeout.</param>
    public async ValueTask<T> CallOnceAsync<T>(
        string id, long bytes, Func<ILogStore, CancellationToken, ValueTask<T>> call, CancellationToken ct)
    {
        using var timeoutSource = new CancellationTokenSource(TimeoutFor(bytes), time);
        using var linkedSource = CancellationTokenSource.CreateLinkedTokenSource(ct, timeoutSource.Token);
        try
        {
            return await call(stores.Connect(id), linkedSource.Token);
        }
        catch (OperationCanceledException e) when (!ct.IsCancellationRequested)
        {
            MarkSuspected(id);
            throw MiniMilvusException.Unavailable($"log store {id}: no answer within {TimeoutFor(bytes)}", e);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Unavailable)
        {
            MarkSuspected(id);
            throw;
        }
    }

    /// <summary>
    /// Retries an idempotent call until it succeeds or the store timeout expires. The timeout grows by one second per 8 MiB, and each
    /// attempt may use half of it, or the remainder if that is less.
    /// </summary>
    public async ValueTask<T> CallAsync<T>(
        string id, long bytes, Func<ILogStore, CancellationToken, ValueTask<T>> call, CancellationToken ct)
    {
        var store = stores.Connect(id);
        var startedAt = time.GetTimestamp();
        var timeout = TimeoutFor(bytes);
        var remaining = timeout;
        while (true)
        {
            using var timeoutSource = new CancellationTokenSource(remaining < timeout / 2 ? remaining : timeout / 2, time);
            using var linkedSource = ct.CanBeCanceled ? CancellationTokenSource.CreateLinkedTokenSource(ct, timeoutSource.Token) : null;
            Exception failure;
            try
            {
                var answer = await call(store, linkedSource?.Token ?? timeoutSource.Token);
                ClearSuspicion(id);
                return answer;
            }
            catch (OperationCanceledException e) when (!ct.IsCancellationRequested)
            {
                failure = e;
            }
            catch (MiniMilvusException e)
                when (e is { Kind: ErrorKind.Unavailable or ErrorKind.OutcomeUnknown, Reason: not ErrorReason.DiskFull })
            {
                failure = e;
            }

            remaining = timeout - time.GetElapsedTime(startedAt) - options.StoreRetryDelay;
            if (remaining <= TimeSpan.Zero)
            {
                MarkSuspected(id);
                throw MiniMilvusException.Unavailable($"log store {id}: no answer within {timeout}: {failure.Message}", failure);
            }

            await Task.Delay(options.StoreRetryDelay, time, ct);
        }
    }

    /// <summary>A store with a new session has restarted or reconnected, so its earlier failures no longer count against it.</summary>
    private void ClearSuspicionOfRestartedStores(IReadOnlyList<LogStoreInfo> current)
    {
        foreach (var store in current)
        {
            if (_cachedStores?.Any(before => before.Id == store.Id && before.Session < store.Session) == true)
            {
                _suspectedSince.Remove(store.Id);
            }
        }
    }

    private TimeSpan TimeoutFor(long bytes) => options.StoreTimeMax + TimeSpan.FromSeconds(bytes / (8.0 * 1024 * 1024));
}
