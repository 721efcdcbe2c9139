using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;

namespace MiniMilvus.Woodpecker.Objects;

// The reader may not know how many blocks exist. A probe is a speculative request for a block that may not exist yet; it is a hit if
// the block is found and a miss otherwise. The window is the number of blocks to read ahead.
//
// Example: blocks 0 to 6 exist, the reader asks for block 2, and the window is 4:
//
//   block  state
//   1      already returned
//   2      was prefetched: returned now
//   3      requested: known to exist
//   4      requested: known to exist, because an earlier probe found it
//   5      not requested: not known to exist
//   6      requested as the probe. If it is found, block 5 exists too, and the next probe goes further
//
// Each read:
//   1. ReadAsync(n) processes completed requests. A hit implies that all earlier blocks exist.
//   2. It requests the blocks after n that are known to exist, as far as the window and the memory budget allow,
//      and one probe further ahead.
//   3. It returns block n, fetching it on demand if it was not prefetched.
//   4. The window doubles if the reader had to wait, and resets on a miss.
//
// Invariants:
//   - Blocks are returned in order.
//   - Only an on-demand request can report a block as absent. A prefetch that missed is read again (W10).
//   - Few prefetches are wasted near the end of the log, and none at the end.
//   - Prefetched bytes count against a memory budget shared by all readers (Q8). On-demand reads do not.

/// <summary>Prefetches numbered units (blocks or byte ranges) for one sequential reader.</summary>
internal sealed class BlockPrefetch : IAsyncDisposable
{
    /// <summary>The number of consecutive hits that allows one more speculative request.</summary>
    private const int HitsPerProbe = 16;

    private const long NoMiss = long.MaxValue;
    private readonly IPrefetchSource _source;
    private readonly Reservation _memory;
    private readonly int _windowMax;
    private readonly SortedDictionary<long, Request> _requests = [];
    private readonly CancellationTokenSource _stop = new();
    private long _knownUnits;
    private long _expectedUnits;
    private int _window;
    private int _probeDistance;
    private int _hitStreak;
    private long _firstMiss = NoMiss;

    /// <param name="budget">The memory budget of all readers. When it is exhausted, readers fetch on demand instead of waiting.</param>
    /// <param name="windowMax">The maximum number of requests in flight or buffered.</param>
    /// <param name="window">The initial window.</param>
    /// <param name="units">The number of units known to exist.</param>
    public BlockPrefetch(IPrefetchSource source, MemoryQuota budget, int windowMax, int window, long units)
    {
        (_source, _memory, _windowMax, _knownUnits) = (source, budget.Charge(), windowMax, units);
        _window = Math.Min(window, windowMax);
        _probeDistance = _window > 1 ? _window : 0;
    }

    /// <summary>Sets an estimate of the unit count. These units are prefetched as if known to exist, until one is missing.</summary>
    public void Expect(long units) => _expectedUnits = units;

    /// <summary>Reads the next unit, or the last one again. Returns null if it is absent. Errors of the source propagate.</summary>
    public async ValueTask<ReadOnlyMemory<byte>?> ReadAsync(long unit, CancellationToken ct)
    {
        ProcessCompleted(unit);
        if (unit >= _firstMiss)
        {
            // This may be the end of the log, so reset the estimates.
            (_firstMiss, _expectedUnits, _probeDistance, _hitStreak) = (NoMiss, 0, 0, 0);
        }

        var isPrefetched = _requests.TryGetValue(unit, out var request);
        var mustWait = !isPrefetched || !request!.Response.IsCompleted;
        var onDemandRead = isPrefetched ? null : _source.GetAsync(unit, ct).AsTask();
        PrefetchFrom(unit + 1);
        ReadOnlyMemory<byte>? found;
        if (onDemandRead is null)
        {
            await Task.WhenAny(request!.Response).WaitAsync(ct);
            Remove(unit, request);
            found = (await request.Response).Bytes ?? await _source.GetAsync(unit, ct);
        }
        else
        {
            found = await onDemandRead;
        }

        if (found is null)
        {
            (_hitStreak, _window, _probeDistance) = (0, Math.Min(1, _windowMax), 0);
            RemoveCompleted();
            return null;
        }

        _knownUnits = Math.Max(_knownUnits, unit + 1);
        _hitStreak++;
        if (mustWait && _hitStreak > 1)
        {
            _window = Math.Min(_windowMax, Math.Max(1, _window * 2));
        }

        return found;
    }

