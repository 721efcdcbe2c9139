using MiniMilvus.Core;

namespace MiniMilvus.Proxy;

/// <summary>The proxy's log lines, events 3000-3099. One Debug line a call; Warning and above ask for attention.</summary>
internal static partial class Log
{
    [LoggerMessage(3000, LogLevel.Debug, "{Rpc} took {Milliseconds:F1} ms: code {Code}")]
    public static partial void Served(ILogger logger, string rpc, double milliseconds, int code);

    [LoggerMessage(3001, LogLevel.Debug, "{Rpc} took {Milliseconds:F1} ms: rejected with code {Code}: {Reason}")]
    public static partial void Refused(ILogger logger, string rpc, double milliseconds, int code, string reason);

    [LoggerMessage(3002, LogLevel.Warning, "{Rpc} is UNIMPLEMENTED")]
    public static partial void Unimplemented(ILogger logger, string rpc);

    [LoggerMessage(3003, LogLevel.Error, "{Rpc} failed unexpectedly after {Milliseconds:F1} ms: INTERNAL")]
    public static partial void Unexpected(ILogger logger, string rpc, double milliseconds, Exception exception);

    [LoggerMessage(3004, LogLevel.Debug, "{Rpc} was cancelled by its caller after {Milliseconds:F1} ms")]
    public static partial void Cancelled(ILogger logger, string rpc, double milliseconds);

    [LoggerMessage(3005, LogLevel.Warning, "Property '{Name}' has no effect on this server. {Note}")]
    public static partial void PropertyWithoutEffect(ILogger logger, string name, string note);

    [LoggerMessage(3010, LogLevel.Information, "{Channel}: rejected by the owner in term {Term}; retrying (attempt {Attempt})")]
    public static partial void OwnerMoved(ILogger logger, PChannel channel, Term term, int attempt);

    [LoggerMessage(3011, LogLevel.Debug, "{Channel}: the timetick signal was not answered; falling back to the periodic tick: {Reason}")]
    public static partial void SignalFailed(ILogger logger, PChannel channel, string reason);

    [
        LoggerMessage(
            3012, LogLevel.Information, "{Channel}: append outcome unknown; resending with the same id: {Reason}")]
    public static partial void AppendInDoubt(ILogger logger, VChannel channel, string reason);

    [LoggerMessage(3013, LogLevel.Information, "collection {Collection}: retrying on another query node: {Reason}")]
    public static partial void AnotherAsked(ILogger logger, string collection, string reason);

    [LoggerMessage(3014, LogLevel.Information, "Import {Import} into '{Collection}' begins")]
    public static partial void ImportBegun(ILogger logger, long import, string collection);

    [LoggerMessage(3009, LogLevel.Information,
        "Import {Import} restarts (attempt {Attempt}) after {Files} completed files; rows of incomplete files are dropped")]
    public static partial void ImportBegunAnew(ILogger logger, long import, int attempt, int files);

    [LoggerMessage(3015, LogLevel.Information, "Import {Import}: its {Rows} rows are visible")]
    public static partial void ImportCompleted(ILogger logger, long import, long rows);

    [LoggerMessage(3008, LogLevel.Information, "Import {Import} skipped the columns {Columns}")]
    public static partial void ImportSkipped(ILogger logger, long import, IEnumerable<string> columns);

    [LoggerMessage(3030, LogLevel.Warning, "Import {Import} stored nulls or default values in fields without a column: {Fields}")]
    public static partial void ImportLeftUnfilled(ILogger logger, long import, IEnumerable<string> fields);

    [LoggerMessage(3016, LogLevel.Information, "Import {Import} failed, and none of its rows is visible: {Reason}")]
    public static partial void ImportFailed(ILogger logger, long import, string reason);

    [LoggerMessage(3017, LogLevel.Information, "Import {Import} was abandoned by this proxy: {Reason}")]
    public static partial void ImportLost(ILogger logger, long import, string reason);

    [LoggerMessage(3018, LogLevel.Warning, "Import {Import} restarts because the outcome of a write is unknown: {Reason}")]
    public static partial void ImportInDoubt(ILogger logger, long import, string reason);

    [LoggerMessage(3019, LogLevel.Error, "Import {Import} ended unexpectedly: INTERNAL")]
    public static partial void ImportFailedUnexpectedly(ILogger logger, long import, Exception exception);

    [LoggerMessage(3022, LogLevel.Warning, "Login failed for {User}, from {Sender}")]
    public static partial void LoginFailed(ILogger logger, string user, string sender);

    [LoggerMessage(3023, LogLevel.Warning, "{Request} was denied to user {User}")]
    public static partial void Denied(ILogger logger, string request, string user);

    [LoggerMessage(3040, LogLevel.Debug, "Subscriptions: {Step} failed and is retried: {Reason}")]
    public static partial void SubscriptionStepFailed(ILogger logger, string step, string reason);

    [LoggerMessage(3020, LogLevel.Information, "Proxy serves Milvus {Version}")]
    public static partial void Started(ILogger logger, string version);

    [LoggerMessage(3021, LogLevel.Information, "Proxy stopped")]
    public static partial void Stopped(ILogger logger);
}
