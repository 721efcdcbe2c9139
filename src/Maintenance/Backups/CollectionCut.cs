using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Maintenance.Recovery;
using MiniMilvus.Segments;
using MiniMilvus.Segments.Backups;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Woodpecker.Inspection;

namespace MiniMilvus.Maintenance.Backups;

/// <summary>Reads one column of a segment, with all its rows.</summary>
internal delegate ValueTask<Column> ColumnSource(FieldId field, CancellationToken ct);

/// <summary>Rows of a sealed segment that are there at the tick of a cut.</summary>
/// <param name="Rows">Null = all.</param>
internal sealed record SealedRows(
    SegmentRecord Segment, IEnumerable<FieldId> Fields, ColumnSource ReadColumnAsync, ReadOnlyMemory<long> Ticks, int[]? Rows)
{
    /// <summary>The keys of all rows of the segment.</summary>
    public required Column Keys { get; init; }
}

/// <summary>
/// A snapshot of some collections at one tick and one catalog revision: sealed segments, delete files, and the log after the checkpoints.
/// It is read-only and works whether or not the server is running. Each log is read twice, however many collections share it: first to find
/// its end and its deletes, then up to the same end for its rows, so both passes exclude a transaction that becomes durable between them.
/// Memory holds the deleted keys and the keys, ticks and one column of one segment, or all of a damaged one.
/// </summary>
internal sealed class CollectionCut
{
    private readonly BackupSource _source;
    private readonly CatalogSnapshot _catalog;
    private readonly List<(LogInspection Log, LogPosition From)> _sources = [];
    private readonly Dictionary<PChannel, LogPosition> _until = [];
    private readonly Dictionary<VChannel, (CollectionRecord Collection, DeletesAtTick Deleted)> _shards = [];
    private readonly HashSet<(CollectionId Collection, string Text)> _gaps = [];

    private CollectionCut(BackupSource source, CatalogSnapshot catalog, List<CollectionRecord> collections) =>
        (_source, _catalog, Collections) = (source, catalog, collections);

    /// <summary>As they were at the tick.</summary>
    public List<CollectionRecord> Collections { get; private set; }

    public CatalogSnapshot Catalog => _catalog;

    public Timestamp Tick { get; private set; }

    public ImmutableArray<BackupShard> ShardsOf(CollectionRecord collection) =>
        [.. collection.Channels.Select(c => new BackupShard(c, _until[c.PChannel]))];

    /// <summary>Describes the damage that has been skipped so far.</summary>
    public IEnumerable<string> GapsOf(CollectionRecord collection) =>
        _source.Gaps.Concat(_gaps.Where(gap => gap.Collection == collection.Id).Select(gap => gap.Text));

    /// <exception cref="MiniMilvusException"> Invalid: the point lies where nothing tells any more, or not yet, what was there; NotFound:
    /// no such entry; Unavailable: an outage, or the server has deleted data of this revision. </exception>
    public static async ValueTask<CollectionCut> OpenAsync(
        BackupSource source, Func<CatalogSnapshot, List<CollectionRecord>> select, BackupPoint point, DateTimeOffset now,
        CancellationToken ct)
    {
        // A write can depend on the catalog, like an insert into a new partition, and the catalog on a write, like the drop of a
        // partition whose rows were copied. So the tick is chosen around the read of the catalog (D8):
        //
        //   earlier catalog ──► earlier tick ──► CATALOG ──► later tick ──► later catalog
        //
        // The later tick fits if the catalog has not changed by then. The earlier one fits once it is raised to the catalog's last change,
        // unless that change has left no timestamp.
        var known = await source.ReadMetadataAsync(ct);
        var earlier = CatalogSnapshot.Of(known);
        var selected = select(earlier);
        var earlierTick = await source.LastTickAsync(await source.InspectAsync(selected, known, ct), ct);
        var catalog = CatalogSnapshot.Of(known = await source.ReadMetadataAsync(ct));
        var cut = new CollectionCut(source, catalog, select(catalog));
        var inspected = await source.InspectAsync(cut.Collections, known, ct);
        var laterTick = await source.LastTickAsync(inspected, ct);
        var later = await source.ReadMetadataAsync(ct);
        var logged = DefinitionsIn(later).SequenceEqual(DefinitionsIn(known)) ? Timestamp.Later(earlierTick, laterTick)
            : HasRemovals(selected, earlier, catalog) ? throw MiniMilvusException.Unavailable("collections or aliases keep being dropped")
            : ChangesIn(catalog).Append(earlierTick).Max();
        foreach (var (log, begin) in (await source.InspectAsync(cut.Collections, later, ct)).Zip(inspected.Select(l => l.TruncatedUntil)))
        {
            var shards = cut.Collections.SelectMany(c => c.Channels).Where(c => c.PChannel.Name == log.Name);
            cut._sources.Add((log, shards.Min(c => catalog.CheckpointOf(c)?.Position ?? begin!.Value)));
        }

        cut.Tick = await cut.FindTickAsync(point, logged, now, ct);
        var knownFrom = cut.Collections.Select(HistoryStartOf).DefaultIfEmpty().Max();
        if (cut.Tick < knownFrom)
        {
            throw Refused(cut.Tick, $"at or above {Text(knownFrom)}, when the collection was truncated or altered");
        }

        cut.Collections = cut.Collections.ConvertAll(collection => CollectionHistory.At(collection, cut.Tick));
        // The cut ends at the last stored tick, but rows continue to expire while the log is idle.
        var readAt = point switch
        {
            BackupPoint.AtTick given => given.Tick,
            BackupPoint.Latest => Timestamp.Later(cut.Tick, Timestamp.FromUnixMilliseconds(now.ToUnixTimeMilliseconds())),
            _ => cut.Tick,
        };
        foreach (var collection in cut.Collections)
        {
            var deleted = new DeletesAtTick(cut.Tick, TimeToLive.ExpiredAt(collection, readAt));
            collection.Channels.ToList().ForEach(channel => cut._shards[channel] = (collection, deleted));
        }

        await cut.ReadDeletesAsync(ct);
        return cut;
    }

