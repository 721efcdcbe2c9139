using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Maintenance.Doctor;

/// <summary>Says whether a collection's erased rows are still on disk, and what keeps deleted rows there.</summary>
internal static class ErasureFindings
{
    /// <summary>The time for flushes and deletions, beyond the two rollovers of the log that an erasure can take.</summary>
    private static readonly TimeSpan s_margin = TimeSpan.FromMinutes(5);

    public static IEnumerable<HealthFinding> Of(
        CatalogSnapshot catalog, IEnumerable<ErasedRows> erasures, TimeSpan logSegmentAgeMax, DateTimeOffset now)
    {
        var (copies, delays) = (ByCollection(Copies(catalog)), ByCollection(Delays(catalog, now)));
        var erased = erasures.ToDictionary(erasure => erasure.Collection);
        foreach (var id in copies.Concat(delays).Select(holders => holders.Key).Union(erased.Keys).Order())
        {
            var what = catalog.FindCollection(id) is { } collection
                ? $"erasure in '{collection.Name}'"
                : $"erasure in dropped collection {id}";
            var holders = string.Join(", ", copies[id].Concat(delays[id]).Order(StringComparer.Ordinal));
            if (!erased.TryGetValue(id, out var erasure))
            {
                yield return HealthFinding.Ok(what, $"deleted rows may be kept by {holders}");
                continue;
            }

            var at = DateTimeOffset.FromUnixTimeMilliseconds(erasure.At.UnixMilliseconds);
            var places = erasure.Places.Concat(copies[id]).ToList();
            var causes = delays[id].Any() ? $"; they may be kept by {string.Join(", ", delays[id])}" : "";
            var found = $"the rows erased at {at:u} may still be in {string.Join(", ", places)}{causes}";
            var isOverdue = holders.Length == 0 && (now - at - s_margin) / 2 > logSegmentAgeMax;
            yield return places.Count == 0 ? HealthFinding.Ok(what, $"the rows erased at {at:u} are no longer on disk")
                : isOverdue ? HealthFinding.Warning(what, found, "them to be gone by now", "run the server, and fix other findings")
                : HealthFinding.Ok(what, found);
        }
    }

    private static ILookup<CollectionId, string> ByCollection(IEnumerable<(CollectionId Collection, string Holder)> holds) =>
        holds.Distinct().ToLookup(hold => hold.Collection, hold => hold.Holder);

    private static IEnumerable<(CollectionId, string)> Copies(CatalogSnapshot catalog)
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
    }

    private static IEnumerable<(CollectionId, string)> Delays(CatalogSnapshot catalog, DateTimeOffset now)
    {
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
