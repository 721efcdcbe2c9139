namespace MiniMilvus.Core.Catalog;

/// <summary>What serves an index type.</summary>
public enum IndexStructure
{
    /// <summary>Nothing: the column is scanned.</summary>
    Scan,
    /// <summary>An HNSW graph over the vectors.</summary>
    Graph,
    /// <summary>Inverted lists of vectors.</summary>
    Lists,
}
