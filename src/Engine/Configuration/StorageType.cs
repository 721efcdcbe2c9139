namespace MiniMilvus.Host;

/// <summary>Where the log and the segments lie.</summary>
public enum StorageType
{
    /// <summary>In the data folder.</summary>
    Local,

    /// <summary>In a bucket of an S3-compatible store: no role needs a disk.</summary>
    Remote,
}
