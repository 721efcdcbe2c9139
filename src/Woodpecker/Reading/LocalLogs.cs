using System.Collections.Concurrent;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Woodpecker.Writing;

namespace MiniMilvus.Woodpecker.Reading;

/// <summary>What this process does with each log: its writer, if it has one, and its readers.</summary>
internal sealed class LocalLogs
{
    private readonly ConcurrentDictionary<string, State> _logs = new(StringComparer.Ordinal);
    private readonly AsyncSignal _opened = new();

    public ReadMetrics Reads { get; } = new();

    /// <summary>The tail of a writer that lives here; null when there is none.</summary>
    public LogTail? TailOf(string log) => _logs.TryGetValue(log, out var state) && state.Tail is { IsClosed: false } tail ? tail : null;

    public LogWriter? WriterOf(string log) => _logs.TryGetValue(log, out var state) ? state.Writer : null;

    public IEnumerable<LogWriter> Writers =>
        _logs.ToArray().OrderBy(l => l.Key, StringComparer.Ordinal).Select(l => l.Value.Writer).OfType<LogWriter>();

    /// <summary>Opening, truncating and deleting one log happen one at a time.</summary>
    public async ValueTask<AsyncGate.Turn> EnterAsync(string log, CancellationToken ct)
    {
        while (true)
        {
            var state = StateOf(log);
            var turn = await state.Gate.EnterAsync(ct);
            if (!state.IsForgotten)
            {
                return turn;
            }

            turn.Dispose(); // the log was deleted meanwhile; whatever its name stands for now has another gate
        }
    }

    /// <summary>A log was deleted; the caller has its turn. One that is still read, or whose writer has yet to stop, stays.</summary>
    public void Forget(string log)
    {
        if (_logs.TryGetValue(log, out var state) && (state.Writer is null || state.Writer.Stopped.IsCompleted))
        {
            state.IsForgotten = true;
            Interlocked.MemoryBarrier(); // who begins to read adds itself and then looks whether the log was forgotten
            if (state.Readers.IsEmpty)
            {
                _logs.TryRemove(new(log, state));
            }
            else
            {
                state.IsForgotten = false;
            }
        }
    }

    /// <param name="takenFrom">When it was taken over from another process, by the clock; null when it was not.</param>
    public void Opened(string log, LogWriter writer, LogTail tail, long? takenFrom)
    {
        var state = StateOf(log);
        (state.Writer, state.Tail, state.TakenOver) = (writer, tail, takenFrom ?? state.TakenOver);
        _opened.Pulse();
    }

    /// <summary>When the log was taken over from another process; null when it was not.</summary>
    public long? TakenOver(string log) => _logs.TryGetValue(log, out var state) ? state.TakenOver : null;

    public void AddReader(string log, LogReader reader)
    {
        for (SpinWait spin = default; ; spin.SpinOnce())
        {
            var state = StateOf(log);
            state.Readers.TryAdd(reader, 0);
            if (!state.IsForgotten)
            {
                return;
            }

            state.Readers.TryRemove(reader, out _);
        }
    }

    public void RemoveReader(string log, LogReader reader) => StateOf(log).Readers.TryRemove(reader, out _);

    /// <summary>The oldest segment that a reader of this process stands in.</summary>
    public long OldestSegmentInUse(string log) => StateOf(log).Readers.Keys.Select(r => r.Segment).DefaultIfEmpty(long.MaxValue).Min();

    /// <summary>Whether any log is read here.</summary>
    public bool AreRead => _logs.Values.Any(state => !state.Readers.IsEmpty);

    /// <summary>The logs that are read here and written elsewhere, or not at all, and the oldest segment that each is read from.</summary>
    public IEnumerable<(string Log, long Segment)> ReadWithoutWriter() => _logs
        .Where(l => l.Value.Tail is not { IsClosed: false })
        .Select(l => (l.Key, Segment: OldestSegmentInUse(l.Key)))
        .Where(l => l.Segment != long.MaxValue);

    /// <summary>A segment was sealed here: readers that stand in its blocks go over to that form at their next step.</summary>
    public void Sealed(string log, long segment) => StateOf(log).Sealed.TryAdd(segment, 0);

    public void Swept(string log, long segment) => StateOf(log).Sealed.TryRemove(segment, out _);

    public bool IsSealed(string log, long segment) => _logs.TryGetValue(log, out var state) && state.Sealed.ContainsKey(segment);

    /// <summary>Whether a reader of this process stands in the blocks that a segment was sealed from, or may be about to.</summary>
    public bool IsReadInBlocks(string log, long segment) =>
        StateOf(log).Readers.Keys.Any(r => r.Segment == segment && r.SealedSegment != segment);

    /// <summary>A bounded wait that ends early when a writer opens here.</summary>
    public async Task PauseAsync(TimeSpan atMost, TimeProvider time, CancellationToken ct)
    {
        var opened = _opened.Next;
        await await Task.WhenAny(Task.Delay(atMost, time, ct), opened);
    }

    private State StateOf(string log) => _logs.GetOrAdd(log, static _ => new State());

    private sealed class State
    {
        private volatile LogWriter? _writer;
        private volatile LogTail? _tail;
        private volatile bool _isForgotten;

        public AsyncGate Gate { get; } = new();

        public ConcurrentDictionary<LogReader, byte> Readers { get; } = new();

        /// <summary>Sealed in this process and not swept yet.</summary>
        public ConcurrentDictionary<long, byte> Sealed { get; } = new();

        public long? TakenOver { get; set; }

        public bool IsForgotten { get => _isForgotten; set => _isForgotten = value; }

        public LogWriter? Writer { get => _writer; set => _writer = value; }

        public LogTail? Tail { get => _tail; set => _tail = value; }
    }
}
