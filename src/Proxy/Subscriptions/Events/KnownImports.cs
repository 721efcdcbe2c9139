using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Proxy.Subscriptions.Events;

/// <param name="Parts">In id order.</param>
/// <param name="RequestedAt">Precedes its rows in the log.</param>
/// <param name="VisibleAt">Max while it runs, and zero if it has failed.</param>
internal sealed record KnownImport(string Partition, ImmutableArray<PartitionId> Parts, Timestamp RequestedAt, Timestamp VisibleAt);

/// <summary>
/// The imports of a collection in one catalog snapshot. The latest imports have a record, which survives a truncation. Older ones are known
/// from their parts, for at least a day unless the partition is dropped.
/// </summary>
internal sealed class KnownImports
{
    private static readonly TimeSpan s_partsKept = TimeSpan.FromDays(1);

    private readonly Dictionary<PartitionId, KnownImport> _byPart;
    private readonly CollectionRecord _collection;
    private readonly bool _hasEveryRecord;
    private readonly Timestamp _lastRequest;

    public KnownImports(CatalogSnapshot catalog, CollectionRecord collection)
    {
        var records = catalog.Imports.Values.Where(import => import.Collection == collection.Id).ToList();
        var recorded = records.Where(import => import.Parts.Any()).Select(import => new KnownImport(
            import.Partition, [.. import.Parts.Order()], import.RequestedAt,
            import.State switch { ImportState.Completed => import.EndedAt, ImportState.Failed => Timestamp.Zero, _ => Timestamp.Max }));
        var published = collection.Partitions.Where(p => p.Id.IsPart && p.State == DdlState.Created).GroupBy(p => (p.Name, p.CreatedAt))
            .Select(g => new KnownImport(g.Key.Name, [.. g.Select(p => p.Id).Order()], collection.CreatedAt, g.Key.CreatedAt));
        _byPart = recorded.Concat(published).SelectMany(import => import.Parts, (import, part) => (part, import))
            .DistinctBy(pair => pair.part).ToDictionary();
        (_collection, _hasEveryRecord) = (collection, records.Count < ImportRecord.EndedKept);
        _lastRequest = records.Select(import => import.RequestedAt).Aggregate(Timestamp.Zero, Timestamp.Later);
    }

    public IEnumerable<KnownImport> All => _byPart.Values.Distinct();

    public KnownImport? Find(PartitionId part) => _byPart.GetValueOrDefault(part);

    /// <summary>Whether an import that ended after the tick may have left no trace. Only a new import displaces old records.</summary>
    public bool MayLackOneAfter(Timestamp tick, TimeSpan age) => !_hasEveryRecord && _lastRequest > tick
        && (age >= s_partsKept || (_collection.DroppedPartitions ?? []).Any(p => p.DroppedAt > tick));

    /// <summary>Whether an unknown part is certainly from an unsuccessful attempt, and not from an import that was forgotten.</summary>
    /// <param name="age">The part was still hidden this long ago.</param>
    public bool IsAbandoned(PartitionId part, TimeSpan age) =>
        _hasEveryRecord || (age < s_partsKept && _collection.Partitions.Any(p => p.Id == part.Whole && p.State == DdlState.Created));
}
