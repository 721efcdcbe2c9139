using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Segments;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Proxy.Writes;

/// <summary>
/// The live keys of a collection as its files have them after a flush. It needs no query node, so it works while the collection is not
/// loaded. It reads one segment's keys at a time.
/// </summary>
internal sealed class FlushedKeys(IObjectStore objects, CatalogSnapshot snapshot, CollectionRecord collection, Timestamp flushedAt)
{
    public CollectionRecord Collection => collection;

    /// <summary>The files have every write up to this timestamp.</summary>
    public Timestamp FlushedAt => flushedAt;

    /// <summary>Those of running imports included.</summary>
    public IEnumerable<SegmentRecord> Segments
    {
        get
        {
            var partitions = KeyReader.WithHiddenParts(collection).Select(p => p.Id).ToHashSet();
            return snapshot.SegmentsOf(collection.Id).Values
                .Where(s => s.State == SegmentState.Flushed && partitions.Contains(s.Partition));
        }
    }

    /// <summary>Flushes the collection and runs <paramref name="read"/>, again if a compaction removes its files meanwhile.</summary>
    public static async ValueTask<T> ReadAsync<T>(
        IObjectStore objects, IStreamingClient streaming, CatalogView view, CollectionRecord collection,
        Func<FlushedKeys, ValueTask<T>> read, CancellationToken ct)
    {
        var flushes = await Task.WhenAll(collection.Channels.Select(
            shard => streaming.AppendRepeatableAsync(shard, [new ManualFlushBody(collection.Id, [])], ct).AsTask()));
        var flushedAt = flushes.Min(flush => flush.Tick);
        for (var snapshot = view.Current; ;)
        {
            var current = Catalog.Require(snapshot, collection.Database, collection.Id);
            if (!current.Channels.All(shard => snapshot.CheckpointOf(shard)?.Tick >= flushedAt))
            {
                snapshot = await view.ChangedAsync(snapshot.Revision, ct);
                continue;
            }

            try
            {
                return await read(new FlushedKeys(objects, snapshot, current, flushedAt));
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.NotFound)
            {
                var files = FilesOf(snapshot, current);
                snapshot = await view.RefreshAsync(ct);
                if (!files.Except(FilesOf(snapshot, current)).Any())
                {
                    throw;
                }
            }
        }
    }

    /// <summary>Whether a segment can have a key of the range. Null stands for any key.</summary>
    public static bool MayHave(SegmentRecord segment, KeyRange? keys) => keys is null || segment.Keys is null || keys.Meets(segment.Keys);

    /// <summary>The keys of a segment, with the rows dropped that are deleted or expired.</summary>
    public async ValueTask<KeptRows> OpenAsync(SegmentRecord segment, CancellationToken ct)
    {
        var rows = await KeptRows.OpenAsync(objects, segment, ct);
        foreach (var file in snapshot.DeleteFilesOf(segment.Channel).Values.Where(file => CompactionPlanner.Concerns(file, segment)))
        {
            rows.DropDeleted(await DeleteFile.ReadAsync(objects, file, ct));
        }

        var expired = TimeToLive.ExpiredAt(collection, flushedAt);
        for (var row = 0; row < rows.Count; row++)
        {
            if (rows.TickOf(row) <= expired.Value)
            {
                rows.Drop(row);
            }
        }

        return rows;
    }

    /// <summary>All live rows of the keys in the given segments.</summary>
    public async ValueTask<List<KeyedRow>> FindAsync(IEnumerable<SegmentRecord> segments, Column keys, CancellationToken ct)
    {
        var found = new List<KeyedRow>();
        var wanted = KeyColumns.KeysOf(keys).ToHashSet();
        var filter = new KeyBloomFilter(keys.KeyHashes);
        foreach (var segment in segments)
        {
            var live = await OpenAsync(segment, ct);
            var rows = filter.Candidates(live.Keys)
                .Where(row => live.IsKept(row) && wanted.Contains(RowBatch.KeyOf(live.Keys, row))).ToList();
            var tenants = rows.Count > 0 && collection.Schema.PartitionKey is { } field
                ? await live.Reader.ReadColumnAsync(field.Id, ct)
                : null;
            found.AddRange(rows.Select(row => new KeyedRow(RowBatch.KeyOf(live.Keys, row), tenants?.ValueAt(row) ?? FilterValue.Null)));
        }

        return found;
    }

    private static IEnumerable<string> FilesOf(CatalogSnapshot snapshot, CollectionRecord collection) =>
        snapshot.SegmentsOf(collection.Id).Values.Where(s => s.State == SegmentState.Flushed).Select(s => s.ManifestPath)
            .Concat(collection.Channels.SelectMany(shard => snapshot.DeleteFilesOf(shard).Values).Select(file => file.Path));
}
