namespace MiniMilvus.Client;

/// <summary>Options of an insert.</summary>
public sealed class InsertParameters
{
    /// <summary>The partition, or null for the default one.</summary>
    public string? PartitionName { get; set; }

    /// <summary>
    /// Up to 256 printable ASCII characters that identify this write. The server applies it once, and answers a repeat with the first
    /// result, even if another process sends it. Null lets the client generate a key, which covers only its own retries.
    /// </summary>
    public string? IdempotencyKey { get; set; }
}
