using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Maintenance.Backups;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Woodpecker.Inspection;

namespace MiniMilvus.Maintenance.History;

/// <summary>
/// Finds the writes of one key in the log, the delete files and the segments of its shard, at one revision of the catalog. It holds one
/// transaction, one delete file, or the keys and ticks of one segment at a time.
/// </summary>
internal sealed class KeyScan(BackupSource source, CatalogSnapshot catalog, VChannel shard, PrimaryKey key, int writesMax)
{
    private readonly EncodedKey _encodedKey = EncodedKey.Of(key);
    private readonly HashSet<PartitionId> _loggedDrops = [];
    private bool _sawCreation;

    public KeyWrites Writes { get; private set; } = new(writesMax);

    /// <inheritdoc cref="RowHistory.LogStart"/>
    public (LogPosition Position, Timestamp Tick)? LogStart { get; private set; }

    /// <summary>The tick of the last message that was read from the log.</summary>
    public Timestamp LastTick { get; private set; }

    public List<string> Losses { get; } = [];

    public List<string> Damage { get; } = [.. source.Gaps];

    public bool HasGaps => Losses.Count > 0 || Damage.Count > 0;

    /// <summary>Whether the log was read from the creation of the shard.</summary>
    public bool IsLogComplete => _sawCreation && !HasGaps;

    public IEnumerable<SegmentRecord> Segments => catalog.SegmentsOf(shard.Collection).Values.Where(segment => segment.Channel == shard);

    /// <summary>Includes the entries below the truncation point that have not been deleted yet.</summary>
    /// <exception cref="MiniMilvusException">Unavailable: a running server has deleted entries that were needed.</exception>
    public async Task ReadLogAsync(LogInspection log, CancellationToken ct)
    {
        var needed = log.TruncatedUntil ?? throw MiniMilvusException.Unavailable(
            $"log '{log.Name}': expected its start position in the metadata, found no record of it");
        var from = log.Segments.Where(s => s.State is not null).Select(s => new LogPosition(s.Number, 0)).Append(needed).Min();
        var replay = new LogReplay(source.Logs, log);
        await foreach (var (message, resumed, problem) in replay.ReadAsync(from, LogPosition.Max, ct))
        {
            if (message is not null)
            {
                LogStart ??= (message.Position, message.CommitTick);
                LastTick = message.CommitTick;
                if (message.Channel == shard)
                {
                    Take(message);
                }
            }
            else if (resumed <= needed || (problem is not null && replay.WasOvertaken && await IsIntactAsync(log, needed, ct)))
            {
                ForgetLog();
            }
            else if (problem is not null)
            {
                Damage.Add(problem);
            }
            else if (LogStart is not null)
            {
                Losses.Add($"a repair discarded entries of the log before {resumed}, which may have changed this key");
            }
        }
    }

    /// <exception cref="MiniMilvusException">Unavailable: a running server has replaced a file.</exception>
    public async Task ReadFilesAsync(CancellationToken ct)
    {
        // Deletes come first, so that deleted rows need not be kept beyond the limit.
        foreach (var file in catalog.DeleteFilesOf(shard).Values.Where(file => MayHaveKey(file.Keys)))
        {
            await RecordDamageAsync(file.Path, () => ReadDeletesAsync(file, ct), ct);
        }

        foreach (var segment in Segments.Where(segment => segment.State == SegmentState.Flushed && MayHaveKey(segment.Keys)))
        {
            await RecordDamageAsync(segment.ManifestPath, () => ReadSegmentAsync(segment, ct), ct);
        }
    }

    /// <summary>Adds the drops that only the catalog records.</summary>
    public void AddDrops(CollectionRecord collection)
    {
        foreach (var dropped in (collection.DroppedPartitions ?? []).Where(partition => !_loggedDrops.Contains(partition.Id)))
        {
            Writes.AddDrop(dropped.DroppedAt, dropped.Id, position: null);
        }
    }