    /// <summary>Cancels the requests in flight and waits for them.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_stop.IsCancellationRequested)
        {
            return;
        }

        _stop.Cancel();
        foreach (var request in _requests.Values)
        {
            await Task.WhenAny(request.Response);
            _ = request.Response.Exception; // Ignore errors of unused prefetches.
        }

        RemoveCompleted();
        _memory.Dispose();
        _stop.Dispose();
    }

    /// <summary>
    /// Processes completed requests. A hit implies that earlier units exist, and its reservation shrinks to its actual size. A miss halves
    /// the probe distance.
    /// </summary>
    private void ProcessCompleted(long unit)
    {
        foreach (var (number, request) in _requests.Where(a => a.Value.Response.IsCompleted && !a.Value.IsProcessed).ToList())
        {
            request.IsProcessed = true;
            if (request.Response.IsCompletedSuccessfully && request.Response.Result is { Exists: true } found)
            {
                if (number >= _knownUnits)
                {
                    (_knownUnits, _probeDistance) = (number + 1, Math.Max(1, _probeDistance * 2));
                }

                ResizeReservation(request, Math.Min(request.ReservedBytes, found.Bytes?.Length ?? 0));
                continue;
            }

            if (number >= _knownUnits)
            {
                (_probeDistance, _firstMiss) = (_probeDistance / 2, Math.Min(_firstMiss, number));
            }

            if (number != unit)
            {
                Remove(number, request);
            }
        }
    }

    private void PrefetchFrom(long from)
    {
        var known = Math.Max(_knownUnits, Math.Min(_expectedUnits, _firstMiss));
        var until = from + _window;
        for (var n = from; n < Math.Min(known, until); n++)
        {
            if (!_requests.ContainsKey(n) && !TryPrefetch(n))
            {
                return;
            }
        }

        // If no probe is outstanding, send one at the probe distance. A distance of 0 suspends probing until two consecutive hits.
        var probes = _requests.Keys.Count(n => n >= _knownUnits);
        until = Math.Min(until, _firstMiss); // A missed unit is fetched again only on demand.
        _probeDistance = Math.Min(_probeDistance == 0 && _hitStreak > 1 ? 1 : _probeDistance, _window);
        var probe = Math.Max(_knownUnits, Math.Min(from + _probeDistance, until) - 1);
        if (probes == 0 && _probeDistance > 0 && probe >= from && probe < until && TryPrefetch(probe))
        {
            probes++;
        }

        // A long run of hits suggests that the end of the log is far away, so more probes are allowed.
        for (var n = Math.Max(_knownUnits, from); probes > 0 && n < until && probes < 1 + (_hitStreak / HitsPerProbe); n++)
        {
            if (!_requests.ContainsKey(n) && TryPrefetch(n))
            {
                probes++;
            }
        }
    }

    private bool TryPrefetch(long unit)
    {
        var bytes = _source.ReserveFor(unit);
        if (!_memory.TryAddWithinShare(bytes))
        {
            return false;
        }

        _requests.Add(unit, new Request(FetchAsync(unit, bytes)) { ReservedBytes = bytes });
        return true;
    }

    private async Task<PrefetchResult> FetchAsync(long unit, int bytes)
    {
        try
        {
            return await _source.PrefetchAsync(unit, bytes, _stop.Token);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Unavailable)
        {
            return default; // The unit is fetched on demand later, with retries.
        }
    }

    private void RemoveCompleted()
    {
        foreach (var (number, request) in _requests.Where(a => a.Value.Response.IsCompleted).ToList())
        {
            Remove(number, request);
        }
    }

    private void Remove(long unit, Request request)
    {
        ResizeReservation(request, 0);
        _requests.Remove(unit);
    }

    private void ResizeReservation(Request request, int bytes)
    {
        _memory.Add(bytes - request.ReservedBytes);
        request.ReservedBytes = bytes;
    }

    private sealed class Request(Task<PrefetchResult> response)
    {
        public Task<PrefetchResult> Response { get; } = response;

        public int ReservedBytes { get; set; }

        public bool IsProcessed { get; set; }
    }
}
