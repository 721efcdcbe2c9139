using Microsoft.Extensions.Logging;

namespace MiniMilvus.Woodpecker;

/// <summary>Woodpecker's diagnostic messages, with event IDs 7000-7099.</summary>
internal static partial class Log
{
    [
        LoggerMessage(7000, LogLevel.Debug,
            "log {Name}: collected truncated segment {Segment} (null if it had no metadata), {Bytes} bytes; {Left} remaining")]
    public static partial void Collected(ILogger logger, string name, long? segment, long bytes, int left);

    [LoggerMessage(7001, LogLevel.Warning, "log {Name}: garbage collection of truncated segments failed; retrying, repeats are suppressed")]
    public static partial void CollectionFailed(ILogger logger, string name, Exception reason);

    [LoggerMessage(7002, LogLevel.Information, "log {Name}: completed an interrupted deletion")]
    public static partial void DeletionFinished(ILogger logger, string name);

    [LoggerMessage(7003, LogLevel.Warning, "could not scan for interrupted deletions")]
    public static partial void DeletedNotListed(ILogger logger, Exception reason);

    [LoggerMessage(7004, LogLevel.Warning,
        "log {Name}: the flush budget is spent, so small writes wait up to {Milliseconds} ms; "
        + "batch them, or lower Woodpecker:Logstore:SegmentSyncPolicy:MaxInterval and pay for more requests")]
    public static partial void BudgetSpent(ILogger logger, string name, double milliseconds);
}
