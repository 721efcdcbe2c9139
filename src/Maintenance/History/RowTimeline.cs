using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Maintenance.History;

// The log has no message for a replacement or an expiry, and a delete names keys that may have no row. What a write did therefore
// follows from the rows that existed before it:
//
//   tick 10   Delete, Insert   no row             inserted
//   tick 20   Delete, Insert   the row of 10      replaced
//   tick 30   Delete           the row of 20      deleted
//   tick 40   Delete           no row             deleted nothing
//
// If a compaction has purged rows up to tick 20, "no row" at tick 10 proves nothing, and the change is "inserted or replaced".

/// <summary>Applies the writes of one key in tick order, and names the effect of each.</summary>
/// <param name="imports">The recorded imports of the collection.</param>
/// <param name="rowsKnownAfter">Every row that existed after this timestamp is among the writes. Max if these have gaps.</param>
/// <param name="purgedExpiredUntil">A compaction may have purged the expired rows that were committed up to this.</param>
internal sealed class RowTimeline(
    CollectionRecord collection, IReadOnlyList<ImportRecord> imports, Timestamp rowsKnownAfter, Timestamp purgedExpiredUntil)
{
    private readonly Queue<Timestamp> _timeToLiveChanges = new((collection.FormerTimesToLive ?? []).Select(former => former.Until));
    private readonly List<KeyWrite> _rows = [];
    private readonly List<KeyWrite> _expiredRows = [];

    /// <summary>The partitions from which a logged delete has removed any unknown row. The log has all their later rows.</summary>
    private readonly HashSet<PartitionId> _cleared = [];

    /// <summary>The record with the time to live that has been in effect since <see cref="_timeToLiveSince"/>.</summary>
    private CollectionRecord _past = CollectionHistory.At(collection, Timestamp.Zero);
    private Timestamp _timeToLiveSince = collection.CreatedAt;

    public List<RowChange> Changes { get; } = [];

    /// <summary>The rows that were neither deleted nor expired, in the partitions and published imports that still exist.</summary>
    public IEnumerable<KeyWrite> Rows => _rows.Where(row => Exists(row.Partition)
        && (row.Part is null || KindOfImport(row) == RowChangeKind.Imported));

    /// <param name="writes">The writes of one transaction.</param>
    public void Apply(Timestamp tick, IReadOnlyList<KeyWrite> writes)
    {
        AdvanceTo(tick);
        var deletes = writes.Where(write => write.Kind == KeyWriteKind.Delete).ToList();
        var inserts = writes.Where(write => write.Kind == KeyWriteKind.Insert).ToList();
        var removed = 0;
        foreach (var delete in deletes)
        {
            var count = Remove(row => delete.Partition.Covers(row.Partition) && row.Tick < delete.Before);
            removed += count;
            if (inserts.Count == 0)
            {
                Changes.Add(new RowChange(KindOfDelete(delete, count), tick, delete));
            }
        }

        foreach (var insert in inserts)
        {
            var kind = insert.Part is null ? KindOfInsert(insert, deletes.Count > 0, removed) : KindOfImport(insert);
            Changes.Add(new RowChange(kind, tick, insert));
            if (kind is RowChangeKind.ImportDiscarded or RowChangeKind.ImportForgotten)
            {
                insert.Places.Clear();
            }
            else
            {
                _rows.Add(insert);
            }
        }

        if (rowsKnownAfter != Timestamp.Max)
        {
            _cleared.UnionWith(deletes.Where(d => d.Position is not null && d.Before == tick).Select(d => d.Partition));
        }

        foreach (var drop in writes.Where(write => write.Kind == KeyWriteKind.DropPartition))
        {
            if (Remove(row => row.Partition == drop.Partition) > 0)
            {
                var isTruncation = (collection.DroppedPartitions ?? []).Any(p => p.Id == drop.Partition && p.IsTruncated);
                Changes.Add(new RowChange(isTruncation ? RowChangeKind.CollectionTruncated : RowChangeKind.PartitionDropped, tick, drop));
            }
        }
    }

    /// <summary>Expires and revives rows up to a timestamp.</summary>
    public void AdvanceTo(Timestamp now)
    {
        while (_timeToLiveChanges.TryPeek(out var changedAt) && changedAt <= now)
        {
            Expire(changedAt);
            _timeToLiveSince = _timeToLiveChanges.Dequeue();
            _past = CollectionHistory.At(collection, changedAt);
            Revive(changedAt);
        }

        Expire(now);
    }

    public bool Exists(PartitionId partition) => collection.Partitions.Any(p => p.Id == partition && p.State == DdlState.Created);

    private void Expire(Timestamp now)
    {
        // The time to live of a fork did not apply to its source.
        if (now < _timeToLiveSince || TimeToLive.Of(_past) is not { } life)
        {
            return;
        }

        var expiredUntil = TimeToLive.ExpiredAt(_past, now);
        foreach (var row in _rows.Where(row => row.Tick <= expiredUntil).ToList())
        {
            var expiry = RestoredAges.Of(_past).WrittenAt(row.Tick).Plus(life);
            Changes.Add(new RowChange(RowChangeKind.Expired, Timestamp.Later(expiry, Timestamp.Later(row.Tick, _timeToLiveSince)), row));
            _rows.Remove(row);
            _expiredRows.Add(row);
        }
    }

    private void Revive(Timestamp now)
    {
        var expiredUntil = TimeToLive.ExpiredAt(_past, now);
        foreach (var row in _expiredRows.FindAll(row => row.Tick > expiredUntil && (row.Places.Count > 0 || row.Tick > purgedExpiredUntil)))
        {
            Changes.Add(new RowChange(RowChangeKind.Revived, now, row));
            _expiredRows.Remove(row);
            _rows.Add(row);
        }
    }

    /// <summary>Returns the number of removed rows that had not expired.</summary>
    private int Remove(Predicate<KeyWrite> isRemoved)
    {
        _expiredRows.RemoveAll(isRemoved);
        return _rows.RemoveAll(isRemoved);
    }

    private bool AreRowsKnownBefore(KeyWrite write) =>
        write.Tick > rowsKnownAfter || _cleared.Contains(write.Partition) || _cleared.Contains(PartitionId.All);

    private RowChangeKind KindOfDelete(KeyWrite delete, int removed)
    {
        if (removed > 0)
        {
            return RowChangeKind.Deleted;
        }

        return AreRowsKnownBefore(delete) ? RowChangeKind.DeletedNothing : RowChangeKind.DeletedIfPresent;
    }

    private RowChangeKind KindOfInsert(KeyWrite insert, bool hasDelete, int removed)
    {
        if (removed > 0)
        {
            return RowChangeKind.Replaced;
        }

        // Unlike the files, the log always keeps the delete of a replacement with its insert.
        var isLoggedAlone = insert.Position is not null && !hasDelete;
        return isLoggedAlone || AreRowsKnownBefore(insert) ? RowChangeKind.Inserted : RowChangeKind.InsertedOrReplaced;
    }

    private RowChangeKind KindOfImport(KeyWrite insert)
    {
        var id = insert.Part!.Value;
        var part = collection.Partitions.Concat(CollectionHistory.DroppedAfter(collection, Timestamp.Zero)).FirstOrDefault(p => p.Id == id);
        var import = imports.FirstOrDefault(record => record.Parts.Contains(id));
        if (part?.State == DdlState.Importing)
        {
            return RowChangeKind.ImportPending;
        }

        // Only published rows are compacted into the partition itself, after which the catalog forgets their part.
        if (part?.State == DdlState.Created || import?.State == ImportState.Completed || insert.IsOutsidePart)
        {
            return RowChangeKind.Imported;
        }

        // A fork has no records of its source's imports, but inherits only published rows.
        if (insert.Tick <= collection.CreatedAt)
        {
            return RowChangeKind.Imported;
        }

        return import is not null || imports.Count < ImportRecord.EndedKept ? RowChangeKind.ImportDiscarded : RowChangeKind.ImportForgotten;
    }
}
