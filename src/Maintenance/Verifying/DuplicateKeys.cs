using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Maintenance.Backups;

namespace MiniMilvus.Maintenance.Verifying;

/// <summary>
/// Counts the live rows that share their key with a newer row of their partition. Inserts stored such rows before 0.9.0 (S17). It reads
/// the rows that a backup would copy, and holds eight bytes for each row of one collection.
/// </summary>
internal sealed class DuplicateKeys(BackupSource source, TimeProvider time)
{
    private const int AttemptsMax = 3;

    /// <summary>The collections that have duplicates.</summary>
    /// <exception cref="MiniMilvusException">Unavailable: the server kept replacing what was being read.</exception>
    public async Task<List<(CollectionRecord Collection, long Rows)>> CountAsync(CancellationToken ct)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return await CountOnceAsync(ct);
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Unavailable && attempt < AttemptsMax)
            {
                continue; // A newer cut does not need the files that a compaction has removed.
            }
        }
    }

    private async Task<List<(CollectionRecord, long)>> CountOnceAsync(CancellationToken ct)
    {
        var cut = await CollectionCut.OpenAsync(source, catalog => [.. catalog.Collections.Values.Where(c => c.State == DdlState.Created)],
            new BackupPoint.Latest(), time.GetUtcNow(), ct);
        var hashesByCollection = cut.Collections.ToDictionary(collection => collection.Id, _ => new List<ulong>());
        await foreach (var fresh in cut.FreshAsync(bytesMax: 1, ct))
        {
            Add(hashesByCollection[fresh.Channel.Collection], fresh.Partition, fresh.Rows().PrimaryKeyColumn, rows: null);
        }

        var counts = new List<(CollectionRecord, long)>();
        foreach (var collection in cut.Collections)
        {
            var hashes = hashesByCollection[collection.Id];
            hashesByCollection.Remove(collection.Id);
            await cut.ReadSealedAsync(collection, live =>
            {
                Add(hashes, live.Segment.Partition, live.Keys, live.Rows);
                return Task.CompletedTask;
            }, ct);
            hashes.Sort();
            var duplicates = hashes.Zip(hashes.Skip(1)).LongCount(pair => pair.First == pair.Second);
            if (duplicates > 0)
            {
                counts.Add((collection, duplicates));
            }
        }

        return counts;
    }

    /// <param name="rows">Null for all.</param>
    private static void Add(List<ulong> hashes, PartitionId partition, Column keys, int[]? rows) =>
        hashes.AddRange((rows ?? Enumerable.Range(0, keys.Count)).Select(row => KeyHash.Of(keys, row, partition.Whole.Value)));
}
