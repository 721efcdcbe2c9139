using System.Collections.Concurrent;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Woodpecker.Writing;

namespace MiniMilvus.Woodpecker.Reading;

/// <summary>The registry of this process's writers and readers, by log.</summary>
internal sealed class LocalLogs
{
    private readonly ConcurrentDictionary<string, State> _logs = new(StringComparer.Ordinal);
    private readonly AsyncSignal _writerOpened = new();

    public ReadMetrics Reads { get; } = new();

    /// <summary>The tail of the log's active local writer, or null.</summary>
    public LogTail? TailOf(string log) => _logs.TryGetValue(log, out var state) && state.Tail is { IsClosed: false } tail ? tail : null;

    public LogWriter? WriterOf(string log) => _logs.TryGetValue(log, out var state) ? state.Writer : null;

    public IEnumerable<LogWriter> Writers =>
        _logs.ToArray().OrderBy(l => l.Key, StringComparer.Ordinal).Select(l => l.Value.Writer).OfType<LogWriter>();

    /// <summary>Acquires the per-log lock that serializes creation, opening, truncation and deletion.</summary>
    public async ValueTask<AsyncGate.Turn> EnterAsync(string log, CancellationToken ct)
    {
        while (true)
        {
            var state = StateOf(log);
            var logLock = await state.Gate.EnterAsync(ct);
            if (!state.IsRemoved)
            {
                return logLock;
            }

            logLock.Dispose(); // The log was deleted in the meantime, so retry with the new lock for this name.
        }
    }

    /// <summary>Drops a deleted log's state unless it still has readers or a running writer. The caller must hold its lock.</summary>
    public void Forget(string log)
    {
        if (_logs.TryGetValue(log, out var state) && (state.Writer is null || state.Writer.Stopped.IsCompleted))
        {
            state.IsRemoved = true;
            Interlocked.MemoryBarrier(); // Pairs with AddReader, which registers first and then checks the flag.
            if (state.Readers.IsEmpty)
            {
                _logs.TryRemove(new(log, state));
            }
            else
            {
                state.IsRemoved = false;
            }
        }
    }

    /// <param name="takeoverTimestamp">The timestamp of the takeover from another process, or null if there was none.</param>
    public void RegisterWriter(string log, LogWriter writer, LogTail tail, long? takeoverTimestamp)
    {
        var state = StateOf(log);
        (state.Writer, state.Tail, state.TakeoverTimestamp) = (writer, tail, takeoverTimestamp ?? state.TakeoverTimestamp);
        _writerOpened.Pulse();
    }

    /// <summary>When the log was taken over from another process; null when it was not.</summary>
    public long? TakeoverTimestampOf(string log) => _logs.TryGetValue(log, out var state) ? state.TakeoverTimestamp : null;

    public void AddReader(string log, LogReader reader)
    {
        for (SpinWait spin = default; ; spin.SpinOnce())
        {
            var state = StateOf(log);
            state.Readers.TryAdd(reader, 0);
            if (!state.IsRemoved)
            {
                return;
            }

            state.Readers.TryRemove(reader, out _);
        }
    }

    public void RemoveReader(string log, LogReader reader) => StateOf(log).Readers.TryRemove(reader, out _);

    /// <summary>The oldest segment in use by a local reader.</summary>
    public long OldestSegmentInUse(string log) => StateOf(log).Readers.Keys.Select(r => r.Segment).DefaultIfEmpty(long.MaxValue).Min();

    /// <summary>Whether any log has a local reader.</summary>
    public bool HasReaders => _logs.Values.Any(state => !state.Readers.IsEmpty);

    /// <summary>The logs that have local readers but no local writer, each with its oldest segment in use.</summary>
    public IEnumerable<(string Log, long Segment)> ListReadsWithoutLocalWriter() => _logs
        .Where(l => l.Value.Tail is not { IsClosed: false })
        .Select(l => (l.Key, Segment: OldestSegmentInUse(l.Key)))
        .Where(l => l.Segment != long.MaxValue);

    /// <summary>
    /// Records that a segment has been sealed (compacted), so that local readers switch to the sealed copy on their next read.
    /// </summary>
    public void Sealed(string log, long segment) => StateOf(log).Sealed.TryAdd(segment, 0);

    /// <summary>Stops tracking a sealed segment once its original blocks have been deleted.</summary>
    public void Swept(string log, long segment) => StateOf(log).Sealed.TryRemove(segment, out _);

    public bool IsSealed(string log, long segment) => _logs.TryGetValue(log, out var state) && state.Sealed.ContainsKey(segment);

    /// <summary>Whether a local reader is using, or may be about to open, the segment's original blocks.</summary>
    public bool AreOriginalBlocksInUse(string log, long segment) =>
        StateOf(log).Readers.Keys.Any(r => r.Segment == segment && r.SealedSegment != segment);

    /// <summary>Waits until the timeout expires or this process opens a writer for any log.</summary>
    public async Task PauseAsync(TimeSpan timeout, TimeProvider time, CancellationToken ct)
    {
        var opened = _writerOpened.Next;
        await await Task.WhenAny(Task.Delay(timeout, time, ct), opened);
    }

    private State StateOf(string log) => _logs.GetOrAdd(log, static _ => new State());

    private sealed class State
    {
        private volatile LogWriter? _writer;
        private volatile LogTail? _tail;
        private volatile bool _isRemoved;

        public AsyncGate Gate { get; } = new();

        public ConcurrentDictionary<LogReader, byte> Readers { get; } = new();

        /// <summary>The segments that this process has sealed and whose original blocks have not been deleted yet.</summary>
        public ConcurrentDictionary<long, byte> Sealed { get; } = new();

        public long? TakeoverTimestamp { get; set; }

        public bool IsRemoved { get => _isRemoved; set => _isRemoved = value; }

        public LogWriter? Writer { get => _writer; set => _writer = value; }

        public LogTail? Tail { get => _tail; set => _tail = value; }
    }
}
