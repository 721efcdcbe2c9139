using MiniMilvus.Core.Errors;
using MiniMilvus.Woodpecker.LogStore;

namespace MiniMilvus.Woodpecker.Quorum;

/// <summary>A local failure detector: a store that fails to respond counts as down for a while, even if it has a session.</summary>
internal sealed class StoreHealth(ILogStores stores, WoodpeckerOptions options, TimeProvider time)
{
    private const int SuspicionFactor = 5;
    private readonly Lock _lock = new();
    private readonly Dictionary<string, long> _silentSince = new(StringComparer.Ordinal);
    private IReadOnlyList<LogStoreInfo>? _listed;
    private long _listedAt;

    public ILogStore Connect(string id) => stores.Connect(id);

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
            found = time.GetElapsedTime(_listedAt) < ageMax ? _listed : null;
            _listedAt = found is null ? time.GetTimestamp() : _listedAt;
        }

        if (found is null)
        {
            found = await stores.ListAsync(ct);
            lock (_lock)
            {
                ForgetRestarted(found);
                _listed = found;
            }
        }

        return [.. found.Select(s => new StoreCandidate(s.Id, s.Zone, s.IsUp && !IsSilent(s.Id), s.IsUp || s.LacksOnlySession))];
    }

    /// <summary>
    /// Lists the stores for a new segment. Sessions and suspicions lag behind a store's return, so if too few stores are up, the others are
    /// called until enough of them answer or their time is up.
    /// </summary>
    public async ValueTask<IReadOnlyList<StoreCandidate>> ListForAsync(ReplicaId segment, int needed, CancellationToken ct)
    {
        var all = (await ListAsync(ct)).ToList();
        var eligible = StoreSelection.In(options.Zones, all);
        var missing = needed - eligible.Count(s => s.IsUp);
        var probes = eligible.Where(s => missing > 0 && s is { IsUp: false, MayBeUp: true }).Select(ProbeAsync).ToList();
        probes.ForEach(Replies.Forget);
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
            await CallAsync(store.Id, 0, (s, token) => s.ReadAsync(segment, 0, 0, token), ct);
            return store;
        }
    }

    public void SetSilent(string id)
    {
        lock (_lock)
        {
            _silentSince[id] = time.GetTimestamp();
        }
    }

    public void SetHeard(string id)
    {
        lock (_lock)
        {
            _silentSince.Remove(id);
        }
    }

    public bool IsSilent(string id)
    {
        lock (_lock)
        {
            return _silentSince.TryGetValue(id, out var since) && time.GetElapsedTime(since) < options.StoreTimeMax * SuspicionFactor;
        }
    }

    /// <summary>Makes a single attempt, for callers that can fall back to another store.</summary>
    public async ValueTask<T> TryAsync<T>(
        string id, long bytes, Func<ILogStore, CancellationToken, ValueTask<T>> call, CancellationToken ct)
    {
        using var limit = new CancellationTokenSource(TimeMax(bytes), time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, limit.Token);
        try
        {
            return await call(stores.Connect(id), either.Token);
        }
        catch (OperationCanceledException e) when (!ct.IsCancellationRequested)
        {
            SetSilent(id);
            throw MiniMilvusException.Unavailable($"log store {id}: no answer within {TimeMax(bytes)}", e);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Unavailable)
        {
            SetSilent(id);
            throw;
        }
    }

    /// <summary>
    /// Retries an idempotent call until it succeeds or the store timeout expires. The timeout grows by one second per 8 MiB, and each
    /// attempt may use half of it.
    /// </summary>
    public async ValueTask<T> CallAsync<T>(
        string id, long bytes, Func<ILogStore, CancellationToken, ValueTask<T>> call, CancellationToken ct)
    {
        var store = stores.Connect(id);
        var began = time.GetTimestamp();
        var timeMax = TimeMax(bytes);
        while (true)
        {
            using var limit = new CancellationTokenSource(timeMax / 2, time);
            using var either = ct.CanBeCanceled ? CancellationTokenSource.CreateLinkedTokenSource(ct, limit.Token) : null;
            Exception failure;
            try
            {
                var answer = await call(store, either?.Token ?? limit.Token);
                SetHeard(id);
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

            if (time.GetElapsedTime(began) + options.StoreRetryDelay >= timeMax)
            {
                SetSilent(id);
                throw MiniMilvusException.Unavailable($"log store {id}: no answer within {timeMax}: {failure.Message}", failure);
            }

            await Task.Delay(options.StoreRetryDelay, time, ct);
        }
    }

    /// <summary>A store with a new session has restarted or reconnected, so its earlier silence says nothing about it.</summary>
    private void ForgetRestarted(IReadOnlyList<LogStoreInfo> current)
    {
        foreach (var store in current)
        {
            if (_listed?.Any(before => before.Id == store.Id && before.Session < store.Session) == true)
            {
                _silentSince.Remove(store.Id);
            }
        }
    }

    private TimeSpan TimeMax(long bytes) => options.StoreTimeMax + TimeSpan.FromSeconds(bytes / (8.0 * 1024 * 1024));
}