    /// <summary>Segment by segment; those without a row at the tick are left out.</summary>
    public async Task ReadSealedAsync(CollectionRecord collection, Func<SealedRows, Task> take, CancellationToken ct)
    {
        var deleted = _shards[collection.Channels[0]].Deleted;
        foreach (var segment in _catalog.SegmentsOf(collection.Id).Values
            .Where(s => s.State == SegmentState.Flushed && s.MinTick <= Tick && Has(collection, s.Partition)))
        {
            try
            {
                var reader = await SegmentReader.OpenAsync(_source.Files, segment.ManifestPath, ct);
                if (reader.Manifest.Segment != segment.StoredId || reader.Manifest.Rows != segment.Rows)
                {
                    throw MiniMilvusException.Corrupted($"{segment.ManifestPath}: expected {segment.Rows} rows of segment {segment.Id}, "
                        + $"found {reader.Manifest.Rows} of segment {reader.Manifest.Segment}");
                }

                var fields = reader.Manifest.Files.Select(file => file.Field);
                await TakeAsync(segment, fields, reader.ReadColumnAsync, await reader.ReadTicksAsync(ct));
            }
            catch (MiniMilvusException e) when (e.Kind is ErrorKind.Corrupted or ErrorKind.NotFound)
            {
                await _source.RequireInUseAsync(segment.ManifestPath, e, ct);
                var recovered = await new SegmentRecovery(_catalog, collection.Schema, _source.Files, LogOf(segment.Channel))
                    .ReadAsync(segment, ct);
                if (recovered.LostRows > 0)
                {
                    await _source.RequireInUseAsync(segment.ManifestPath, e, ct);
                    AddGap(collection.Id, $"up to {recovered.LostRows} rows are missing", e);
                }

                if (recovered.Rows is var (rows, ticks))
                {
                    await TakeAsync(segment, rows.Columns.Select(column => column.Field), (field, _) => new(rows.Find(field)!), ticks);
                }
            }
        }

        async Task TakeAsync(SegmentRecord segment, IEnumerable<FieldId> fields, ColumnSource readColumn, ReadOnlyMemory<long> ticks)
        {
            var keys = await readColumn(collection.Schema.PrimaryKey.Id, ct);
            var rows = deleted.RowsLeft(segment.Partition, keys, ticks.Span, segment.RowsUntil.Value);
            if (rows is not { Length: 0 })
            {
                var ticksLeft = rows is null ? ticks : rows.Select(r => ticks.Span[r]).ToArray();
                await take(new SealedRows(segment, fields, readColumn, ticksLeft, rows) { Keys = keys });
            }
        }
    }

