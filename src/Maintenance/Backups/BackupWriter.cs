using System.Globalization;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Segments;
using MiniMilvus.Segments.Backups;
using MiniMilvus.Storage.Checksums;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Maintenance.Backups;

/// <summary>Writes one attempt at the backup of a collection: its rows as new segments, and then the manifest that lists them.</summary>
internal sealed class BackupWriter(CollectionRecord collection, IObjectStore target, int attempt)
{
    private readonly List<BackupSegment> _segments = [];
    private long _highest;

    public IObjectStore Target => target;

    public async Task AddAsync(FreshRows fresh, CancellationToken ct)
    {
        var rows = fresh.Rows();
        if (rows.Columns.FirstOrDefault(c => collection.Schema.Find(c.Field) is null) is { } newer)
        {
            throw MiniMilvusException.Unavailable($"collection '{collection.Name}': field {newer.Field} was added during the backup");
        }

        Observe(rows.PrimaryKeyColumn);
        var origin = Origin(fresh.Channel, fresh.Partition, fresh.Start, fresh.End);
        var stored = new RowBatch(rows.PrimaryKeyColumn.Field, rows.Columns.RemoveAll(column => !IsStored(column.Field)));
        Add(await SegmentWriter.WriteAsync(target, origin, stored, fresh.Ticks, ct));
    }

    public async Task AddAsync(SealedRows source, CancellationToken ct)
    {
        var (segment, fields, readColumn, ticks, rows) = source;
        var origin = Origin(segment.Channel, segment.Partition, segment.Start, segment.End);
        Add(await SegmentWriter.WriteAsync(target, origin, source.Keys.Field, [.. fields.Where(IsStored)], async (field, token) =>
        {
            var column = await readColumn(field, token);
            return Observe(rows is null ? column : column.Take(rows));
        }, ticks, ct));
    }

    public async Task<BackupManifest> FinishAsync(CollectionCut cut, DateTimeOffset now, CancellationToken ct)
    {
        var manifest = new BackupManifest
        {
            Collection = collection,
            Tick = cut.Tick,
            TakenAt = now,
            Shards = cut.ShardsOf(collection),
            Segments = [.. _segments],
            HighestAutoId = _highest,
            Gaps = [.. cut.GapsOf(collection)],
        };
        await target.PutAsync(BackupManifest.Key, new(manifest.Encode()), PutCondition.Always, ct);
        return manifest;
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

    /// <summary>The ticks are passed separately, and the server that restores the rows computes their function outputs.</summary>
    private bool IsStored(FieldId field) => field != FieldId.Timestamp && !collection.Schema.IsFunctionOutput(field);

    private SegmentOrigin Origin(VChannel channel, PartitionId partition, LogPosition start, LogPosition end) =>
        new(new SegmentId(_segments.Count + 1), collection.Id, partition, channel, collection.Schema.Version, Term.None, attempt, start,
            end);

    private void Add((SegmentManifest Manifest, string Path) file)
    {
        var written = file.Manifest;
        _segments.Add(new BackupSegment(
            file.Path, Crc32C.Of(written.Encode()), written.Channel, written.Partition, written.Rows, written.MinTick, written.MaxTick)
        {
            Bytes = written.Bytes,
        });
    }

    private Column Observe(Column column)
    {
        if (column.Field == collection.Schema.PrimaryKey.Id && collection.Schema.PrimaryKey.IsAutoId)
        {
            _highest = Math.Max(_highest, HighestOf(column));
        }

        return column;
    }
}
