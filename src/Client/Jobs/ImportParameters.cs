namespace MiniMilvus.Client;

/// <summary>Options of an import job.</summary>
public sealed class ImportParameters
{
    /// <summary>The partition, or null for the default one.</summary>
    public string? PartitionName { get; set; }

    /// <summary>Up to 256 printable ASCII characters. A repeat with the same key returns the first job, and starts no other.</summary>
    public string? IdempotencyKey { get; set; }

    /// <summary>The job's options, such as <c>skip_columns</c> or <c>sep</c>.</summary>
    public IDictionary<string, string> Options { get; init; } = new Dictionary<string, string>(StringComparer.Ordinal);
}