    /// <summary>Rows that no sealed segment has, of one partition of one shard each.</summary>
    /// <param name="bytesMax">So much is held at once; one message may be larger.</param>
    public async IAsyncEnumerable<FreshRows> FreshAsync(long bytesMax, [EnumeratorCancellation] CancellationToken ct)
    {
        var (held, heldBytes) = (new Dictionary<(VChannel, PartitionId, int), FreshRows>(), 0L);
        var checkpoints = _shards.Keys.ToDictionary(c => c, c => _catalog.CheckpointOf(c)?.Position ?? LogPosition.Beginning);
        foreach (var (log, from) in _sources)
        {
            var (until, read) = (_until[new PChannel(log.Name)], from);
            await foreach (var message in MessagesAsync(log, from, until, ct))
            {
                read = message.Position.Next;
                // A replay skips what is persisted (S5). Below a shard's checkpoint all is, also in segments that are forgotten by now;
                // the log is read from the lowest checkpoint of its shards.
                if (message.Body is not InsertBody insert || message.CommitTick > Tick
                    || (_catalog.FindSegment(insert.Collection, insert.Segment) is { State: not SegmentState.Growing } persisted
                        && !persisted.EndsBefore(message))
                    || message.Position < checkpoints[message.Channel!.Value]
                    || !Has(_shards[message.Channel.Value].Collection, insert.Partition))
                {
                    continue;
                }

                var ticks = new long[insert.Rows.Count];
                Array.Fill(ticks, (long)message.CommitTick.Value);
                var left = _shards[message.Channel.Value].Deleted.RowsLeft(insert.Partition, insert.Rows.PrimaryKeyColumn, ticks);
                if (left is not { Length: 0 })
                {
                    // One schema version per segment: padding older rows with null vectors would exceed bytesMax.
                    var key = (message.Channel!.Value, insert.Partition, insert.SchemaVersion);
                    held.TryAdd(key, new FreshRows(key.Value, key.Partition, message.Position));
                    var rows = left is null ? insert.Rows : insert.Rows.Take(left);
                    held[key].Add(rows, message.CommitTick, message.Position);
                    heldBytes += rows.Bytes;
                }

                if (heldBytes >= bytesMax)
                {
                    var largest = held.MaxBy(h => h.Value.Bytes);
                    held.Remove(largest.Key);
                    heldBytes -= largest.Value.Bytes;
                    yield return largest.Value;
                }
            }

            if (read < until)
            {
                throw MiniMilvusException.Unavailable(
                    $"log '{log.Name}': expected entries up to {until} again, found them up to {read}: it was truncated during the backup");
            }
        }

        foreach (var rest in held.Values)
        {
            yield return rest;
        }
    }

    // A record of cluster version 1 shows a truncation only by the age of its default partition.
    private static Timestamp HistoryStartOf(CollectionRecord collection) => Timestamp.Later(
        collection.RowsDroppedAt,
        CollectionHistory.DroppedAfter(collection, collection.RowsDroppedAt).Concat(collection.Partitions)
            .Where(p => p.State == DdlState.Created).Select(p => p.CreatedAt).DefaultIfEmpty().Min());

    private static IEnumerable<Timestamp> ChangesIn(CatalogSnapshot catalog) => catalog.Collections.Values
        .Where(c => c.State == DdlState.Created)
        .SelectMany(c => FormerName.LossesOf(c).Append(CollectionHistory.LastChangeOf(c)).Append(c.UpdatedAt))
        .Concat(catalog.Aliases.Values.Select(alias => alias.CreatedAt));

    private static IEnumerable<(string Key, long Revision)> DefinitionsIn(MetaRange metadata) => metadata.Entries
        .Where(entry => CatalogKeys.KindOf(entry.Key) is CatalogKeyKind.Collection or CatalogKeyKind.Alias)
        .Select(entry => (entry.Key, entry.ModRevision));

    private static bool HasRemovals(List<CollectionRecord> selected, CatalogSnapshot before, CatalogSnapshot after) =>
        selected.Exists(c => after.FindCollection(c.Id)?.State != DdlState.Created)
        || before.Aliases.Any(alias => !after.Aliases.ContainsKey(alias.Key) && selected.Exists(c => c.Id == alias.Value.Collection));

    private StoredLog LogOf(VChannel shard) => new(_source.Logs, _sources.Find(source => source.Log.Name == shard.PChannel.Name).Log);

    private void AddGap(CollectionId collection, string effect, MiniMilvusException damage) =>
        _gaps.Add((collection, $"{effect}: {damage.Message}"));

    private async ValueTask<Timestamp> FindTickAsync(BackupPoint point, Timestamp logged, DateTimeOffset now, CancellationToken ct)
    {
        var segments = Collections.SelectMany(c => _catalog.SegmentsOf(c.Id).Values).ToList();
        var latest = Collections.Select(CollectionHistory.LastChangeOf).Append(logged)
            .Concat(segments.Select(s => Timestamp.Later(s.MaxTick, s.PurgedUntil))).Max();
        foreach (var channel in Collections.SelectMany(c => c.Channels))
        {
            // After a repair, a delete file can be ahead of the log.
            latest = _catalog.DeleteFilesOf(channel).Values.Select(file => file.MaxTick).Append(latest)
                .Append(_catalog.CheckpointOf(channel)?.Tick ?? Timestamp.Zero).Max();
        }

        var tick = point switch
        {
            BackupPoint.AtTick given => given.Tick,
            BackupPoint.AtEntry entry => await BackupPoint.TickOfAsync(_source.Logs, LogOf(entry), entry.Position, ct),
            _ => latest,
        };
        var created = Collections.Select(c => c.CreatedAt).DefaultIfEmpty().Max();
        var purged = segments.Aggregate(Timestamp.Zero, (last, s) => Timestamp.Later(last, s.PurgedUntil));
        return tick > latest && tick.UnixMilliseconds > now.ToUnixTimeMilliseconds() && point is BackupPoint.AtTick
            ? throw Refused(tick, FormattableString.Invariant($"not after now ({now:yyyy-MM-dd'T'HH:mm:ss.fff'Z'})"))
            : tick < created ? throw Refused(tick, $"at or above {Text(created)}, when the collection was created")
            : tick < purged ? throw Refused(tick, $"at or above {Text(purged)}: compaction has removed the rows deleted before then (Q7)")
            : point is BackupPoint.AtTick && tick > latest ? latest : tick;
    }

