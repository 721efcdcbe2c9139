namespace MiniMilvus.Woodpecker;

/// <summary>Where the active log segment is stored.</summary>
public enum WoodpeckerStorage
{
    /// <summary>In the database's data folder or bucket, without log stores.</summary>
    Default,

    /// <summary>On log stores. An append is acked once a majority has flushed it.</summary>
    Quorum,

    /// <summary>An alias of <see cref="Quorum"/>; this is the name that Milvus uses.</summary>
    Service,
}
