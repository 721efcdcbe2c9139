using System.Collections.Immutable;

namespace MiniMilvus.Core.Catalog;

/// <summary>Applies a load or a release, of all partitions or of some, to a collection's record.</summary>
public static class PartitionLoading
{
    /// <param name="partitions">Names; none = every partition, also those that will be made.</param>
    public static CollectionRecord Load(CollectionRecord collection, ImmutableArray<string> partitions)
    {
        if (partitions.IsDefaultOrEmpty)
        {
            return With(collection, isLoaded: true, byPartition: false, _ => false);
        }

        return With(collection, isLoaded: true, byPartition: !collection.IsLoaded || collection.IsLoadedByPartition, p =>
            !partitions.Contains(p.Name) && (!collection.IsLoaded || p.IsReleased));
    }

    /// <param name="partitions">Names; none = every partition.</param>
    public static CollectionRecord Release(CollectionRecord collection, ImmutableArray<string> partitions)
    {
        if (!collection.IsLoaded)
        {
            return collection;
        }

        var isWhole = partitions.IsDefaultOrEmpty
            || collection.Partitions.All(p => p.State != DdlState.Created || p.IsReleased || partitions.Contains(p.Name));
        return isWhole
            ? With(collection, isLoaded: false, byPartition: false, _ => false) with { SkippedFields = null, Prewarm = null }
            : With(collection, isLoaded: true, collection.IsLoadedByPartition, p => p.IsReleased || partitions.Contains(p.Name));
    }

    private static CollectionRecord With(
        CollectionRecord collection, bool isLoaded, bool byPartition, Func<PartitionRecord, bool> isReleased) => collection with
    {
        IsLoaded = isLoaded,
        IsLoadedByPartition = byPartition,
        Partitions = [.. collection.Partitions.Select(p => p with { IsReleased = isReleased(p) })],
    };
}
