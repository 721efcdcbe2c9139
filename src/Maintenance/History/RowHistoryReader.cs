using System.Globalization;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Maintenance.Backups;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Maintenance.History;

/// <summary>
/// Reconstructs the history of a primary key. The log has the recent writes with their positions. Segments and delete files have the
/// ticks of older ones, until a compaction purges them. It only reads, so the server may be running or stopped.
/// </summary>
/// <param name="writesMax">How many writes of the key are held in memory.</param>
internal sealed class RowHistoryReader(BackupSource source, TimeProvider time, int writesMax = 100_000)
{
    private const int AttemptsMax = 3;

    /// <param name="name">The collection's name or an alias.</param>
    /// <exception cref="MiniMilvusException">NotFound: no such collection; Invalid: the key is not of its type; Unavailable: an outage, or
    /// the server kept replacing what was being read.</exception>
    public async Task<RowHistory> ReadAsync(string database, string name, string key, CancellationToken ct)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return await ReadOnceAsync(database, name, key, ct);
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Unavailable && attempt < AttemptsMax)
            {
                continue; // A newer catalog does not need the files and entries that the server has deleted.
            }
        }
    }

    private async Task<RowHistory> ReadOnceAsync(string database, string name, string keyText, CancellationToken ct)
    {
        var metadata = await source.ReadMetadataAsync(ct);
        var catalog = CatalogSnapshot.Of(metadata);
        var collection = BackupRun.Find(catalog, (database, name));
        var key = ParseKey(collection, keyText);
        var shard = collection.Channels[key.ShardAmong(collection.Channels.Length)];

        var scan = new KeyScan(source, catalog, shard, key, writesMax);
        await scan.ReadLogAsync(await source.Logs.InspectAsync(shard.PChannel.Name, metadata, ct), ct);
        await scan.ReadFilesAsync(ct);

        // The log may have rows of partitions and imports that began after the first read of the catalog.
        var latest = CatalogSnapshot.Of(await source.ReadMetadataAsync(ct));
        if (latest.FindCollection(collection.Id) is not { State: DdlState.Created } current)
        {
            throw MiniMilvusException.Unavailable($"collection '{name}' was dropped while it was read");
        }

        scan.AddDrops(current);
        var purgedUntil = PurgedUntil(current, scan);
        var timeline = new RowTimeline(
            current,
            [.. latest.Imports.Values.Where(import => import.Collection == current.Id)],
            rowsKnownAfter: scan.HasGaps || scan.Writes.OmittedUntil > Timestamp.Zero ? Timestamp.Max : purgedUntil,
            purgedExpiredUntil: scan.Segments.Select(segment => segment.ExpiredUntil).DefaultIfEmpty().Max());
        Replay(current, scan, timeline, ct);

        var unloggedUntil = scan.LogStart?.Tick ?? Timestamp.Max;
        if (current.Restored is not null)
        {
            unloggedUntil = Timestamp.Later(unloggedUntil, ForkedAt(current));
        }

        var lostRows = timeline.Rows.Where(row => row.Places.Count == 0 && scan.Damage.Count == 0);
        return new RowHistory(current, shard, key)
        {
            LogStart = scan.LogStart,
            CompleteAfter = Timestamp.Later(purgedUntil < unloggedUntil ? purgedUntil : unloggedUntil, scan.Writes.OmittedUntil),
            IsShortened = scan.Writes.OmittedUntil > Timestamp.Zero,
            Changes = timeline.Changes,
            Current = [.. timeline.Rows.Where(row => row.Places.Count > 0)],
            Losses = [.. scan.Losses, .. lostRows.Select(row => $"the row of entry {row.Position} was not deleted, but no segment has it")],
            Damage = scan.Damage,
        };
    }

    private void Replay(CollectionRecord collection, KeyScan scan, RowTimeline timeline, CancellationToken ct)
    {
        foreach (var transaction in scan.Writes.InOrder.GroupBy(write => write.Tick))
        {
            ct.ThrowIfCancellationRequested();
            foreach (var write in transaction.Where(write => !timeline.Exists(write.Partition)))
            {
                write.Places.RemoveAll(place => place.IsGrowing); // A drop discards the partition's growing segments.
            }

            timeline.Apply(transaction.Key, [.. transaction]);
        }

        // Rows continue to expire while the log is idle, and the server's timestamps may be ahead of this clock.
        var now = scan.Segments.Select(segment => Timestamp.Later(segment.MaxTick, segment.PurgedUntil))
            .Append(scan.LastTick)
            .Append(CollectionHistory.LastChangeOf(collection))
            .Append(Timestamp.FromUnixMilliseconds(time.GetUtcNow().ToUnixTimeMilliseconds()))
            .Max();
        timeline.AdvanceTo(now);
    }

    /// <summary>Rows that were deleted, expired or dropped up to this timestamp may have left no trace (Q7, F5).</summary>
    private static Timestamp PurgedUntil(CollectionRecord collection, KeyScan scan)
    {
        if (scan.IsLogComplete && collection.Restored is null)
        {
            return Timestamp.Zero;
        }

        return scan.Segments.Select(segment => segment.PurgedUntil)
            .Concat((collection.DroppedPartitions ?? []).Select(partition => partition.DroppedAt))
            .Append(collection.RowsDroppedAt)
            .Append(ForkedAt(collection))
            .Max();
    }

    /// <summary>Zero unless the collection is a fork, which inherits neither dropped partitions nor the log of its source.</summary>
    private static Timestamp ForkedAt(CollectionRecord collection) => collection.Restored is null ? Timestamp.Zero : collection.CreatedAt;

    private static PrimaryKey ParseKey(CollectionRecord collection, string text)
    {
        var field = collection.Schema.PrimaryKey;
        if (field.Type != DataType.Int64)
        {
            return new PrimaryKey(text);
        }

        return long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
            ? new PrimaryKey(number)
            : throw MiniMilvusException.Invalid($"--key: expected a 64-bit integer for field '{field.Name}', found '{text}'");
    }
}
