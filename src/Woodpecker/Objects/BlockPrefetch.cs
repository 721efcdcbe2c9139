using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;

namespace MiniMilvus.Woodpecker.Objects;

// Blocks 0 to 6 exist, the reader asks for block 2, and the window is 4:
//
//   block  state
//   1      returned before
//   2      was prefetched: returned now
//   3      requested: known to exist
//   4      requested: known to exist, because block 4 was a probe that was found
//   5      not requested: nobody knows whether it exists
//   6      requested as the probe. If it is found, block 5 exists too, and the next probe goes further
//
// The normal course:
//   1. ReadAsync(n) looks at the answers that have come: a block that was found proves that all before it exist.
//   2. It requests the blocks behind n that are known to exist, as far as the window and the memory budget allow,
//      and one probe further ahead.
//   3. It returns block n: from the prefetch, or by a request of its own.
//   4. A reader that had to wait for the store gets a larger window. A miss makes it small again.
//
// What always holds:
//   - Blocks are returned in order.
//   - "Absent" is only said after a request that was sent when the reader asked. A prefetch that missed is read again (W10).
//   - Near the end of the log few requests are for nothing, and at its end none is.
//   - Prefetched bytes come from the budget of all readers (Q8). A block that the reader asks for does not.

/// <summary>The requests of one reader of numbered objects, sent ahead of it.</summary>
internal sealed class BlockPrefetch : IAsyncDisposable
{
    /// <summary>One more request beyond what is known to exist, for so many units that were found in a row.</summary>
    private const int HitsPerGuess = 16;
    private readonly IPrefetchSource _source;
    private readonly Reservation _memory;
    private readonly int _windowMax;
    private readonly SortedDictionary<long, Request> _requests = [];
    private readonly CancellationTokenSource _stop = new();
    private long _knownToExist;
    private long _expectedUnits;
    private int _window;
    private int _probeDistance;
    private int _hitsInARow;
    private long _firstMiss = long.MaxValue;

    /// <param name="source">What is read.</param>
    /// <param name="budget">Shared by all readers. None waits for it, so a full quota slows readers but cannot stop them.</param>
    /// <param name="windowMax">Gets on their way, or delivered ahead, at once.</param>
    /// <param name="window">How many at first: more where it is known that much is there.</param>
    /// <param name="units">How many units there are at least.</param>
    public BlockPrefetch(IPrefetchSource source, MemoryQuota budget, int windowMax, int window, long units)
    {
        (_source, _memory, _windowMax, _knownToExist) = (source, budget.Charge(), windowMax, units);
        _window = Math.Min(window, windowMax);
        _probeDistance = _window > 1 ? _window : 0;
    }

    /// <summary>
    /// How many units there are by what the caller knows of other things: they are requested like those that are known to exist, until one
    /// is missing.
    /// </summary>
    public void Expect(long units) => _expectedUnits = units;

    /// <summary>
    /// The unit, which is the one after the last that was found, or that one again; null when it is absent now. Errors: those of the
    /// source.
    /// </summary>
    public async ValueTask<ReadOnlyMemory<byte>?> ReadAsync(long unit, CancellationToken ct)
    {
        ProcessAnswers(unit);
        if (unit >= _firstMiss)
        {
            // perhaps the end: what follows is found out anew
            (_firstMiss, _expectedUnits, _probeDistance, _hitsInARow) = (long.MaxValue, 0, 0, 0);
        }

        var isAhead = _requests.TryGetValue(unit, out var request);
        var waits = !isAhead || !request!.Answer.IsCompleted;
        var demanded = isAhead ? null : _source.GetAsync(unit, ct).AsTask();
        PrefetchFrom(unit + 1);
        ReadOnlyMemory<byte>? found;
        if (demanded is null)
        {
            await Task.WhenAny(request!.Answer).WaitAsync(ct);
            Remove(unit, request);
            found = (await request.Answer).Bytes ?? await _source.GetAsync(unit, ct);
        }
        else
        {
            found = await demanded;
        }

        if (found is null)
        {
            (_hitsInARow, _window, _probeDistance) = (0, Math.Min(1, _windowMax), 0);
            RemoveAnswered();
            return null;
        }

        _knownToExist = Math.Max(_knownToExist, unit + 1);
        _hitsInARow++;
        if (waits && _hitsInARow > 1)
        {
            _window = Math.Min(_windowMax, Math.Max(1, _window * 2));
        }

        return found;
    }

    /// <summary>Takes back the requests that are on their way, and returns when they have ended.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_stop.IsCancellationRequested)
        {
            return;
        }

        _stop.Cancel();
        foreach (var request in _requests.Values)
        {
            await Task.WhenAny(request.Answer);
            _ = request.Answer.Exception; // nobody wanted what it read
        }

        RemoveAnswered();
        _memory.Dispose();
        _stop.Dispose();
    }

    /// <summary>
    /// Looks at what has been answered: what was found proves what lies before it, and reserves no more than its size; a miss brings the
    /// probes nearer.
    /// </summary>
    private void ProcessAnswers(long unit)
    {
        foreach (var (number, request) in _requests.Where(a => a.Value.Answer.IsCompleted && !a.Value.IsProcessed).ToList())
        {
            request.IsProcessed = true;
            if (request.Answer.IsCompletedSuccessfully && request.Answer.Result is { Exists: true } found)
            {
                if (number >= _knownToExist)
                {
                    (_knownToExist, _probeDistance) = (number + 1, Math.Max(1, _probeDistance * 2));
                }

                ResizeReservation(request, Math.Min(request.ReservedBytes, found.Bytes?.Length ?? 0));
                continue;
            }

            if (number >= _knownToExist)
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
        var known = Math.Max(_knownToExist, Math.Min(_expectedUnits, _firstMiss));
        var until = from + _window;
        for (var n = from; n < Math.Min(known, until); n++)
        {
            if (!_requests.ContainsKey(n) && !TryPrefetch(n))
            {
                return;
            }
        }

        var guesses = _requests.Keys.Count(n => n >= _knownToExist);
        until = Math.Min(until, _firstMiss); // what was not there is looked for when its turn has come
        _probeDistance = Math.Min(_probeDistance == 0 && _hitsInARow > 1 ? 1 : _probeDistance, _window);
        if (guesses == 0 && _probeDistance > 0 && Math.Max(_knownToExist, Math.Min(from + _probeDistance, until) - 1) is var probe
            && probe < until && TryPrefetch(probe))
        {
            guesses++;
        }

        for (var n = Math.Max(_knownToExist, from); guesses > 0 && n < until && guesses < 1 + (_hitsInARow / HitsPerGuess); n++)
        {
            if (!_requests.ContainsKey(n) && TryPrefetch(n))
            {
                guesses++;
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
            return default; // asked for again when its turn comes, and then as often as it takes
        }
    }

    private void RemoveAnswered()
    {
        foreach (var (number, request) in _requests.Where(a => a.Value.Answer.IsCompleted).ToList())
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

    private sealed class Request(Task<PrefetchResult> answer)
    {
        public Task<PrefetchResult> Answer { get; } = answer;

        /// <summary>Its part of the reader's reservation.</summary>
        public int ReservedBytes { get; set; }

        public bool IsProcessed { get; set; }
    }
}
