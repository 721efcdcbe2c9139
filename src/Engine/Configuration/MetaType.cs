namespace MiniMilvus.Host;

/// <summary>Where the metadata is stored.</summary>
public enum MetaType
{
    /// <summary>In the data folder of the coordinator.</summary>
    Embedded,
    Etcd,

    /// <summary>In the bucket, beside the log and the segments.</summary>
    Bucket,
}
