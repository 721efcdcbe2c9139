using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>
/// A log in memory: messages are kept, ticks are only for those who listen, a new reader gets the newest one at the tail.
/// </summary>
internal sealed class FakeLog : ILogReader
{
    private readonly Lock _gate = new();
    private readonly Dictionary<PChannel, List<LogEvent>> _channels = [];
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long _entries;
    private int _underWay;

    public LogPosition TruncatedUntil { get; set; }

    public int Readers;

    /// <summary>While set, the newest event comes again and again, so that a reader never waits.</summary>
    public volatile bool HasAlwaysMore;

    public LogMessage Append(VChannel channel, ulong tick, MessageBody body, ulong commit = 0, LogPosition? resume = null)
    {
        lock (_gate)
        {
            var position = new LogPosition(1, _entries++);
            var message = new LogMessage
            {
                Term = new Term(1), TimeTick = new Timestamp(tick), Channel = channel, Body = body, Position = position,
                    ResumePosition = resume
                    ?? position,
                CommitTick = new Timestamp(commit == 0 ? tick : commit), Transaction = new Timestamp(commit == 0 ? 0 : tick),
            };
            Add(channel.PChannel, LogEvent.Of(message));
            return message;
        }
    }

    public void Tick(PChannel channel, ulong tick)
    {
        lock (_gate)
        {
            Add(channel, LogEvent.Of(new TimeTick(new Term(1), new Timestamp(tick), new LogPosition(1, _entries))));
        }
    }

    /// <summary>Completes when so many reads are under way; fails when they are not within half a minute of real time.</summary>
    public async Task ReadsAsync(int count)
    {
        using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        while (true)
        {
            Task changed;
            lock (_gate)
            {
                if (_underWay == count)
                {
                    return;
                }

                changed = _changed.Task;
            }

            await changed.WaitAsync(patience.Token);
        }
    }

    public LogPosition End
    {
        get
        {
            lock (_gate)
            {
                return new LogPosition(1, _entries);
            }
        }
    }

    public async IAsyncEnumerable<LogEvent> ReadAsync(PChannel channel, LogPosition from, [EnumeratorCancellation] CancellationToken ct)
    {
        if (from < TruncatedUntil)
        {
            throw MiniMilvusException.NotFound(ErrorReason.Unspecified, $"{channel}: {from} is truncated");
        }

        Interlocked.Increment(ref Readers);
        using var read = new Read(this);
        int next = 0, begin;
        lock (_gate)
        {
            begin = Of(channel).Count - 1;
        }

        while (true)
        {
            Task changed;
            LogEvent? found = null;
            lock (_gate)
            {
                var events = Of(channel);
                next -= HasAlwaysMore && next == events.Count ? 1 : 0;
                while (next < events.Count && found is null)
                {
                    var candidate = events[next];
                    var isOldTick = candidate.Message is null && next < begin;
                    if (!isOldTick && (candidate.Message is not { } message || message.Position >= from))
                    {
                        found = candidate;
                    }

                    next++;
                }

                changed = _changed.Task;
            }

            if (found is { } value)
            {
                yield return value;
            }
            else
            {
                await changed.WaitAsync(ct);
            }
        }
    }

    private List<LogEvent> Of(PChannel channel) => _channels.TryGetValue(channel, out var events) ? events : _channels[channel] = [];

    private void Add(PChannel channel, LogEvent value)
    {
        Of(channel).Add(value);
        Pulse();
    }

    private void Pulse()
    {
        var changed = _changed;
        _changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        changed.TrySetResult();
    }

    private sealed class Read : IDisposable
    {
        private readonly FakeLog _log;

        public Read(FakeLog log)
        {
            _log = log;
            Count(1);
        }

        public void Dispose() => Count(-1);

        private void Count(int change)
        {
            lock (_log._gate)
            {
                _log._underWay += change;
                _log.Pulse();
            }
        }
    }
}

/// <summary>Runs work on the thread pool; can be held back.</summary>
internal sealed class TestPool : IComputePool
{
    private readonly TaskCompletionSource _arrived = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _running;
    private int _jobs;
    private int _jobsAtGates;

    /// <summary>While set, jobs wait for it before they begin.</summary>
    public TaskCompletionSource? Gate { get; set; }

    /// <summary>Completes when a job waits at the gate.</summary>
    public Task Arrived => _arrived.Task;

    /// <summary>Of jobs that had not ended.</summary>
    public int MostAtOnce { get; private set; }

    /// <summary>That were begun.</summary>
    public int Jobs => Volatile.Read(ref _jobs);

    /// <summary>The number of jobs that have ever reached a gate.</summary>
    public int JobsAtGates => Volatile.Read(ref _jobsAtGates);

    public async Task<T> RunAsync<T>(Func<T> work, CancellationToken ct)
    {
        MostAtOnce = Math.Max(MostAtOnce, Interlocked.Increment(ref _running));
        Interlocked.Increment(ref _jobs);
        if (Gate is { } gate)
        {
            Interlocked.Increment(ref _jobsAtGates);
            _arrived.TrySetResult();
            await gate.Task;
        }

        try
        {
            return await Task.Run(work, ct);
        }
        finally
        {
            Interlocked.Decrement(ref _running);
        }
    }
}

/// <summary>Counts log messages by number, so that a test can wait for what they tell of.</summary>
internal sealed class Journal : ILoggerFactory, ILogger
{
    private readonly Lock _gate = new();
    private readonly List<(int Id, string Text)> _lines = [];
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public async Task WaitAsync(int id, int count = 1)
    {
        while (true)
        {
            Task changed;
            lock (_gate)
            {
                if (_lines.Count(l => l.Id == id) >= count)
                {
                    return;
                }

                changed = _changed.Task;
            }

            await changed.WaitAsync(TimeSpan.FromSeconds(30));
        }
    }

    public int Count(int id)
    {
        lock (_gate)
        {
            return _lines.Count(l => l.Id == id);
        }
    }

    public ImmutableArray<string> Lines
    {
        get
        {
            lock (_gate)
            {
                return [.. _lines.Select(l => l.Text)];
            }
        }
    }

    public ILogger CreateLogger(string categoryName) => this;

    public void AddProvider(ILoggerProvider provider)
    {
    }

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        TaskCompletionSource changed;
        lock (_gate)
        {
            _lines.Add((eventId.Id, formatter(state, exception) + exception));
            changed = _changed;
            _changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        }

        changed.TrySetResult();
    }

    public void Dispose()
    {
    }
}
