using System.Collections.Concurrent;
using System.Diagnostics;
using MiniMilvus.Core.Events;
using MiniMilvus.Proxy;

namespace MiniMilvus.Engine.Telemetry;

/// <summary>Logs the reads that were slow, timed out or were cancelled, and adds the same figures to the span of any traced read.</summary>
internal sealed partial class SlowReadLog(TimeSpan slow, ILogger logger, TimeProvider time) : IStationSink
{
    private const string Prefix = "minimilvus.read.";

    /// <summary>Each operation and outcome has its own rate limit, so that frequent cancellations do not hide a timeout.</summary>
    private readonly ConcurrentDictionary<(string Operation, ReadOutcome Outcome), RetryLogger> _loggers = [];

    public bool IsEnabled => false;

    public void Emit(in StationEvent value)
    {
        // A station says nothing about a read until it has ended.
    }

    public void Finish(in FinishedRead read)
    {
        if (Activity.Current is { Recorded: true } span)
        {
            AddTags(span, read);
        }

        var times = read.Times;
        if (times.Total < slow && read.Outcome is ReadOutcome.Completed or ReadOutcome.Failed)
        {
            return;
        }

        var collection = read.Collection is { } known ? $"{known.Database}.{known.Name}" : "an unknown collection";
        var unreported = Milliseconds(times.Unreported);
        var note = unreported == 0 ? "" : $". These figures omit {unreported} ms on query nodes that sent none; see their logs";
        var outcome = Describe(read.Outcome);
        var limited = _loggers.GetOrAdd((read.Operation, read.Outcome), _ => new RetryLogger(logger, time));
        LogRead(limited, read.Operation, collection, outcome, Milliseconds(times.Total), Milliseconds(times.Log),
            Milliseconds(times.Loading), Milliseconds(times.Filtering), Milliseconds(times.Searching), Milliseconds(times.Other),
            times.FilteredRows, times.SearchedRows, note);
    }

    private static void AddTags(Activity span, in FinishedRead read) => span
        .SetTag("db.namespace", read.Collection?.Database)
        .SetTag("db.collection.name", read.Collection?.Name)
        .SetTag(Prefix + "outcome", read.Outcome.ToString())
        .SetTag(Prefix + "log_ms", read.Times.Log.TotalMilliseconds)
        .SetTag(Prefix + "loading_ms", read.Times.Loading.TotalMilliseconds)
        .SetTag(Prefix + "filtering_ms", read.Times.Filtering.TotalMilliseconds)
        .SetTag(Prefix + "searching_ms", read.Times.Searching.TotalMilliseconds)
        .SetTag(Prefix + "other_ms", read.Times.Other.TotalMilliseconds)
        .SetTag(Prefix + "unreported_ms", read.Times.Unreported.TotalMilliseconds)
        .SetTag(Prefix + "filtered_rows", read.Times.FilteredRows)
        .SetTag(Prefix + "searched_rows", read.Times.SearchedRows);

    private static long Milliseconds(TimeSpan duration) => (long)Math.Round(duration.TotalMilliseconds);

    private static string Describe(ReadOutcome outcome) => outcome switch
    {
        ReadOutcome.Completed => "completed",
        ReadOutcome.Failed => "failed",
        ReadOutcome.TimedOut => "timed out",
        _ => "was ended by its caller or deadline",
    };

    [LoggerMessage(1055, LogLevel.Warning,
        "{Operation} on {Collection} {Outcome} after {TotalMs} ms: waiting for the log {LogMs}, loading {LoadingMs}, "
        + "filtering {FilteringMs}, searching {SearchingMs}, other {OtherMs}; "
        + "rows scanned: {FilteredRows} by filters, {SearchedRows} by searches{Note}")]
    private static partial void LogRead(ILogger logger, string operation, string collection, string outcome, long totalMs, long logMs,
        long loadingMs, long filteringMs, long searchingMs, long otherMs, long filteredRows, long searchedRows, string note);
}
