using System.Runtime.CompilerServices;

namespace MiniMilvus.Core.Query;

/// <summary>
/// Measures where the time of one read goes. Its parts run concurrently, so each instant is charged to one phase only: the first
/// <see cref="ReadPhase"/> that any part is in. A phase that has not ended counts too, which explains a read that timed out.
/// <code>
/// shard A   ├─ log ─┤├──────── searching ────────┤
/// shard B   ├─ loading ───┤├ filtering ┤├ searching ┤
/// charged   ├─ loading ───┤├ filtering ┤├ searching ┤
/// </code>
/// </summary>
internal sealed class ReadProfile
{
    private static readonly AsyncLocal<ReadProfile?> s_current = new();

    private readonly Lock _gate = new();
    private readonly TimeProvider _time;
    private readonly long _began;
    private long _chargedUntil;
    private InlineArray5<int> _partsByPhase;
    private InlineArray5<long> _elapsedByPhase;
    private long _filteredRows;
    private long _searchedRows;

    /// <summary>The sum of the calls to other processes, which may have overlapped.</summary>
    private ReadTimes _calls;

    private ReadProfile(TimeProvider time)
    {
        _time = time;
        _began = time.GetTimestamp();
        _chargedUntil = _began;
    }

    /// <summary>The profile of the read on whose behalf the caller runs, if any. It does not flow into jobs of a compute pool.</summary>
    public static ReadProfile? Current => s_current.Value;

    /// <summary>The result is <see cref="Current"/> until the calling async method returns.</summary>
    public static ReadProfile Begin(TimeProvider time) => s_current.Value = new ReadProfile(time);

    /// <summary>Puts a part of the current read, if there is one, in the phase until the result is disposed.</summary>
    public static Scope Enter(ReadPhase phase) => new(Current, phase);

    public void AddFilteredRows(long rows) => Interlocked.Add(ref _filteredRows, rows);

    public void AddSearchedRows(long rows) => Interlocked.Add(ref _searchedRows, rows);

    /// <returns>The argument for <see cref="EndCall"/>.</returns>
    public long BeginCall()
    {
        lock (_gate)
        {
            Charge();
            _partsByPhase[(int)ReadPhase.Remote]++;
            return _elapsedByPhase[(int)ReadPhase.Remote];
        }
    }

    /// <param name="reported">The node's figures. Null if the call was cancelled, or the node is dead.</param>
    public void EndCall(long began, ReadTimes? reported)
    {
        lock (_gate)
        {
            Charge();
            _partsByPhase[(int)ReadPhase.Remote]--;
            var charged = _time.GetElapsedTime(began, _elapsedByPhase[(int)ReadPhase.Remote]);
            var call = reported ?? new ReadTimes { Unreported = charged };
            if (call.Total > charged)
            {
                call = call.Scaled(charged / call.Total); // The rest was charged to a phase in this process.
            }

            _calls = _calls.Plus(call with { Total = charged });
        }
    }

    /// <summary>The figures so far. Calls that overlapped share their elapsed time in proportion to their durations.</summary>
    public ReadTimes Measure()
    {
        lock (_gate)
        {
            Charge();
            var calls = _calls.Total > TimeSpan.Zero ? _calls.Scaled(Elapsed(ReadPhase.Remote) / _calls.Total) : _calls;
            var local = new ReadTimes
            {
                Log = Elapsed(ReadPhase.Log),
                Loading = Elapsed(ReadPhase.Loading),
                Filtering = Elapsed(ReadPhase.Filtering),
                Searching = Elapsed(ReadPhase.Searching),
                FilteredRows = Interlocked.Read(ref _filteredRows),
                SearchedRows = Interlocked.Read(ref _searchedRows),
            };
            return local.Plus(calls) with { Total = _time.GetElapsedTime(_began, _chargedUntil) };
        }
    }

    private TimeSpan Elapsed(ReadPhase phase) => _time.GetElapsedTime(0, _elapsedByPhase[(int)phase]);

    private void AddParts(ReadPhase phase, int parts)
    {
        lock (_gate)
        {
            Charge();
            _partsByPhase[(int)phase] += parts;
        }
    }

    private void Charge()
    {
        var now = _time.GetTimestamp();
        var phase = ((ReadOnlySpan<int>)_partsByPhase).IndexOfAnyExcept(0);
        if (phase >= 0)
        {
            _elapsedByPhase[phase] += now - _chargedUntil;
        }

        _chargedUntil = now;
    }

    /// <summary>One part's stay in a phase. Without a profile it does nothing.</summary>
    public readonly struct Scope : IDisposable
    {
        private readonly ReadProfile? _profile;
        private readonly ReadPhase _phase;

        public Scope(ReadProfile? profile, ReadPhase phase)
        {
            (_profile, _phase) = (profile, phase);
            profile?.AddParts(phase, 1);
        }

        public void Dispose() => _profile?.AddParts(_phase, -1);
    }
}
