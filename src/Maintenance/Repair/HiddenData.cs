using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Maintenance.Repair;

/// <summary>
/// Compares the logs with an older catalog, by one rule: a collection or row that the catalog does not show is lost, unless it was dropped.
/// A failed import drops its parts, so it is no loss. A completion leaves no trace in the log, so every other import counts as complete.
/// </summary>
internal sealed class HiddenData(CatalogSnapshot catalog)
{
    private readonly SortedDictionary<CollectionId, string?> _collections = [];

    /// <summary><see cref="PartitionId.All"/> stands for a whole collection.</summary>
    private readonly HashSet<(CollectionId Collection, PartitionId Partition)> _dropped = [];

    private readonly Dictionary<(CollectionId Collection, PartitionId Partition), long> _rows = catalog.AllSegments
        .Where(s => s.State == SegmentState.Flushed).AggregateBy(s => (s.Collection, s.Partition), 0L, (rows, s) => rows + s.Rows)
        .ToDictionary();

    /// <summary>Proves that the metadata is old even if the storage has no progress marks.</summary>
    public string? Evidence => LostCollections.Where(id => RowsOf(id) > 0)
        .Select(id => $"a log has rows of collection {id}, which was created after this metadata").FirstOrDefault();

    private IEnumerable<CollectionId> LostCollections => _collections.Keys.Where(id => IsLost(id, PartitionId.All));

    /// <summary>Takes each message at or above its shard's checkpoint.</summary>
    public void Add(CollectionId collection, MessageBody body)
    {
        _collections[collection] = (body as CreateCollectionBody)?.Schema.Name ?? _collections.GetValueOrDefault(collection);
        switch (body)
        {
            case InsertBody insert when catalog.FindSegment(collection, insert.Segment) is null or { State: SegmentState.Growing }:
                _rows[(collection, insert.Partition)] = _rows.GetValueOrDefault((collection, insert.Partition)) + insert.Rows.Count;
                break;
            case DropPartitionBody or DropCollectionBody:
                _dropped.Add((collection, (body as DropPartitionBody)?.Partition ?? PartitionId.All));
                break;
        }
    }

    /// <summary>Names each loss, and ends the imports that the catalog does not show as ended.</summary>
    public IEnumerable<RepairStep> Plan(Timestamp now)
    {
        foreach (var id in LostCollections)
        {
            var name = _collections[id] is { Length: > 0 } logged ? $"'{logged}' ({id})" : $"{id}";
            yield return new(Consent.DataLoss,
                $"LOST collection {name}, which was created after this metadata: {RowsOf(id)} rows in the logs, and any that it inherited");
        }

        var used = _rows.Keys.Union(_dropped).ToLookup(key => key.Collection, key => key.Partition);
        var running = catalog.Imports.Values.Where(import => !import.HasEnded).ToLookup(import => import.Collection);
        foreach (var collection in catalog.Collections.Values.Where(c => c.State != DdlState.Dropping).OrderBy(c => c.Id))
        {
            foreach (var lost in used[collection.Id].Where(id => IsLost(collection.Id, id)).Order().GroupBy(id => id.Whole))
            {
                var partition = collection.Partitions.FirstOrDefault(p => p.Id == lost.Key)?.Name is { } name ? $"'{name}'" : $"{lost.Key}";
                yield return new(Consent.DataLoss, $"LOST up to {lost.Sum(id => _rows[(collection.Id, id)])} rows of "
                    + $"'{ShardStatus.NameOf(collection)}', partition {partition}: this metadata lacks their import or partition");
            }

            if (running[collection.Id].Any() || used[collection.Id].Any(id => IsNewerPart(collection, id)))
            {
                yield return UndoImports(collection, used[collection.Id], running[collection.Id], now);
            }
        }
    }

    /// <summary>A change of properties leaves no trace in the log, so any time to live may have been removed or extended since.</summary>
    public IEnumerable<RepairStep> Expirations() => catalog.Collections.Values
        .Where(c => TimeToLive.Of(c) is not null && c.State != DdlState.Dropping).OrderBy(c => c.Id)
        .Select(c => new RepairStep(Consent.DataLoss,
            $"LOST rows of '{ShardStatus.NameOf(c)}' older than {c.Properties[TimeToLive.Property]} s, if that time to live was removed or "
            + "extended after this metadata. To keep them, start with --dataCoord.enableCompaction false and change it again"));

    private static bool IsNewerPart(CollectionRecord collection, PartitionId id) =>
        collection.Partitions.Any(p => p.Id == id.Whole && p.State != DdlState.Dropping && p.Parts < id.PartNumber);

    /// <summary>
    /// A resumed import could revive rows that were deleted since, or lack parts that were dropped. A new one that reused the number of a
    /// part would publish its rows, or be rejected because it was dropped (S12).
    /// </summary>
    private static RepairStep UndoImports(
        CollectionRecord collection, IEnumerable<PartitionId> used, IEnumerable<ImportRecord> running, Timestamp now)
    {
        var partitions = collection.Partitions.Select(p => p with
        {
            State = p.State == DdlState.Importing ? DdlState.Dropping : p.State,
            Parts = used.Where(id => id.Whole == p.Id).Select(id => id.PartNumber).Append(p.Parts).Max(),
        });
        var failed = running.Select(i => i with { State = ImportState.Failed, EndedAt = now, Reason = "undone by `repair metadata`" });
        var record = collection with { Partitions = [.. partitions] };
        return new(Consent.Change, $"NEWER imports into '{ShardStatus.NameOf(collection)}' had not ended in this metadata; they are undone")
        {
            Records =
            [
                new MetaOperation.Put(CatalogKeys.Collection(record.Id), CatalogCodec.Encode(record)),
                .. failed.Select(import => new MetaOperation.Put(CatalogKeys.Import(record.Id, import.Id), CatalogCodec.Encode(import))),
            ],
        };
    }

    private long RowsOf(CollectionId id) => _rows.Where(r => r.Key.Collection == id && !_dropped.Contains(r.Key)).Sum(r => r.Value);

    private bool IsLost(CollectionId id, PartitionId partition) =>
        !_dropped.Contains((id, PartitionId.All)) && !_dropped.Contains((id, partition))
        && (catalog.FindCollection(id) is not { } collection || (partition != PartitionId.All && !IsShownOrDropped(collection, partition)));

    /// <summary>A partition without a record was dropped if the catalog has known it, which its history or its segments prove.</summary>
    private bool IsShownOrDropped(CollectionRecord collection, PartitionId id) =>
        collection.Partitions.FirstOrDefault(p => p.Id == id) is { } known ? known.State != DdlState.Importing
        : collection.Partitions.Any(p => p.Id == id.Whole) ? !IsNewerPart(collection, id)
        : (collection.DroppedPartitions ?? []).Any(p => p.Id == id.Whole)
            || catalog.SegmentsOf(collection.Id).Values.Any(s => s.Partition == id);
}