    private void Take(LogMessage message)
    {
        switch (message.Body)
        {
            case CreateCollectionBody:
                _sawCreation = true;
                break;
            case InsertBody insert:
                foreach (var _ in RowsWithKey(insert.Rows.PrimaryKeyColumn))
                {
                    Writes.AddInsert(message.CommitTick, insert.Partition, message.Position, FindGrowingSegment(message, insert));
                }

                break;
            case DeleteBody delete when RowsWithKey(delete.Keys).Any():
                Writes.AddDelete(message.CommitTick, delete.Partition, message.Position, delete.BeforeIn(message));
                break;
            case DropPartitionBody { Partition.IsPart: false } drop:
                _loggedDrops.Add(drop.Partition);
                Writes.AddDrop(message.CommitTick, drop.Partition, message.Position);
                break;
        }
    }

    /// <summary>Returns null if a replay would skip the insert, because its segment has been flushed (S5).</summary>
    private RowPlace? FindGrowingSegment(LogMessage message, InsertBody insert)
    {
        var segment = catalog.FindSegment(insert.Collection, insert.Segment);
        var isFlushed = segment is { State: not SegmentState.Growing } && !segment.EndsBefore(message);
        return isFlushed || message.Position < catalog.CheckpointOf(shard)?.Position ? null : new RowPlace(insert.Segment, IsGrowing: true);
    }

    /// <summary>Truncated entries may vanish in any order. The history starts after the gap, and the files supply the rest.</summary>
    private void ForgetLog()
    {
        Writes = new KeyWrites(writesMax);
        LogStart = null;
        _sawCreation = false;
        _loggedDrops.Clear();
    }

    private async Task<bool> IsIntactAsync(LogInspection log, LogPosition from, CancellationToken ct)
    {
        var gap = await RetainedLog.ReadAsync(source.Logs, log, from, ct).FirstOrDefaultAsync(stretch => stretch.IsGap, ct);
        if (gap?.Kind == StretchKind.Unneeded)
        {
            throw MiniMilvusException.Unavailable($"log '{log.Name}': expected entries from {from} on, found them truncated");
        }

        return gap is null;
    }

    private async Task ReadDeletesAsync(DeleteFileRecord file, CancellationToken ct)
    {
        var batch = await DeleteFile.ReadAsync(source.Files, file, ct);
        var until = file.Inherited?.Until ?? Timestamp.Max; // F1
        foreach (var row in RowsWithKey(batch.Keys).Where(row => batch.TickOf(row) <= until))
        {
            Writes.AddDelete(batch.TickOf(row), new PartitionId(batch.Partitions.Span[row]), position: null, batch.BeforeOf(row));
        }
    }

    private async Task ReadSegmentAsync(SegmentRecord segment, CancellationToken ct)
    {
        var reader = await SegmentReader.OpenAsync(source.Files, segment.ManifestPath, ct);
        if (reader.Manifest.Segment != segment.StoredId || reader.Manifest.Rows != segment.Rows)
        {
            throw MiniMilvusException.Corrupted($"{segment.ManifestPath}: expected {segment.Rows} rows of segment {segment.Id}, "
                + $"found {reader.Manifest.Rows} of segment {reader.Manifest.Segment}");
        }

        var rows = RowsWithKey(await reader.ReadColumnAsync(reader.Manifest.PrimaryKey, ct)).ToList();
        if (rows.Count == 0)
        {
            return;
        }

        var ticks = await reader.ReadTicksAsync(ct);
        foreach (var tick in rows.Select(row => new Timestamp((ulong)ticks.Span[row])).Where(tick => tick <= segment.RowsUntil))
        {
            Writes.AddInsert(tick, segment.Partition, position: null, new RowPlace(segment.Id, IsGrowing: false));
        }
    }

    private async Task RecordDamageAsync(string path, Func<Task> read, CancellationToken ct)
    {
        try
        {
            await read();
        }
        catch (MiniMilvusException e) when (e.Kind is ErrorKind.Corrupted or ErrorKind.NotFound)
        {
            await source.RequireInUseAsync(path, e, ct);
            Damage.Add(e.Message);
        }
    }

    private bool MayHaveKey(KeyRange? range) => range is null || range.Meets(new KeyRange(key.Number, key.Number));

    private IEnumerable<int> RowsWithKey(Column keys) =>
        Enumerable.Range(0, keys.Count).Where(row => EncodedKey.Of(keys, row).CompareTo(_encodedKey) == 0);
}
