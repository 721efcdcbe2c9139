using System.Runtime.CompilerServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Segments.Keys;

/// <summary>
/// The keys of a collection and their owners, from its files and from its log above the checkpoints. It needs no query node and no flush.
/// It reads the keys of one segment at a time.
/// </summary>
/// <param name="at">The timestamp as of which rows expire, and up to which the log is read.</param>
internal sealed class StoredKeys(IObjectStore objects, CatalogSnapshot snapshot, CollectionRecord collection, Timestamp at)
{
    /// <summary>The parts of running imports are included.</summary>
    private readonly HashSet<PartitionId> _partitions =
        [.. collection.Partitions.Where(p => p.State is DdlState.Created or DdlState.Importing).Select(p => p.Id)];

    private readonly Timestamp _expired = TimeToLive.ExpiredAt(collection, at);

    public CollectionRecord Collection => collection;

    public IEnumerable<SegmentRecord> Segments => SegmentsIn(SegmentState.Flushed);

    public IEnumerable<SegmentRecord> GrowingSegments => SegmentsIn(SegmentState.Growing);

    /// <summary>Runs <paramref name="read"/>, and again if a compaction or a truncation of the log removes its input meanwhile.</summary>
    /// <param name="at">Granted before this call, so the catalog knows every partition that had rows then.</param>
    public static async ValueTask<T> ReadAsync<T>(
        IObjectStore objects, CatalogView view, CollectionId id, Timestamp at, Func<StoredKeys, ValueTask<T>> read, CancellationToken ct)
    {
        var snapshot = await view.RefreshAsync(ct);
        while (snapshot.FindCollection(id) is { State: DdlState.Created } collection)
        {
            try
            {
                return await read(new StoredKeys(objects, snapshot, collection, at));
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.NotFound)
            {
                var inputs = InputsOf(snapshot, collection);
                snapshot = await view.RefreshAsync(ct);
                if (!inputs.Except(InputsOf(snapshot, collection)).Any())
                {
                    throw;
                }
            }
        }

        throw MiniMilvusException.NotFound(ErrorReason.CollectionNotFound, $"collection not found: {id} was dropped");
    }

    /// <summary>Whether a segment can have a key of the range. Null stands for any key.</summary>
    public static bool MayHave(SegmentRecord segment, KeyRange? keys) => keys is null || segment.Keys is null || keys.Meets(segment.Keys);

    /// <summary>The keys and tenants of all rows of a segment, deleted ones included.</summary>
    public async ValueTask<(Column Keys, Column? Tenants)> ReadAsync(SegmentRecord segment, CancellationToken ct)
    {
        var reader = await SegmentReader.OpenAsync(objects, segment.ManifestPath, ct);
        return (await reader.ReadColumnAsync(reader.Manifest.PrimaryKey, ct), await ReadTenantsAsync(reader, ct));
    }

    /// <summary>The inserts and deletes of a shard that its files may lack. The log must have been asked for a tick.</summary>
    public async IAsyncEnumerable<LogMessage> ReadUnflushedAsync(
        ILogReader log, VChannel shard, [EnumeratorCancellation] CancellationToken ct)
    {
        await foreach (var next in log.ReadAsync(shard.PChannel, snapshot.CheckpointOf(shard)?.Position ?? LogPosition.Beginning, ct))
        {
            if (next.Message is { } message && message.Channel == shard
                && (message.Body is DeleteBody || (message.Body is InsertBody insert && _partitions.Contains(insert.Partition))))
            {
                yield return message;
            }

            if (next.Reached >= at)
            {
                yield break;
            }
        }
    }

    /// <summary>The keys of a segment, with the rows dropped that have expired or that a delete file removes.</summary>
    public async ValueTask<KeptRows> OpenAsync(SegmentRecord segment, CancellationToken ct)
    {
        var rows = await KeptRows.OpenAsync(objects, segment, ct);
        foreach (var file in snapshot.DeleteFilesOf(segment.Channel).Values.Where(file => CompactionPlanner.Concerns(file, segment)))
        {
            rows.DropDeleted(await DeleteFile.ReadAsync(objects, file, ct));
        }

        for (var row = 0; row < rows.Count; row++)
        {
            if (rows.TickOf(row) <= _expired.Value)
            {
                rows.Drop(row);
            }
        }

        return rows;
    }

