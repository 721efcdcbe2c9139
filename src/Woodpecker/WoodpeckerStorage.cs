namespace MiniMilvus.Woodpecker;

/// <summary>Where the active log segment is stored.</summary>
public enum WoodpeckerStorage
{
    /// <summary>With the data segments, in the data folder or the bucket.</summary>
    Default,

    /// <summary>On log stores. An append is acked once a majority has flushed it.</summary>
    Quorum,

    /// <summary>Milvus's word for <see cref="Quorum"/>.</summary>
    Service,
}
