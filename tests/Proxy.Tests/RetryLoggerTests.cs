using Microsoft.Extensions.Logging;

namespace MiniMilvus.Proxy.Tests;

public sealed class RetryLoggerTests
{
    [Fact]
    public void Repeats_within_ten_seconds_are_counted_instead_of_logged()
    {
        var (time, lines) = (new ManualTime { Jumps = true }, new Lines());
        var logger = new RetryLogger(lines, time);
        for (var i = 0; i < 900; i++)
        {
            logger.LogInformation(1, "retrying");
        }

        logger.LogInformation(2, "another kind");
        time.Advance(TimeSpan.FromSeconds(10));
        logger.LogInformation(1, "retrying");

        Assert.Equal(["retrying", "another kind", "retrying (899 similar messages were suppressed)"], lines);
    }

    private sealed class Lines : List<string>, ILogger
    {
        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Information;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            Add(formatter(state, exception));
    }
}
