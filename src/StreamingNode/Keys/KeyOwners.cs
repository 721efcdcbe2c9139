using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.StreamingNode.Keys;

// An insert of the keys 2 and 3 arrives as "Delete 2 3, Insert 2 3". What enters the log depends on what the owner knows:
//
//   keys in the table    the log gets
//   1                    Insert 2 3
//   1 2                  Delete 2, Insert 2 3
//   no complete table    Delete 2 3, Insert 2 3
//
// All three give the same rows. The first is cheaper, because no reader has to look the keys up or store their deletes. The same table
// tells a proxy that no other tenant or partition has these keys, so that it need not read any row.

/// <summary>
/// The <see cref="KeyTable"/> of each shard on one log (decision 33). The tables are a cache: <see cref="KeyLoader"/> fills them, and moves
/// the largest to a file when memory runs out. Thread-safe.
/// </summary>
/// <param name="lastTick">The first tick of the term.</param>
internal sealed class KeyOwners(MemoryQuota quota, Timestamp lastTick) : IDisposable
{
    /// <summary>A smaller table is not worth a file.</summary>
    private const int SpilledKeysMin = 4096;

    private readonly Lock _lock = new();
    private readonly Dictionary<VChannel, ShardKeys> _shards = [];
    private readonly Reservation _memory = quota.Charge();

    /// <summary>How many more keys fit in memory. A third of the quota is left for the next growth of a table.</summary>
    public long FreeKeys => Math.Max(0, (quota.BytesMax / 3 * 2) - quota.Used) / KeyTable.BytesPerKeyMax;

    /// <summary>Begins the table of a shard that has never had rows. Generated keys are always new, so theirs can wait.</summary>
    public void TrackEmpty(VChannel shard, CollectionSchema schema)
    {
        if (!schema.PrimaryKey.IsAutoId && !IsTracked(shard))
        {
            EndLoad(Track(shard, schema));
        }
    }

    /// <summary>Tracks the shards that were created within the replayed end of the log, and those that are still being created.</summary>
    /// <param name="collections">As read in this term, so one that is not created yet has no rows from an earlier term.</param>
    /// <param name="flushed">Collections with files. They need a load, because a repaired log can lack some of those rows.</param>
    public void Recover(
        PChannel channel, IEnumerable<LogMessage> replayed, IEnumerable<CollectionRecord> collections, IReadOnlySet<CollectionId> flushed)
    {
        foreach (var message in replayed)
        {
            if (message.Channel is { } shard && !flushed.Contains(shard.Collection))
            {
                if (message.Body is CreateCollectionBody { StartsEmpty: true } create)
                {
                    TrackEmpty(shard, create.Schema);
                }

                Record(shard, [message.Body], lastTick);
            }
        }

        foreach (var collection in collections.Where(c => c is { State: DdlState.Creating, Restored: null }))
        {
            foreach (var shard in collection.Channels.Where(shard => shard.PChannel == channel))
            {
                TrackEmpty(shard, collection.Schema);
            }
        }
    }

    /// <summary>Begins a table that receives the keys of all later appends.</summary>
    /// <param name="documentField">If given, the table has the names of documents too, and so tells which are new (S24).</param>
    public ShardKeys Track(VChannel shard, CollectionSchema schema, FieldId? documentField = null)
    {
        lock (_lock)
        {
            Evict(shard);
            var keys = new ShardKeys(shard, schema, documentField is { } id ? schema.Find(id) : null);
            _shards[shard] = keys;
            _memory.Add(keys.Table.Bytes);
            return keys;
        }
    }

    /// <param name="field">If given, the table must have the values of this field.</param>
    public bool IsTracked(VChannel shard, FieldId? field = null)
    {
        lock (_lock)
        {
            return _shards.TryGetValue(shard, out var keys) && (field is null || keys.Has(field.Value));
        }
    }

    /// <summary>Makes room for the keys of a load.</summary>
    public void Reserve(ShardKeys shard, long keys) => Change(shard, table => table.Reserve(keys));

    public void Load(ShardKeys shard, PartitionId partition, RowBatch rows) => Change(shard, table =>
    {
        table.Add(partition, rows.PrimaryKeyColumn, shard.TenantsOf(rows));
        if (shard.DocumentField is { } field)
        {
            table.Add(partition, Columns.FindOrDefault(rows, field), tenants: null);
        }
    });

    public void EndLoad(ShardKeys shard) => Change(shard, _ => shard.IsComplete = true);

    /// <summary>The table that should move to a file, or null while there is memory.</summary>
    public ShardKeys? FindOversized()
    {
        lock (_lock)
        {
            return FreeKeys > 0 ? null : _shards.Values.Where(s => s.Table.Count >= SpilledKeysMin).MaxBy(s => s.Table.Count);
        }
    }

