namespace MiniMilvus.Core.Query;

/// <summary>The options of a vector search. They travel unchanged from the proxy to the index; the default is a plain top-k.</summary>
public readonly record struct SearchOptions
{
    /// <summary>The beam width of a graph search, or 0 for the node's default.</summary>
    public int Ef { get; init; }

    /// <summary>The number of IVF lists to scan, or 0 for the index's default.</summary>
    public int Probes { get; init; }

    /// <summary>The exclusive outer bound of a range search: score &lt; Radius for a distance, and &gt; for a similarity.</summary>
    public float? Radius { get; init; }

    /// <summary>The inclusive inner bound of a range search.</summary>
    public float? RangeFilter { get; init; }

    public bool IgnoreGrowing { get; init; }

    /// <summary>On a field of vector lists, makes each vector a separate hit.</summary>
    public bool IsByElement { get; init; }

    /// <summary>Requests a page of an iterator: exactly the next rows of one query, in order of score and key.</summary>
    public bool IsPage { get; init; }

    /// <summary>The end of the previous page, or null for the first page.</summary>
    public SearchPlace? After { get; init; }

    /// <summary>The user of an iterator. Hits that a query node keeps for later pages serve no other user.</summary>
    internal string? User { get; init; }
}
