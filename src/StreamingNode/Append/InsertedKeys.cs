using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.StreamingNode.Append;

// An insert of the keys 2 and 3 arrives as "Delete 2 3, Insert 2 3". What enters the log depends on what the owner knows:
//
//   keys ever inserted   the log gets
//   1                    Insert 2 3
//   1 2                  Delete 2, Insert 2 3
//   unknown              Delete 2 3, Insert 2 3
//
// All three give the same rows. The first is cheaper, because no reader has to look the keys up or store their deletes.

/// <summary>
/// The hashes of all keys that were ever inserted into a shard, for the shards whose whole history this owner has seen (decision 33).
/// A shard is forgotten when memory runs out. Each key of an unknown shard may exist.
/// </summary>
internal sealed class InsertedKeys(Reservation memory) : IDisposable
{
    /// <summary>An entry of a hash set takes 20 bytes, and the set doubles when it is full.</summary>
    private const int BytesPerKey = 32;

    private readonly Dictionary<VChannel, HashSet<ulong>> _shards = [];

    /// <summary>Begins to track a shard that has never had rows. Generated keys are always new, so they are not worth tracking.</summary>
    public void Track(VChannel shard, CollectionSchema schema)
    {
        if (!schema.PrimaryKey.IsAutoId)
        {
            _shards.TryAdd(shard, []);
        }
    }

    /// <summary>Tracks the shards that were created within the replayed end of the log, and those that are still being created.</summary>
    /// <param name="collections">As read in this term, so one that is not created yet has no rows from an earlier term.</param>
    /// <param name="flushed">Collections with files. They stay unknown, because a repaired log can lack some of those rows.</param>
    public void Recover(
        PChannel channel, IEnumerable<LogMessage> replayed, IEnumerable<CollectionRecord> collections, IReadOnlySet<CollectionId> flushed)
    {
        foreach (var message in replayed)
        {
            if (message.Channel is { } shard && !flushed.Contains(shard.Collection))
            {
                Record(shard, [message.Body]);
            }
        }

        foreach (var collection in collections.Where(c => c is { State: DdlState.Creating, Restored: null }))
        {
            foreach (var shard in collection.Channels.Where(shard => shard.PChannel == channel))
            {
                Track(shard, collection.Schema);
            }
        }
    }

    /// <summary>False only if it is certain that none of the keys was ever inserted.</summary>
    public bool MayContain(VChannel shard, Column keys) => FindPossible(shard, keys).Count > 0;

    /// <summary>The messages for the log: implied deletes lose their new keys, and deletes without keys are omitted.</summary>
    public ImmutableArray<MessageBody> Trim(VChannel shard, ImmutableArray<MessageBody> bodies)
    {
        var needed = ImmutableArray.CreateBuilder<MessageBody>(bodies.Length);
        foreach (var body in bodies)
        {
            var kept = body switch
            {
                DeleteBody { IsImplied: true } implied => implied with { Keys = FindPossible(shard, implied.Keys) },

                // A repeated announcement can follow rows, and the next owner must not take it for the shard's beginning.
                CreateCollectionBody create => create with { StartsEmpty = _shards.GetValueOrDefault(shard) is { Count: 0 } },
                _ => body,
            };
            if (kept is not DeleteBody { Keys.Count: 0 })
            {
                needed.Add(kept);
            }
        }

        return needed.DrainToImmutable();
    }

    /// <param name="bodies">As they are in the log.</param>
    public void Record(VChannel shard, ImmutableArray<MessageBody> bodies)
    {
        foreach (var body in bodies)
        {
            switch (body)
            {
                case CreateCollectionBody { StartsEmpty: true } create:
                    Track(shard, create.Schema);
                    break;
                case InsertBody insert:
                    Add(shard, insert.Rows.PrimaryKeyColumn);
                    break;
                case DropCollectionBody:
                    Forget(shard);
                    break;
            }
        }
    }

    public void Dispose() => memory.Dispose();

    private Column FindPossible(VChannel shard, Column keys)
    {
        if (!_shards.TryGetValue(shard, out var hashes))
        {
            return keys;
        }

        var rows = new List<int>();
        for (var row = 0; row < keys.Count; row++)
        {
            if (hashes.Contains(KeyHash.Of(keys, row, seed: 0)))
            {
                rows.Add(row);
            }
        }

        return rows.Count == keys.Count ? keys : keys.Take([.. rows]).Pack();
    }

    private void Add(VChannel shard, Column keys)
    {
        var reserved = (long)keys.Count * BytesPerKey;
        while (_shards.TryGetValue(shard, out var hashes))
        {
            if (memory.TryAdd(reserved))
            {
                var before = hashes.Count;
                for (var row = 0; row < keys.Count; row++)
                {
                    hashes.Add(KeyHash.Of(keys, row, seed: 0));
                }

                memory.Add(((long)(hashes.Count - before) * BytesPerKey) - reserved);
                return;
            }

            var (largest, itsKeys) = _shards.MaxBy(known => known.Value.Count);
            Forget(itsKeys.Count > hashes.Count + keys.Count ? largest : shard);
        }
    }

    private void Forget(VChannel shard)
    {
        if (_shards.Remove(shard, out var hashes))
        {
            memory.Add(-(long)hashes.Count * BytesPerKey);
        }
    }
}
