namespace MiniMilvus.Core.Streaming;

/// <summary>The rows whose keys a write must not take (S21).</summary>
[Flags]
public enum KeyScope
{
    None = 0,

    /// <summary>Those in its partition that have another value of the partition key.</summary>
    OtherTenants = 1,

    OtherPartitions = 2,

    /// <summary>All rows of its partition.</summary>
    OwnPartition = 4,
}
