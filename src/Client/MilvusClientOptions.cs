using Microsoft.Extensions.Logging;

namespace MiniMilvus.Client;

/// <summary>The settings of a <see cref="MilvusClient"/>.</summary>
public sealed record MilvusClientOptions
{
    /// <summary>The longest interval that a .NET timer accepts, rounded down.</summary>
    internal static readonly TimeSpan TimerMax = TimeSpan.FromDays(49);

    /// <summary>The user name, if the server requires a login.</summary>
    public string? Username { get; init; }

    /// <summary>The user's password.</summary>
    public string? Password { get; init; }

    /// <summary>The database, or null for "default".</summary>
    public string? Database { get; init; }

    /// <summary>
    /// The time limit of each request, including its retries, or <see cref="Timeout.InfiniteTimeSpan"/> for none. The default, five
    /// minutes, leaves time to upload a large insert over a slow link. Waits and iterators send many requests and may take longer.
    /// </summary>
    public TimeSpan DefaultTimeout { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>How failed requests are retried. <see cref="MilvusRetryPolicy.None"/> disables retries.</summary>
    public MilvusRetryPolicy Retry { get; init; } = new();

    /// <summary>Receives the log messages of the category <c>MiniMilvus.Client.MilvusClient</c>.</summary>
    public ILoggerFactory? LoggerFactory { get; init; }

    /// <summary>The clock for timeouts, backoff and polling.</summary>
    public TimeProvider TimeProvider { get; init; } = TimeProvider.System;

    /// <summary>Lists the settings without the password.</summary>
    public override string ToString() =>
        $"{{ Username = {Username}, Database = {Database}, DefaultTimeout = {DefaultTimeout}, Retry = {Retry} }}";

    internal void Validate()
    {
        ArgumentNullException.ThrowIfNull(Retry);
        ArgumentNullException.ThrowIfNull(TimeProvider);
        if (DefaultTimeout != Timeout.InfiniteTimeSpan)
        {
            ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(DefaultTimeout, TimeSpan.Zero);
            ArgumentOutOfRangeException.ThrowIfGreaterThan(DefaultTimeout, TimerMax);
        }
        ArgumentOutOfRangeException.ThrowIfLessThan(Retry.MaxAttempts ?? 1, 1, "Retry.MaxAttempts");
        ArgumentOutOfRangeException.ThrowIfLessThan(Retry.InitialBackoff, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfLessThan(Retry.MaxBackoff, Retry.InitialBackoff);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(Retry.MaxBackoff, TimerMax);
    }
}
