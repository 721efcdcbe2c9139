using Microsoft.Extensions.Logging;
using MiniMilvus.Embedded;
using MiniMilvus.Tests;

namespace MiniMilvus.VectorData.Tests;

public sealed class UnsetKeyTests
{
    [Fact]
    public async Task Key_0_is_stored_and_its_repetition_in_a_batch_is_reported_once()
    {
        using var warnings = new Warnings();
        await using var db = await EmbeddedMilvus.OpenTemporaryAsync(
            new() { Settings = AnyDisk.Settings, Client = new() { LoggerFactory = warnings } });
        using var notes = new MilvusCollection<long, Note>(db.Client, "notes");
        await notes.EnsureCollectionExistsAsync();

        await notes.UpsertAsync([Note.At(0), Note.At(1), Note.At(1)]);
        Assert.Empty(warnings.Lines);
        await notes.UpsertAsync([Note.At(0, "first"), Note.At(0, "second")]);
        await notes.UpsertAsync([Note.At(0, "third"), Note.At(0, "last")]);

        Assert.Contains("Integer keys are not generated", Assert.Single(warnings.Lines));
        Assert.Equal("last", (await notes.GetAsync(0))!.Text);
    }

    private sealed class Warnings : ILoggerFactory, ILogger
    {
        public List<string> Lines { get; } = [];

        public ILogger CreateLogger(string categoryName) => this;

        public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            Lines.AddRange(formatter(state, exception) is var line && line.Contains("key", StringComparison.Ordinal) ? [line] : []);

        public void Dispose() => Lines.Clear();
    }
}