    /// <summary>Moves the slots of a table to a file. The table answers and grows meanwhile. Calls must not overlap.</summary>
    public async Task SpillAsync(ShardKeys shard, IDisk disk, CancellationToken ct)
    {
        List<KeyRun> inputs = [];
        List<IDisposable> pins = [];
        var isTracked = Change(shard, table =>
        {
            inputs = table.Freeze();
            pins = inputs.ConvertAll(run => run.Pin());
        });
        if (!isTracked)
        {
            return;
        }

        try
        {
            var merged = await KeyRun.MergeAsync(inputs, disk, $"keys-{shard.Shard.PChannel.Name}", ct);
            if (!Change(shard, table => table.Replace(inputs, merged)))
            {
                merged.Dispose();
            }
        }
        finally
        {
            pins.ForEach(pin => pin.Dispose());
        }
    }

    public void Evict(VChannel shard)
    {
        lock (_lock)
        {
            if (_shards.Remove(shard, out var keys))
            {
                _memory.Add(-keys.Table.Bytes);
                keys.Table.Dispose();
            }
        }
    }

    public KeyCheck Check(VChannel shard, KeyClaim claim)
    {
        lock (_lock)
        {
            var isFree = FindComplete(shard) is { } keys && keys.Has(claim.Keys.Field) && keys.Table.FindSuspects(claim) is [];
            return new KeyCheck(isFree, lastTick);
        }
    }

    /// <summary>False only if it is certain that no row in the scope has one of the inserted keys.</summary>
    public bool MayBeTaken(VChannel shard, InsertBody insert, KeyScope scope)
    {
        lock (_lock)
        {
            var rows = insert.Rows;
            return FindComplete(shard) is not { } keys
                || keys.Table.FindSuspects(new(insert.Partition, rows.PrimaryKeyColumn, keys.TenantsOf(rows), scope)).Count > 0;
        }
    }

    /// <summary>The messages for the log: implied deletes lose their new keys, and are omitted if none is left.</summary>
    public ImmutableArray<MessageBody> Trim(VChannel shard, ImmutableArray<MessageBody> bodies)
    {
        lock (_lock)
        {
            var keys = FindComplete(shard);
            if (bodies is [CreateCollectionBody create])
            {
                // A repeated announcement can follow rows, and the next owner must not take it for the shard's beginning.
                return [create with { StartsEmpty = keys is { Table.IsEmpty: true } }];
            }

            if (keys is null)
            {
                return bodies;
            }

            var needed = ImmutableArray.CreateBuilder<MessageBody>(bodies.Length);
            foreach (var body in bodies)
            {
                if (body is not DeleteBody { IsImplied: true } implied)
                {
                    needed.Add(body);
                }
                else if (keys.Table.FindSuspects(new(implied.Partition, implied.Keys, null, KeyScope.OwnPartition)) is [_, ..] rows)
                {
                    needed.Add(rows.Count == implied.Keys.Count ? implied : implied with { Keys = implied.Keys.Take([.. rows]).Pack() });
                }
            }

            return needed.DrainToImmutable();
        }
    }

    /// <param name="tick">The commit tick of the append.</param>
    public void Record(VChannel shard, ImmutableArray<MessageBody> bodies, Timestamp tick)
    {
        lock (_lock)
        {
            lastTick = tick;
            if (!_shards.TryGetValue(shard, out var keys))
            {
                return;
            }

            foreach (var body in bodies)
            {
                switch (body)
                {
                    case InsertBody insert:
                        Load(keys, insert.Partition, insert.Rows);
                        break;
                    case DropPartitionBody { Partition.IsPart: true }:
                        Evict(shard); // The keys of a failed import would all be suspects when it is repeated.
                        break;
                    case DropPartitionBody drop:
                        keys.Table.Drop(drop.Partition);
                        break;
                    case DropCollectionBody:
                        Evict(shard);
                        break;
                }
            }
        }
    }

    public void Dispose()
    {
        lock (_lock)
        {
            _shards.Keys.ToList().ForEach(Evict);
            _memory.Dispose();
        }
    }

    private ShardKeys? FindComplete(VChannel shard) => _shards.GetValueOrDefault(shard) is { IsComplete: true } keys ? keys : null;

    /// <returns>False if the table has been evicted, and so was not changed.</returns>
    private bool Change(ShardKeys keys, Action<KeyTable> change)
    {
        lock (_lock)
        {
            if (_shards.GetValueOrDefault(keys.Shard) != keys)
            {
                return false;
            }

            var before = keys.Table.Bytes;
            change(keys.Table);
            _memory.Add(keys.Table.Bytes - before);
            return true;
        }
    }

    /// <summary>Guarded by the lock of its <see cref="KeyOwners"/>.</summary>
    internal sealed class ShardKeys(VChannel shard, CollectionSchema schema, FieldSchema? documentField)
    {
        public VChannel Shard => shard;

        public KeyTable Table { get; } = new();

        /// <summary>False while the table is being loaded.</summary>
        public bool IsComplete { get; set; }

        public FieldSchema? DocumentField => documentField;

        public bool Has(FieldId field) => field == schema.PrimaryKey.Id || field == documentField?.Id;

        public Column? TenantsOf(RowBatch rows) => schema.PartitionKey is { } field ? rows.Find(field.Id) : null;
    }
}
