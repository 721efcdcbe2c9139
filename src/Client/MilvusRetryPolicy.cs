namespace MiniMilvus.Client;

/// <summary>
/// Retries with exponential backoff. Any request is retried if it had no effect and may succeed later, as under a rate limit or when the
/// connection was refused. After a lost reply, only requests that are safe to repeat are retried. An insert, upsert or delete is safe to
/// repeat under an idempotency key, which it gets if the server deduplicates writes.
/// </summary>
public sealed record MilvusRetryPolicy
{
    /// <summary>Sends each request once.</summary>
    public static MilvusRetryPolicy None { get; } = new() { MaxAttempts = 1 };

    /// <summary>
    /// How often a request is sent at most, including the first attempt. The default, null, waits for a server that is restarting until
    /// <see cref="MilvusClientOptions.DefaultTimeout"/>, and allows seven attempts for other failures and for an address that has never
    /// answered.
    /// </summary>
    public int? MaxAttempts { get; init; }

    /// <summary>The delay before the first retry. It doubles with each retry, and jitter shortens every delay by up to half.</summary>
    public TimeSpan InitialBackoff { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>The longest delay between two attempts.</summary>
    public TimeSpan MaxBackoff { get; init; } = TimeSpan.FromSeconds(2);
}