    /// <summary>The rows of the keys in the given segments, and their ticks. Deletes that are only in the log are not applied.</summary>
    public async ValueTask<List<(KeyedRow Row, Timestamp Tick)>> FindAsync(
        IEnumerable<SegmentRecord> segments, Column keys, CancellationToken ct)
    {
        var found = new List<(KeyedRow, Timestamp)>();
        var (wanted, range) = (new WantedKeys(keys), KeyRange.Of(keys));
        foreach (var segment in segments.Where(segment => MayHave(segment, range)))
        {
            var reader = await SegmentReader.OpenAsync(objects, segment.ManifestPath, ct);
            var rows = wanted.RowsIn(await reader.ReadColumnAsync(reader.Manifest.PrimaryKey, ct));
            if (rows.Length == 0)
            {
                continue;
            }

            var live = await OpenAsync(segment, ct);
            var tenants = await ReadTenantsAsync(reader, ct);
            foreach (var row in rows.Where(live.IsKept))
            {
                var owner = RowOwner.Of(segment.Partition, tenants, row);
                found.Add((new KeyedRow(RowBatch.KeyOf(live.Keys, row), owner), new Timestamp(live.TickOf(row))));
            }
        }

        return found;
    }

    /// <summary>The live rows of the keys in a shard. A row that is both in a file and in the log is returned twice.</summary>
    public async ValueTask<List<KeyedRow>> FindLiveAsync(ILogReader log, VChannel shard, Column keys, CancellationToken ct)
    {
        var rows = await FindAsync(Segments.Where(segment => segment.Channel == shard), keys, ct);
        var wanted = new WantedKeys(keys);
        await foreach (var message in ReadUnflushedAsync(log, shard, ct))
        {
            if (message.Body is DeleteBody delete)
            {
                var deleted = wanted.RowsIn(delete.Keys).Select(row => RowBatch.KeyOf(delete.Keys, row)).ToHashSet();
                var before = delete.BeforeIn(message);
                rows.RemoveAll(r => r.Tick < before && deleted.Contains(r.Row.Key) && delete.Partition.Covers(r.Row.Owner.Partition));
            }
            else if (message.Body is InsertBody insert && message.CommitTick > _expired)
            {
                var tenants = TenantsOf(insert);
                rows.AddRange(wanted.RowsIn(insert.Rows.PrimaryKeyColumn).Select(
                    row => (new KeyedRow(insert.Rows.KeyAt(row), RowOwner.Of(insert.Partition, tenants, row)), message.CommitTick)));
            }
        }

        return rows.ConvertAll(found => found.Row);
    }

    private static IEnumerable<object?> InputsOf(CatalogSnapshot snapshot, CollectionRecord collection) =>
    [
        .. snapshot.SegmentsOf(collection.Id).Values.Where(s => s.State == SegmentState.Flushed).Select(s => s.ManifestPath),
        .. collection.Channels.SelectMany(shard => snapshot.DeleteFilesOf(shard).Values).Select(file => file.Path),
        .. collection.Channels.Select(shard => (shard, snapshot.CheckpointOf(shard)?.Position)),
    ];

    private IEnumerable<SegmentRecord> SegmentsIn(SegmentState state) =>
        snapshot.SegmentsOf(collection.Id).Values.Where(segment => segment.State == state && _partitions.Contains(segment.Partition));

    private Column? TenantsOf(InsertBody insert) => collection.Schema.PartitionKey is { } field ? insert.Rows.Find(field.Id) : null;

    private async ValueTask<Column?> ReadTenantsAsync(SegmentReader reader, CancellationToken ct) =>
        collection.Schema.PartitionKey is { } field ? await reader.ReadColumnAsync(field.Id, ct) : null;

    private sealed class WantedKeys(Column keys)
    {
        private readonly KeyBloomFilter _filter = new(keys.KeyHashes);
        private readonly HashSet<PrimaryKey> _keys = [.. Enumerable.Range(0, keys.Count).Select(row => RowBatch.KeyOf(keys, row))];

        public int[] RowsIn(Column other) => Array.FindAll(_filter.Candidates(other), row => _keys.Contains(RowBatch.KeyOf(other, row)));
    }
}
