namespace MiniMilvus.Core.Streaming;

/// <summary>Why an append is <see cref="Stale"/>.</summary>
public enum StaleCause
{
    /// <summary>Its <see cref="AppendCondition"/> may not hold.</summary>
    Rows,

    /// <summary>It would conflict with a request that has reserved a <see cref="Turn"/>.</summary>
    Turn,

    /// <summary>A field was added.</summary>
    Schema,

    /// <summary>Its partition was dropped, as in a truncation.</summary>
    Partition,
}