    private LogInspection LogOf(BackupPoint.AtEntry entry) =>
        _sources.Where(s => s.Log.Name == (entry.Log ?? s.Log.Name)).ToList() is [var only]
            ? only.Log
            : throw MiniMilvusException.Invalid($"--at {(entry.Log is null ? "" : $"{entry.Log}@")}{entry.Position}: "
                + $"expected LOG@{entry.Position}, where LOG is {string.Join(" or ", _sources.Select(s => s.Log.Name))}");

    private async ValueTask ReadDeletesAsync(CancellationToken ct)
    {
        foreach (var (file, deleted) in _shards.SelectMany(s => _catalog.DeleteFilesOf(s.Key).Values, (s, f) => (f, s.Value.Deleted)))
        {
            if (await ReadDeleteFileAsync(file, ct) is { } batch)
            {
                deleted.Add(batch, file.Inherited?.Until ?? Timestamp.Max);
            }
        }

        foreach (var (log, from) in _sources)
        {
            var until = from;
            await foreach (var message in MessagesAsync(log, from, LogPosition.Max, ct))
            {
                if (message.TimeTick > Tick)
                {
                    break;
                }

                until = message.Position.Next;
                if (message.Body is DeleteBody delete)
                {
                    _shards[message.Channel!.Value].Deleted.Add(message, delete);
                }
            }

            _until[new PChannel(log.Name)] = until;
        }
    }

    /// <summary>Returns null if the deletes are lost.</summary>
    private async Task<DeleteBatch?> ReadDeleteFileAsync(DeleteFileRecord file, CancellationToken ct)
    {
        try
        {
            return await DeleteFile.ReadAsync(_source.Files, file, ct);
        }
        catch (MiniMilvusException e) when (e.Kind is ErrorKind.Corrupted or ErrorKind.NotFound)
        {
            var recovery = new DeleteRecovery(_catalog, _source.Files, LogOf(file.Channel));
            var recovered = await recovery.ReadAsync([file], ct);
            await _source.RequireInUseAsync(file.Path, e, ct);
            if (recovered is null && !recovery.IsObsolete(file))
            {
                AddGap(file.Collection, $"up to {file.Deletes} deletes are missing", e);
            }

            return recovered;
        }
    }

    /// <summary>The collections' messages, and those of the whole log (ticks), up to <paramref name="until"/>.</summary>
    private async IAsyncEnumerable<LogMessage> MessagesAsync(
        LogInspection log, LogPosition from, LogPosition until, [EnumeratorCancellation] CancellationToken ct)
    {
        var replay = new LogReplay(_source.Logs, log);
        await foreach (var (message, resumed, problem) in replay.ReadAsync(from, until, ct))
        {
            if (replay.WasOvertaken)
            {
                throw MiniMilvusException.Unavailable($"log '{log.Name}': expected entries from {from} on, found them truncated");
            }

            if (problem is not null)
            {
                _shards.Keys.Where(c => c.PChannel.Name == log.Name && !(_catalog.CheckpointOf(c)?.Position >= resumed)).ToList()
                    .ForEach(c => AddGap(c.Collection, "inserts or deletes may be missing", MiniMilvusException.Corrupted(problem)));
            }

            if (message?.Position >= until)
            {
                yield break;
            }

            if (message is not null && (message.Channel is not { } channel || _shards.ContainsKey(channel)))
            {
                yield return message;
            }
        }
    }

    private static bool Has(CollectionRecord collection, PartitionId partition) => collection.Partitions.Any(p => p.Id == partition);

    private static MiniMilvusException Refused(Timestamp tick, string expected) =>
        MiniMilvusException.Invalid($"--at {Text(tick)}: expected a point {expected}");

    private static string Text(Timestamp tick) => FormattableString.Invariant(
        $"tick {tick.Value} ({DateTimeOffset.FromUnixTimeMilliseconds(tick.UnixMilliseconds):yyyy-MM-dd'T'HH:mm:ss.fff'Z'})");
}
