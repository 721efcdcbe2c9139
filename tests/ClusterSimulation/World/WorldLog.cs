using Microsoft.Extensions.Logging;
using MiniMilvus.Simulation.Scheduling;

namespace MiniMilvus.ClusterSimulation.World;

/// <summary>The log messages of all processes, with the simulated time.</summary>
internal sealed class WorldLog(SimScheduler scheduler)
{
    public List<string> Lines { get; } = [];

    public void Add(string process, string message) =>
        Lines.Add($"{TimeSpan.FromTicks(scheduler.Now).TotalSeconds,8:0.000} {process,-16} {message}");

    public ILoggerFactory For(string process) => new ProcessLog(this, scheduler, process);

    private sealed class ProcessLog(WorldLog log, SimScheduler scheduler, string process) : ILoggerFactory, ILogger
    {
        public ILogger CreateLogger(string categoryName) => this;

        public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Information;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            scheduler.AssertHere(process);
            log.Add(process, $"{formatter(state, exception)} {exception?.Message}");
        }

        public void Dispose()
        {
        }
    }
}
