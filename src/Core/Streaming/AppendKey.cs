using MiniMilvus.Core.Time;

namespace MiniMilvus.Core.Streaming;

/// <summary>Makes an append idempotent: if the shard has a receipt with the same key, nothing is written (S14).</summary>
/// <param name="Receipt">Logged with the append.</param>
public sealed record AppendKey(WriteReceipt Receipt)
{
    /// <summary>In a retry with a generated key: a timestamp that the client had received before its first attempt.</summary>
    public Timestamp? SentAfter { get; init; }

    /// <summary>Whether the append is a first attempt whose key other requests may share. It is written whatever receipts exist.</summary>
    public bool IsOriginal { get; init; }

    /// <summary>The user whose <see cref="Catalog.FairShare"/> the key counts toward, if any. It is not logged.</summary>
    public string? User { get; init; }

    /// <summary>False if no earlier attempt can have been applied.</summary>
    public bool MayBeRepeat => !Receipt.IsGenerated || SentAfter is not null;
}
