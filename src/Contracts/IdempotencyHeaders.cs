namespace MiniMilvus.Contracts;

/// <summary>The protocol of idempotent writes (docs/keep-in-sync.md).</summary>
public static class IdempotencyHeaders
{
    /// <summary>The gRPC metadata, and HTTP header, that carries a request's idempotency key, as in Milvus.</summary>
    public const string Key = "idempotency-key";

    /// <summary>
    /// Marks a key as generated for one call. Its value is <see cref="FirstAttempt"/> until an attempt has had an unknown outcome, and then
    /// a timestamp that the client had received before the first attempt.
    /// </summary>
    public const string SentAfter = "minimilvus-sent-after";

    /// <summary>The value of <see cref="SentAfter"/> if no earlier attempt can have been applied.</summary>
    public const string FirstAttempt = "first";

    /// <summary>Like <see cref="FirstAttempt"/>, for a key that other requests may share. It is recorded, but not looked up.</summary>
    public const string Original = "original";

    /// <summary>Present in the <c>extra_info</c> of AllocTimestamp's status if every process of the server deduplicates writes.</summary>
    public const string Supported = "minimilvus-idempotency";
}
