namespace MiniMilvus.Client;

/// <summary>Options of a delete.</summary>
public sealed class DeleteParameters
{
    /// <summary>The partition, or null for all partitions.</summary>
    public string? PartitionName { get; set; }

    /// <inheritdoc cref="InsertParameters.IdempotencyKey"/>
    public string? IdempotencyKey { get; set; }

    /// <summary>
    /// Deletes the documents that the filter names, unless they have a higher version. Writes of this version or a lower one are then
    /// skipped for as long as the server remembers idempotency keys. Null deletes any version, and forgets it. Milvus ignores this.
    /// </summary>
    public DocumentVersion? Version { get; set; }

    /// <summary>Values for the placeholders in the filter, such as <c>{ids}</c>.</summary>
    public IDictionary<string, object> FilterTemplates { get; init; } = new Dictionary<string, object>(StringComparer.Ordinal);
}
