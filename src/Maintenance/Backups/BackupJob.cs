using System.Collections.Immutable;
using System.Globalization;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;
using MiniMilvus.Segments;
using MiniMilvus.Segments.Backups;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Checksums;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Woodpecker.Inspection;

namespace MiniMilvus.Maintenance.Backups;

/// <summary>
/// Writes a snapshot of a collection at one tick as new segments, followed by the manifest that lists them. The server keeps running: if
/// compaction, log truncation or garbage collection removes data that is being read, the backup restarts from a newer catalog revision.
/// </summary>
/// <param name="logs">The logs of the source.</param>
/// <param name="source">The segments and delete files of the source.</param>
/// <param name="metadata">Reads all metadata of the source; returns null if it is unavailable.</param>
/// <param name="target">An empty store that receives the backup.</param>
/// <param name="time">The clock.</param>
/// <param name="freshBytesMax">How many bytes of rows from the log are buffered before a segment of the backup is written.</param>
public sealed class BackupJob(
    LogInspector logs, IObjectStore source, Func<CancellationToken, ValueTask<MetaRange?>> metadata, IObjectStore target, TimeProvider time,
    long freshBytesMax = BackupJob.FreshBytesMax)
{
    public const long FreshBytesMax = 64L << 20;
    private const int AttemptsMax = 20;

    public async Task<BackupManifest> RunAsync(string database, string name, BackupPoint point, CancellationToken ct)
    {
        try
        {
            return await AttemptAsync(database, name, point, ct);
        }
        catch (MiniMilvusException e) when (e.Kind is ErrorKind.Corrupted or ErrorKind.NotFound
            && e.Reason is not (ErrorReason.CollectionNotFound or ErrorReason.DatabaseNotFound))
        {
            throw new MiniMilvusException(e.Kind, e.Reason,
                $"{e.Message}; if data is damaged, `minimilvus repair segments` or `minimilvus repair log` saves the rest", e);
        }
    }

    private async Task<BackupManifest> AttemptAsync(string database, string name, BackupPoint point, CancellationToken ct)
    {
        var staged = new StagedFiles(source, target);
        for (var attempt = 1; ; attempt++)
        {
            var seen = 0L;
            try
            {
                var cut = await CollectionCut.OpenAsync(logs, staged, LookAsync, (database, name), point, time.GetUtcNow(), ct);
                return await WriteAsync(cut, staged, attempt, ct);
            }
            catch (MiniMilvusException e) when (attempt < AttemptsMax && seen > 0 && e.Reason != ErrorReason.DiskFull
                && e.Kind is ErrorKind.NotFound or ErrorKind.Corrupted or ErrorKind.Unavailable)
            {
                if ((await CatalogAsync(ct)).Revision == seen)
                {
                    throw;
                }

                await foreach (var half in target.ListAsync(ObjectPaths.SegmentsRoot, ct))
                {
                    await target.DeleteAsync(half.Key, ct);
                }
            }

            async ValueTask<CatalogSnapshot> LookAsync(CancellationToken token)
            {
                var catalog = await CatalogAsync(token);
                seen = catalog.Revision;
                return catalog;
            }
        }
    }

    private async Task<BackupManifest> WriteAsync(CollectionCut cut, StagedFiles staged, int attempt, CancellationToken ct)
    {
        var collection = cut.Collection;
        var segments = ImmutableArray.CreateBuilder<BackupSegment>();
        var highest = 0L;
        // The log first: it moves on while large segments are copied.
        await foreach (var fresh in cut.FreshAsync(freshBytesMax, ct))
        {
            var rows = fresh.Rows();
            if (rows.Columns.FirstOrDefault(c => collection.Schema.Find(c.Field) is null) is { } newer)
            {
                throw MiniMilvusException.Unavailable(
                    $"collection '{collection.Name}': field {newer.Field} was added during the backup");
            }

            Seen(rows.PrimaryKeyColumn);
            await AddAsync(
                SegmentWriter.WriteAsync(target, Origin(fresh.Channel, fresh.Partition, fresh.Start, fresh.End), rows, fresh.Ticks, ct));
        }

        await (attempt > 1 ? staged.UpdateAsync(cut.Catalog, collection, ct) : Task.CompletedTask);
        await foreach (var (segment, reader, ticks, rows) in cut.SealedAsync(ct))
        {
            var origin = Origin(segment.Channel, segment.Partition, segment.Start, segment.End);
            ImmutableArray<FieldId> fields = [.. reader.Manifest.Files.Select(f => f.Field).Where(f => f != FieldId.Timestamp)];
            await AddAsync(SegmentWriter.WriteAsync(target, origin, reader.Manifest.PrimaryKey, fields, async (field, token) =>
            {
                var column = await reader.ReadColumnAsync(field, token);
                return Seen(rows is null ? column : column.Take(rows));
            }, ticks, ct));
        }

        await staged.RetainAsync([], ct);
        var manifest = new BackupManifest
        {
            Collection = collection, Tick = cut.Tick, TakenAt = time.GetUtcNow(), Shards = cut.Shards,
            Segments = segments.ToImmutable(),
                HighestAutoId = highest,
        };
        await target.PutAsync(BackupManifest.Key, new System.Buffers.ReadOnlySequence<byte>(manifest.Encode()), PutCondition.Always, ct);
        return manifest;

        SegmentOrigin Origin(VChannel channel, PartitionId partition, LogPosition start, LogPosition end) =>
            new(new SegmentId(segments.Count + 1), collection.Id, partition, channel, collection.Schema.Version, Term.None, attempt, start,
                end);

        async ValueTask AddAsync(ValueTask<(SegmentManifest, string)> writing)
        {
            var (written, path) = await writing;
            segments.Add(new BackupSegment(
                path, Crc32C.Of(written.Encode()), written.Channel, written.Partition, written.Rows, written.MinTick, written.MaxTick));
        }

        Column Seen(Column column)
        {
            if (column.Field == collection.Schema.PrimaryKey.Id && collection.Schema.PrimaryKey.IsAutoId)
            {
                highest = Math.Max(highest, HighestOf(column));
            }

            return column;
        }
    }

    /// <summary>
    /// Without the keys of the upper half, which users gave: no key is generated above them, and those that are would be forgotten below.
    /// </summary>
    private static long HighestOf(Column keys)
    {
        var highest = 0L;
        for (var row = 0; row < keys.Count; row++)
        {
            var key = RowBatch.KeyOf(keys, row);
            // Generated texts are numbers, and no other text can be met again.
            var number = keys is ScalarColumn<long>
                ? key.Number
                : long.TryParse(key.Text, NumberStyles.None, CultureInfo.InvariantCulture, out var parsed)
                ? parsed
                : 0;
            highest = number <= AutoIdProperties.AboveMax ? Math.Max(highest, number) : highest;
        }

        return highest;
    }

    private async ValueTask<CatalogSnapshot> CatalogAsync(CancellationToken ct) =>
        CatalogSnapshot.Of(
            await metadata(ct) ?? throw MiniMilvusException.Unavailable("cannot list collections without metadata"));
}
