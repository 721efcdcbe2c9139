namespace MiniMilvus.Client;

/// <summary>Options of an upsert.</summary>
public sealed class UpsertParameters
{
    /// <inheritdoc cref="InsertParameters.PartitionName"/>
    public string? PartitionName { get; set; }

    /// <inheritdoc cref="InsertParameters.IdempotencyKey"/>
    public string? IdempotencyKey { get; set; }

    /// <summary>Whether an existing row keeps the fields that the request omits. The collection must be loaded.</summary>
    public bool PartialUpdate { get; set; }

    /// <summary>
    /// Also deletes the other rows of the partition that pass this filter, in the same transaction per shard. The upsert may then have no
    /// rows, but cannot be partial. The collection must be loaded. Milvus does not have this option, and ignores it.
    /// </summary>
    public string? ReplaceFilter { get; set; }

    /// <summary>Values for the placeholders in <see cref="ReplaceFilter"/>, such as <c>{path}</c>.</summary>
    public IDictionary<string, object> FilterTemplates { get; init; } = new Dictionary<string, object>(StringComparer.Ordinal);
}
