using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Maintenance.Doctor;

/// <summary>Lists what keeps a collection's deleted rows in files after a compaction or a drop.</summary>
internal static class ErasureFindings
{
    public static IEnumerable<HealthFinding> Of(CatalogSnapshot catalog, DateTimeOffset now) =>
        from hold in Holds(catalog, now).Distinct()
        group hold.Holder by hold.Collection into holders
        orderby holders.Key
        let name = catalog.FindCollection(holders.Key) is { } collection ? $"'{collection.Name}'" : $"dropped collection {holders.Key}"
        select HealthFinding.Ok(
            $"erasure in {name}", $"deleted rows may be kept by {string.Join(", ", holders.Order(StringComparer.Ordinal))}");

    private static IEnumerable<(CollectionId Collection, string Holder)> Holds(CatalogSnapshot catalog, DateTimeOffset now)
    {
        var copies = catalog.Snapshots.Values.Select(s => (s.Contents.Id, $"snapshot '{s.Name}'"))
            .Concat(catalog.Collections.Values.Select(c => (c.Id, $"fork '{c.Name}'")));
        foreach (var (id, holder) in copies)
        {
            foreach (var segment in catalog.SegmentsOf(id).Values.Where(s => s is { Inherited: not null, State: not SegmentState.Dropped }))
            {
                yield return (ObjectPaths.ParseSegment(segment.ManifestPath)?.Collection ?? id, holder);
            }
        }

        foreach (var collection in catalog.Collections.Values)
        {
            if (RetentionPeriod.Of(collection, TimeSpan.Zero) is { Ticks: > 0 } period)
            {
                yield return (collection.Id, FormattableString.Invariant($"its retention period of {period.TotalSeconds} s"));
            }

            // A subscriber retains the whole log, including the rows of other collections.
            foreach (var log in collection.Channels.Select(v => v.PChannel).Where(p => catalog.SlowestSubscriptionOf(p, now) is not null))
            {
                yield return (collection.Id, $"subscribers of log {log}");
            }
        }
    }
}
