namespace MiniMilvus.Host;

/// <summary>Where the metadata lies.</summary>
public enum MetaType
{
    /// <summary>In the data folder of the coordinator.</summary>
    Embedded,
    Etcd,
}
