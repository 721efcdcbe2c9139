namespace MiniMilvus.Index;

/// <summary>Cumulative search costs.</summary>
public record struct SearchStats
{
    /// <summary>Distances computed.</summary>
    public long DistanceComputations { readonly get; set; }

    /// <summary>Graph nodes expanded and inverted lists scanned.</summary>
    public long Hops { readonly get; set; }

    /// <summary>Searches answered by an exact scan, directly or as a fallback.</summary>
    public int ExactScans { readonly get; set; }
}
