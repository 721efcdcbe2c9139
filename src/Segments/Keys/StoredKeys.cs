using System.Runtime.CompilerServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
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

    /// <summary>The keys, tenants and given fields of all rows of a segment, deleted ones included.</summary>
    public async ValueTask<RowBatch> ReadAsync(SegmentRecord segment, FieldId?[] fields, CancellationToken ct)
    {
        var reader = await SegmentReader.OpenAsync(objects, segment.ManifestPath, ct);
        return await reader.ReadFieldsAsync(field => field == collection.Schema.PartitionKey?.Id || fields.Contains(field), null, ct);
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
    private async ValueTask<KeptRows> OpenAsync(SegmentRecord segment, CancellationToken ct)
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

    /// <summary>The live rows of a shard that have one of the values. A row that is in a file and in the log is returned twice.</summary>
    /// <param name="values">Primary keys, or the names of documents.</param>
    /// <param name="version">The field of the rows' versions, if they are wanted.</param>
    public async ValueTask<List<KeyedRow>> FindLiveAsync(
        ILogReader log, VChannel shard, Column values, FieldSchema? version, CancellationToken ct)
    {
        var (wanted, field) = (new WantedKeys(values), collection.Schema.Find(values.Field)!);
        var range = field.IsPrimaryKey ? KeyRange.Of(values) : null;
        var found = new List<(KeyedRow Row, Timestamp Tick)>();
        foreach (var segment in Segments.Where(s => s.Channel == shard && (range is null || s.Keys is null || range.Meets(s.Keys))))
        {
            var stored = await ReadAsync(segment, [field.Id, version?.Id], ct);
            if (Match(segment.Partition, stored) is [_, ..] matches)
            {
                var live = await OpenAsync(segment, ct);
                found.AddRange(matches.Where(m => live.IsKept(m.Index)).Select(m => (m.Row, new Timestamp(live.TickOf(m.Index)))));
            }
        }

        await foreach (var message in ReadUnflushedAsync(log, shard, ct))
        {
            if (message.Body is DeleteBody delete && found.Count > 0)
            {
                var deleted = Enumerable.Range(0, delete.Keys.Count).Select(row => RowBatch.KeyOf(delete.Keys, row)).ToHashSet();
                var before = delete.BeforeIn(message);
                found.RemoveAll(r => r.Tick < before && deleted.Contains(r.Row.Key) && delete.Partition.Covers(r.Row.Owner.Partition));
            }
            else if (message.Body is InsertBody insert && message.CommitTick > _expired)
            {
                found.AddRange(Match(insert.Partition, insert.Rows).Select(match => (match.Row, message.CommitTick)));
            }
        }

        return found.ConvertAll(match => match.Row);

        (int Index, KeyedRow Row)[] Match(PartitionId partition, RowBatch rows)
        {
            var names = Columns.FindOrDefault(rows, field);
            var tenants = collection.Schema.PartitionKey is { } key ? rows.Find(key.Id) : null;
            var versions = version is null ? null : Columns.FindOrDefault(rows, version);
            return Array.ConvertAll(wanted.RowsIn(names), row => (row, new KeyedRow(rows.KeyAt(row), RowOwner.Of(partition, tenants, row))
            {
                Document = RowBatch.KeyOf(names, row),
                Version = versions is null ? 0 : RowBatch.KeyOf(versions, row).Number,
            }));
        }
    }

    private static IEnumerable<object?> InputsOf(CatalogSnapshot snapshot, CollectionRecord collection) =>
    [
        .. snapshot.SegmentsOf(collection.Id).Values.Where(s => s.State == SegmentState.Flushed).Select(s => s.ManifestPath),
        .. collection.Channels.SelectMany(shard => snapshot.DeleteFilesOf(shard).Values).Select(file => file.Path),
        .. collection.Channels.Select(shard => (shard, snapshot.CheckpointOf(shard)?.Position)),
    ];

    private IEnumerable<SegmentRecord> SegmentsIn(SegmentState state) =>
        snapshot.SegmentsOf(collection.Id).Values.Where(segment => segment.State == state && _partitions.Contains(segment.Partition));

    private sealed class WantedKeys(Column keys)
    {
        private readonly KeyBloomFilter _filter = new(keys.KeyHashes);
        private readonly HashSet<PrimaryKey> _keys = [.. Enumerable.Range(0, keys.Count).Select(row => RowBatch.KeyOf(keys, row))];

        public int[] RowsIn(Column other) => Array.FindAll(_filter.Candidates(other), row => _keys.Contains(RowBatch.KeyOf(other, row)));
    }
}
