using Microsoft.Extensions.Logging;

namespace MiniMilvus.Client;

/// <summary>The client's log messages: 9000-9099. A final failure is logged at Debug level because the caller gets an exception.</summary>
internal static partial class Log
{
    [LoggerMessage(9000, LogLevel.Debug, "{Operation} succeeded in {Milliseconds:F1} ms")]
    public static partial void Succeeded(ILogger logger, string operation, double milliseconds);

    [LoggerMessage(9001, LogLevel.Debug, "{Operation} failed in {Milliseconds:F1} ms with {Code}: {Reason}")]
    public static partial void Failed(ILogger logger, string operation, double milliseconds, string code, string reason);

    [LoggerMessage(9002, LogLevel.Warning, "{Operation}: attempt {Attempt} failed; retrying in {Milliseconds:F0} ms: {Reason}")]
    public static partial void Retrying(ILogger logger, string operation, int attempt, double milliseconds, string reason);
}
