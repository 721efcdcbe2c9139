namespace MiniMilvus.Core.Query;

/// <summary>What a search cost, for metrics and for tests of the growing index.</summary>
public readonly record struct SearchCost(long DistancesComputed, long RowsVisible, int GrowingSegments, int SealedSegments)
{
    public static SearchCost operator +(SearchCost a, SearchCost b) =>
        new(a.DistancesComputed + b.DistancesComputed, a.RowsVisible + b.RowsVisible,
            a.GrowingSegments + b.GrowingSegments, a.SealedSegments + b.SealedSegments);
}
