using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Woodpecker.Inspection;

namespace MiniMilvus.Maintenance.Doctor;

/// <summary>The last erasure in a collection, and the places that may still hold its rows (D4).</summary>
internal sealed record ErasedRows(CollectionId Collection, Timestamp At, IReadOnlyList<string> Places)
{
    public static async Task<List<ErasedRows>> FindAsync(
        Deployment deployment, CatalogSnapshot catalog, IReadOnlyList<LogInspection> logs, CancellationToken ct)
    {
        var requests = catalog.Compactions.Values.ToLookup(request => request.Collection);
        var oldestWrites = new Dictionary<string, Timestamp>();
        var erasures = new List<ErasedRows>();
        foreach (var collection in catalog.Collections.Values)
        {
            var at = requests[collection.Id].Where(request => request.IsErasure).Select(request => request.RequestedAt)
                .Concat((collection.DroppedPartitions ?? []).Select(partition => partition.DroppedAt)).DefaultIfEmpty().Max();
            if (at == Timestamp.Zero)
            {
                continue;
            }

            var places = new List<string>();
            if (collection.Channels.Any(shard => catalog.PendingErasuresOf(shard, requests[collection.Id]).Any()))
            {
                places.Add("segments that await their compaction");
            }

            if (await HasFormerSegmentAsync(deployment, catalog, collection, at, ct))
            {
                places.Add("replaced segments that await their deletion");
            }

            foreach (var log in logs.Where(log => collection.Channels.Any(shard => shard.PChannel.Name == log.Name)))
            {
                if (!oldestWrites.TryGetValue(log.Name, out var oldest))
                {
                    oldest = oldestWrites[log.Name] = await FindOldestWriteAsync(deployment.Logs, log, ct);
                }

                if (oldest <= at)
                {
                    places.Add($"log {log.Name} (see its truncation)");
                }
            }

            erasures.Add(new ErasedRows(collection.Id, at, places));
        }

        return erasures;
    }

    /// <summary>A record can outlive its files, so the store is asked.</summary>
    private static ValueTask<bool> HasFormerSegmentAsync(
        Deployment deployment, CatalogSnapshot catalog, CollectionRecord collection, Timestamp at, CancellationToken ct) =>
        catalog.SegmentsOf(collection.Id).Values
            .Where(segment => segment.ManifestPath.Length > 0 && segment.MinTick <= at && segment.PurgedUntil < at)
            .Where(segment => segment.State != SegmentState.Flushed || collection.Partitions.All(p => p.Id != segment.Partition))
            .ToAsyncEnumerable()
            .AnyAsync(async (segment, token) => await deployment.Store.HeadAsync(segment.ManifestPath, token) is not null, ct);

    /// <summary>Truncated entries count until their segment is deleted. A damaged block may hold anything.</summary>
    private static async Task<Timestamp> FindOldestWriteAsync(LogInspector inspector, LogInspection log, CancellationToken ct)
    {
        foreach (var segment in log.Segments.Where(segment => segment.FileBytes is not null))
        {
            await foreach (var block in inspector.ScanAsync(log, segment, log.Confirmed, payloads: true, ct))
            {
                if (block.Verdict == BlockVerdict.Damaged)
                {
                    return Timestamp.Zero;
                }

                var messages = block.Entries.Select(entry => MessageCodec.Decode(entry.Bytes, entry.Position));
                if (messages.FirstOrDefault(message => message.Body is InsertBody or DeleteBody) is { } write)
                {
                    return write.TimeTick;
                }
            }
        }

        return Timestamp.Max;
    }
}
