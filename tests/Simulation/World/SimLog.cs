using Microsoft.Extensions.Logging;
using MiniMilvus.Simulation.Scheduling;

namespace MiniMilvus.Simulation.World;

/// <summary>The last lines that the world logged, with simulated times, for the dump of a failing run.</summary>
internal sealed class SimLog(SimScheduler scheduler) : ILoggerFactory
{
    private const int LinesMax = 20_000;
    private const int DataChannelFailed = 5002;
    private readonly Queue<string> _lines = new();

    public IEnumerable<string> Lines => _lines;

    /// <summary>Told when a channel of the data node ends by a failure: it goes on after one, which must not hide it.</summary>
    public Action<string>? ChannelFailed { get; init; }

    /// <summary>Receives the name of each event.</summary>
    public Action<string?>? Logged { get; set; }

    public void Add(string line)
    {
        _lines.Enqueue($"{scheduler.Now / 10_000.0,12:0.000} ms {(SynchronizationContext.Current as SimProcess)?.Name}: {line}");
        if (_lines.Count > LinesMax)
        {
            _lines.Dequeue();
        }
    }

    public void AddProvider(ILoggerProvider provider)
    {
    }

    public ILogger CreateLogger(string categoryName) => new Logger(this, scheduler, categoryName[(categoryName.LastIndexOf('.') + 1)..]);

    public void Dispose()
    {
    }

    private sealed class Logger(SimLog log, SimScheduler scheduler, string category) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Debug;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            scheduler.AssertHere(category);
            Happened.Shared.Logged(eventId.Name);
            log.Logged?.Invoke(eventId.Name);
            if (eventId.Id == DataChannelFailed)
            {
                log.ChannelFailed?.Invoke($"{formatter(state, exception)}: {exception?.Message}");
            }

            if (IsEnabled(logLevel))
            {
                log.Add($"{logLevel} {category}: {formatter(state, exception)}{(exception is null ? "" : " <- " + Flat(exception))}");
            }
        }

        private static string Flat(Exception e) =>
            e.InnerException is null ? $"{e.GetType().Name}: {e.Message}" : $"{e.GetType().Name}: {e.Message} <- {Flat(e.InnerException)}";
    }
}
