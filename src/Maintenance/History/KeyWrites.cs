using MiniMilvus.Core;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Maintenance.History;

/// <summary>
/// Merges the writes of one key from the log and the files, in tick order. Beyond a limit it omits the oldest, except for rows that are
/// still stored and not deleted.
/// </summary>
internal sealed class KeyWrites(int countMax)
{
    private readonly SortedDictionary<(Timestamp Tick, KeyWriteKind Kind, PartitionId Partition), KeyWrite> _newest = [];
    private readonly Dictionary<PartitionId, Timestamp> _deletedBefore = [];
    private readonly List<KeyWrite> _olderRows = [];

    /// <summary>Zero unless the limit was reached.</summary>
    public Timestamp OmittedUntil { get; private set; }

    public IEnumerable<KeyWrite> InOrder => _olderRows.Where(row => !IsDeleted(row)).OrderBy(row => row.Tick).Concat(_newest.Values);

    /// <param name="place">Null if the source does not show where the row is now.</param>
    public void AddInsert(Timestamp tick, PartitionId partition, LogPosition? position, RowPlace? place)
    {
        var insert = Merge(KeyWriteKind.Insert, tick, partition, position);
        if (partition.IsPart)
        {
            insert.Part = partition;
        }
        else
        {
            insert.IsOutsidePart = true;
        }

        if (place is not null)
        {
            insert.Places.Add(place.Value);
        }

        Trim();
    }

    public void AddDelete(Timestamp tick, PartitionId partition, LogPosition? position, Timestamp before)
    {
        var delete = Merge(KeyWriteKind.Delete, tick, partition, position);
        delete.Before = Timestamp.Later(delete.Before, before);
        _deletedBefore[delete.Partition] = Timestamp.Later(_deletedBefore.GetValueOrDefault(delete.Partition), before);
        Trim();
    }

    public void AddDrop(Timestamp tick, PartitionId partition, LogPosition? position)
    {
        Merge(KeyWriteKind.DropPartition, tick, partition, position);
        Trim();
    }

    private KeyWrite Merge(KeyWriteKind kind, Timestamp tick, PartitionId partition, LogPosition? position)
    {
        var identity = (tick, kind, partition.Whole);
        if (!_newest.TryGetValue(identity, out var write))
        {
            write = new KeyWrite(kind, tick, partition.Whole);
            _newest.Add(identity, write);
        }

        write.Position ??= position;
        return write;
    }

    private void Trim()
    {
        while (_newest.Count > 0)
        {
            var (identity, oldest) = _newest.First();
            if (_newest.Count <= countMax && oldest.Tick > OmittedUntil)
            {
                return;
            }

            _newest.Remove(identity);
            OmittedUntil = Timestamp.Later(OmittedUntil, oldest.Tick);
            if (oldest.Places.Count > 0 && !IsDeleted(oldest))
            {
                _olderRows.Add(oldest);
            }
        }
    }

    private bool IsDeleted(KeyWrite row) =>
        _deletedBefore.GetValueOrDefault(row.Partition) > row.Tick || _deletedBefore.GetValueOrDefault(PartitionId.All) > row.Tick;
}
