using System.Collections.Concurrent;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Proxy.Reading;

// Reads of two shards, while a write with tick 11 is pending in the log of the first:
//
//   read     tSafe    runs at
//   Bounded  10, 12   10, 10   the lowest tSafe
//   Strong   10, 13   10, 13   the confirmed ticks (decision 25)
//   Bounded  10, 14   10, 13   the floor: "10, 10" would go back in time, and "13, 13" would wait for the write
//   Bounded  15, 14   14, 14   the lowest tSafe, which has passed the floor
//
// A read that sees a write also sees those that were acked before that write began. This holds for a single timestamp and for a Strong cut,
// and therefore for their maximum per shard. It would not hold for "10, 14": by then, write 11 may be acked and still in transit.

/// <summary>Remembers the floor of each collection: how far the reads through this proxy have seen each of its shards (Q1).</summary>
internal sealed class ReadFloors(CatalogView catalog)
{
    private readonly ConcurrentDictionary<CollectionId, ReadPoint> _floors = [];

    public ReadPoint Of(CollectionRecord collection) => _floors.GetValueOrDefault(collection.Id, ReadPoint.AtLeast(Timestamp.Zero));

    public void Raise(CollectionRecord collection, ReadPoint read)
    {
        ForgetDropped(collection.Id);
        if (_floors.GetValueOrDefault(collection.Id) != read) // Most reads repeat the floor, and need not take a lock.
        {
            _floors.AddOrUpdate(collection.Id, _ => read.Max(read, collection), (_, known) => known.Max(read, collection));
        }
    }

    /// <summary>Whether the next read may go to a replica that is behind the floor.</summary>
    public bool IsReplicated(CollectionRecord collection) => collection.Channels.Any(c => catalog.Current.ReplicasOf(c).Length > 1);

    /// <summary>Bounds the table when a collection is added to it.</summary>
    private void ForgetDropped(CollectionId added)
    {
        if (_floors.ContainsKey(added) || _floors.Count <= 2 * catalog.Current.Collections.Count)
        {
            return;
        }

        foreach (var dropped in _floors.Keys.Where(id => catalog.Current.FindCollection(id) is null))
        {
            _floors.TryRemove(dropped, out _);
        }
    }
}
