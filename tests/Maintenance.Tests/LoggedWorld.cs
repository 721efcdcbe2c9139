using System.Buffers;
using System.Collections.Immutable;
using System.Text;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Maintenance.Backups;
using MiniMilvus.Maintenance.Repair;
using MiniMilvus.Maintenance.Verifying;
using MiniMilvus.Segments;
using MiniMilvus.Segments.Backups;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Woodpecker;
using MiniMilvus.Woodpecker.Inspection;

namespace MiniMilvus.Maintenance.Tests;

/// <summary>A row as a test thinks of it; its other columns follow from the key.</summary>
internal sealed record LoggedRow(long Key, ulong Tick)
{
    public string? Name { get; init; } = Key % 5 == 0 ? null : $"name of {Key}";
    public float Vector { get; init; } = Key / 8f;
}

/// <summary>
/// A log, in a folder or on objects, with one collection, and the files and records that a data node would have made of it, or others.
/// </summary>
internal sealed class LoggedWorld : IAsyncDisposable
{
    public static readonly PChannel PChannel = new("by-dev_0");
    public static readonly CollectionId Collection = new(1003);
    public static readonly PartitionId Partition = new(1004);
    private static readonly CancellationToken Never = CancellationToken.None;
    private static readonly FieldId Key = new(100);
    private static readonly WoodpeckerOptions Options = new() { DiskFreeBytesMin = 0, DiskUsedFractionMax = 1 };
    private static readonly VChannel Shard = VChannel.Of(PChannel, Collection, 0);
    private readonly TemporaryFolder _folder = new();
    private readonly MemoryMetaStore _meta = new(TimeProvider.System);
    private readonly MemoryObjectStore _bucket = new();
    private readonly bool _isLocal;
    private readonly IWoodpecker _log;
    private readonly Dictionary<SegmentId, (LogPosition Start, List<LoggedRow> Rows)> _rows = [];
    private readonly Dictionary<(LogPosition Entry, int At), long> _hurt = [];
    private ILogWriter? _writer;
    private IObjectStore? _objects;
    private ulong _tick = 1000;
    private long _id = 2000;
    private long _term = 1;

    private LoggedWorld(bool isLocal, bool compactsLog)
    {
        _isLocal = isLocal;
        _log = isLocal ? new LocalWoodpecker(new RealDisk(_folder.Path), _meta, Options, TimeProvider.System, NoStations.Instance, "writer")
            : new ObjectWoodpecker(
                _bucket, _meta, Options with { SyncIntervalMax = TimeSpan.Zero, CompactsSegments = compactsLog }, TimeProvider.System,
                NoStations.Instance, "writer");
    }

    /// <summary>Looks at the metadata before the comparison or the backup does; counts from 1.</summary>
    public Func<int, Task> BeforeLook { get; set; } = _ => Task.CompletedTask;

    /// <summary>When metadata has been looked at, by then as it was before this.</summary>
    public Func<int, Task> AfterLook { get; set; } = _ => Task.CompletedTask;

    public LogInspector Inspector => _isLocal
        ? new LogInspector(new ReadOnlyDisk(new RealDisk(_folder.Path)), MetadataAsync, LogConsumers.ConsumedOf)
        : new LogInspector(_bucket, MetadataAsync, Options, TimeProvider.System);

    public IObjectStore Objects => _objects!;

    public LogRepair Repair => new(Inspector, MetadataAsync, new RealDisk(_folder.Path));

    internal async Task<List<RepairStep>> PlanMetadataRepairAsync() =>
        await new MetadataRepair(new((await MetadataAsync(Never))!, Objects, null, _ => Inspector)).PlanAsync(Never);

    /// <summary>As of a log that lies in no folder.</summary>
    public LogRepair RepairOfBucket => new(Inspector, MetadataAsync, disk: null);

    /// <summary>Every entry of the log as it lies there.</summary>
    public async Task<List<LogMessage>> MessagesAsync()
    {
        var (log, messages) = (await Inspector.InspectAsync(PChannel.Name, Never), new List<LogMessage>());
        foreach (var segment in log.Segments)
        {
            messages.AddRange((await Inspector.BlocksAsync(log, segment, payloads: true, Never).ToListAsync(Never))
                .SelectMany(b => b.Entries).Select(e => MessageCodec.Decode(e.Bytes, e.Position)));
        }

        return messages;
    }

    /// <summary>As the catalog has it until its files are there.</summary>
    public Task RegisterAsync(SegmentId segment) => PutAsync(new SegmentRecord
    {
        Id = segment, Collection = Collection, Partition = Partition, Channel = Shard, State = SegmentState.Growing,
    });

    public static async Task<LoggedWorld> StartAsync(
        bool isLocal = true, bool isLoaded = false, string? secondsToLive = null, bool compactsLog = true)
    {
        var world = new LoggedWorld(isLocal, compactsLog);
        await world._log.CreateAsync(PChannel.Name, Never);
        world._writer = await world._log.OpenWriterAsync(PChannel.Name, new Term(1), Never);
        world._objects = isLocal ? await LocalObjectStore.OpenAsync(new RealDisk(world._folder.Path), "objects", Never) : world._bucket;
        await world.PutAsync(CatalogKeys.CollectionName("default", "logged"), CatalogCodec.Encode(Collection.Value));
        await world.PutAsync(CatalogKeys.Collection(Collection), CatalogCodec.Encode(new CollectionRecord
        {
            Id = Collection, Database = "default", Name = "logged", State = DdlState.Created, IsLoaded = isLoaded, Channels = [Shard],
                CreatedAt = default, UpdatedAt = default,
            Properties = secondsToLive is null
                ? ImmutableSortedDictionary<string, string>.Empty
                : ImmutableSortedDictionary<string, string>.Empty.Add(TimeToLive.Property, secondsToLive),
            Partitions = [new PartitionRecord(Partition, CollectionRecord.DefaultPartition, DdlState.Created, default)],
            Schema = new CollectionSchema
            {
                Name = "logged",
                Fields =
                [
                    new FieldSchema { Id = Key, Name = "id", Type = DataType.Int64, IsPrimaryKey = true },
                    new FieldSchema { Id = new FieldId(101), Name = "name", Type = DataType.VarChar, IsNullable = true },
                    new FieldSchema { Id = new FieldId(102), Name = "vector", Type = DataType.FloatVector, Dim = 4 },
                    new FieldSchema { Id = new FieldId(103), Name = "$meta", Type = DataType.Json, IsDynamic = true },
                ],
            },
        }));
        return world;
    }

    public async ValueTask DisposeAsync()
    {
        await _log.DisposeAsync();
        _meta.Dispose();
        _folder.Delete();
    }

    /// <summary>The log goes on in another segment.</summary>
    public async Task RollAsync()
    {
        await _writer!.DisposeAsync();
        _writer = await _log.OpenWriterAsync(PChannel.Name, new Term(++_term), Never);
    }

    /// <summary>Appends bodies, more than one as a transaction. The position of the first body, markers aside.</summary>
    public Task<LogPosition> AppendAsync(bool isCommitted, params MessageBody[] bodies) => AppendAsync(isCommitted, null, bodies);

    /// <param name="rollsBehind">After so many bodies the log goes on in another segment.</param>
    public async Task<LogPosition> AppendAsync(bool isCommitted, int? rollsBehind, params MessageBody[] bodies)
    {
        var (transaction, at) = (Timestamp.Zero, new List<LogPosition>());
        if (bodies.Length > 1)
        {
            transaction = new Timestamp(_tick + 1);
            await WriteAsync(new BeginTransactionBody(bodies.Length), transaction);
        }

        foreach (var body in bodies)
        {
            at.Add(await WriteAsync(body, transaction));
            await (at.Count == rollsBehind ? RollAsync() : Task.CompletedTask);
        }

        if (bodies.Length > 1)
        {
            await WriteAsync(isCommitted ? new CommitTransactionBody() : new RollbackTransactionBody(), transaction);
        }

        foreach (var insert in bodies.OfType<InsertBody>().Where(_ => isCommitted))
        {
            _rows[insert.Segment].Rows.AddRange(
                Enumerable.Range(0, insert.Rows.Count).Select(i => new LoggedRow(insert.Rows.KeyAt(i).Number, _tick)));
        }

        return at[0];
    }

    public async Task<SegmentId> BeginSegmentAsync()
    {
        var id = new SegmentId(_id++);
        _rows[id] = (await AppendAsync(true, new CreateSegmentBody(Collection, Partition, id, 1)), []);
        return id;
    }

    public static InsertBody Insert(SegmentId segment, params long[] keys) =>
        new(Collection, Partition, segment, 1, Rows([.. keys.Select(k => new LoggedRow(k, 0))]));

    public static DeleteBody Delete(params long[] keys) =>
        new(Collection, PartitionId.All, new ScalarColumn<long>(Key, DataType.Int64, keys));

    public Task<LogPosition> InsertAsync(SegmentId segment, params long[] keys) => AppendAsync(true, Insert(segment, keys));

    /// <summary>The Flush, the files, and the record.</summary>
    /// <param name="change">What the files are to hold instead.</param>
    public async Task<SegmentRecord> FlushAsync(SegmentId segment, Func<List<LoggedRow>, IEnumerable<LoggedRow>>? change = null)
    {
        var end = await AppendAsync(true, new FlushBody(Collection, segment));
        var (start, logged) = _rows[segment];
        List<LoggedRow> rows = [.. change?.Invoke(logged) ?? logged];
        var origin = new SegmentOrigin(segment, Collection, Partition, Shard, 1, new Term(1), _id++, start, end);
        var (manifest, path) = await SegmentWriter.WriteAsync(
            _objects!, origin, Rows(rows), rows.Select(r => (long)r.Tick).ToArray(), Never);
        var record = new SegmentRecord
        {
            Id = segment, Collection = Collection, Partition = Partition, Channel = Shard, State = SegmentState.Flushed,
                Rows = manifest.Rows, Bytes = manifest.Bytes,
            ManifestPath = path, Start = start, End = end, MinTick = manifest.MinTick, MaxTick = manifest.MaxTick,
        };
        await PutAsync(record);
        return record;
    }

    /// <summary>What a compaction leaves: one segment with the rows of the others, in tick order.</summary>
    /// <param name="change">Which of them, and what the files are to hold instead.</param>
    public async Task<SegmentRecord> CompactAsync(LogPosition deletesUntil, ulong purgedUntil,
        Func<IEnumerable<LoggedRow>, IEnumerable<LoggedRow>> change, params SegmentRecord[] inputs)
    {
        var (id, start, end) = (new SegmentId(_id++), inputs.Min(i => i.Start), inputs.Max(i => i.End));
        List<LoggedRow> rows = [.. change(inputs.SelectMany(i => _rows[i.Id].Rows).OrderBy(r => r.Tick))];
        _rows[id] = (start, rows);
        var origin = new SegmentOrigin(id, Collection, Partition, Shard, 1, new Term(1), id.Value, start, end);
        var (manifest, path) = await SegmentWriter.WriteAsync(
            _objects!, origin, Rows(rows), rows.Select(r => (long)r.Tick).ToArray(), Never);
        var record = inputs[0] with
        {
            Id = id, Rows = manifest.Rows, Bytes = manifest.Bytes, ManifestPath = path, Start = start, End = end,
                MinTick = manifest.MinTick, MaxTick = manifest.MaxTick,
            CompactedFrom = [.. inputs.Select(i => i.Id)], DeletesUntil = deletesUntil, PurgedUntil = new Timestamp(purgedUntil),
        };
        await PutAsync(record);
        foreach (var input in inputs)
        {
            await PutAsync(input with { State = SegmentState.Compacted, CompactedTo = id });
        }

        return record;
    }

    /// <summary>Another shard in the same log, of which nothing is persisted.</summary>
    public Task AddShardAsync() => ChangeAsync(
        record => record with { Channels = record.Channels.Add(VChannel.Of(PChannel, Collection, 1)) });

    public async Task ChangeAsync(Func<CollectionRecord, CollectionRecord> change)
    {
        var key = CatalogKeys.Collection(Collection);
        await PutAsync(key, CatalogCodec.Encode(change(CatalogCodec.Collection((await _meta.GetAsync(key, Never))!))));
    }

    /// <summary>Another field, and a row that has it.</summary>
    public async Task AddFieldAsync(long key)
    {
        var note = new FieldSchema { Id = new FieldId(104), Name = "note", Type = DataType.Int64, IsNullable = true };
        var at = CatalogKeys.Collection(Collection);
        var record = CatalogCodec.Collection((await _meta.GetAsync(at, Never))!);
        var schema = record.Schema with { Version = 2, Fields = record.Schema.Fields.Add(note) };
        await PutAsync(at, CatalogCodec.Encode(record with { Schema = schema }));
        var insert = Insert(await BeginSegmentAsync(), key);
        var column = new ScalarColumn<long>(note.Id, note.Type, new[] { key });
        await AppendAsync(true, insert with { SchemaVersion = 2, Rows = new RowBatch(Key, [.. insert.Rows.Columns, column]) });
    }

    public async Task ForgetAsync(SegmentRecord record) =>
        await _meta.TransactAsync([], [new MetaOperation.Delete(CatalogKeys.Segment(record.Collection, record.Id))], Never);

    public Task PutAsync(SegmentRecord record) => PutAsync(CatalogKeys.Segment(record.Collection, record.Id), CatalogCodec.Encode(record));

    public Task PutDeletesAsync(LogPosition from, LogPosition until, params (long Key, ulong Tick)[] deletes) =>
        PutDeletesAsync(from, until, null, deletes);

    /// <param name="matched">Null = as it was flushed; else it was merged.</param>
    public async Task PutDeletesAsync(LogPosition from, LogPosition until, long? matched, (long Key, ulong Tick)[] deletes)
    {
        var id = _id++;
        var path = ObjectPaths.DeleteFile(Collection, Shard, id);
        var batch = new DeleteBatch(
            Collection, from, until, new ScalarColumn<long>(Key, DataType.Int64, deletes.Select(d => d.Key).ToArray()),
            deletes.Select(d => (long)d.Tick).ToArray(),
            deletes.Select(_ => PartitionId.All.Value).ToArray());
        await DeleteFile.WriteAsync(_objects!, path, batch, Never);
        await PutAsync(CatalogKeys.DeleteFile(Collection, Shard, id),
            CatalogCodec.Encode(
                new DeleteFileRecord(id, Shard, Collection, path, deletes.Length, from, until, batch.MaxTick) { Matched = matched }));
    }

    /// <summary>To the end of the log as it is.</summary>
    public async Task<LogPosition> PutCheckpointAsync()
    {
        var end = _writer!.Confirmed;
        await PutAsync(
            CatalogKeys.Checkpoint(Shard), CatalogCodec.Encode(new ChannelCheckpoint(Shard, end, new Timestamp(_tick), new Term(1))));
        return end;
    }

    /// <summary>What becomes of a segment that is sealed: without rows it is dropped.</summary>
    public async Task FlushOrDropAsync(SegmentId segment)
    {
        if (_rows[segment].Rows.Count > 0)
        {
            await FlushAsync(segment);
            return;
        }

        var end = await AppendAsync(true, new FlushBody(Collection, segment));
        await PutAsync(
            new SegmentRecord
            {
                Id = segment, Collection = Collection, Partition = Partition, Channel = Shard, State = SegmentState.Dropped,
                Start = _rows[segment].Start, End = end
            });
    }

    public ulong Tick => _tick;

    public async Task CollectFirstLogSegmentAsync()
    {
        DeleteLog();
        await ForgetFirstLogSegmentAsync();
    }

    public void DeleteFirstLogSegment() => File.Delete(Directory.GetFiles(_folder.Path, "00000000.wal", SearchOption.AllDirectories)[0]);

    public async Task ForgetFirstLogSegmentAsync()
    {
        var record = (await _meta.RangeAsync("", Never)).Entries.First(e => e.Value.Span.IndexOf("lastEntry"u8) >= 0);
        await _meta.TransactAsync([], [new MetaOperation.Delete(record.Key)], Never);
    }

    /// <summary>As the collector of truncated segments does.</summary>
    public void DeleteLog()
    {
        foreach (var file in Directory.EnumerateFiles(_folder.Path, "*.wal", SearchOption.AllDirectories))
        {
            File.Delete(file);
        }
    }

    /// <summary>A real repair runs after the writer has exited. On Windows, its open file could prevent the replacement.</summary>
    public ValueTask ReleaseFilesAsync() => OperatingSystem.IsWindows() ? _writer!.DisposeAsync() : default;

    public Task TruncateAsync(LogPosition until) => _log.TruncateAsync(PChannel.Name, until, Never).AsTask();

    /// <summary>Flips a bit in two bytes of an entry's block, which no scan can restore, or flips them back. Needs a folder.</summary>
    public async Task HurtAsync(LogPosition entry, int at = 80)
    {
        if (!_hurt.Remove((entry, at), out var offset))
        {
            _hurt[(entry, at)] = offset = at + (await BlockOfAsync(entry)).Offset;
        }

        using var file = File.OpenHandle(
            Directory.EnumerateFiles(_folder.Path, $"{entry.Segment:D8}.wal", SearchOption.AllDirectories).Single(),
            FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        var two = new byte[2];
        RandomAccess.Read(file, two, offset);
        two[0] ^= 1;
        two[1] ^= 1;
        RandomAccess.Write(file, two, offset);
    }

    /// <summary>Damages the block that holds an entry. In a bucket, turn off log compaction, which could copy the block first.</summary>
    public async Task FlipAsync(LogPosition entry, bool inHeader)
    {
        var (at, key) = (inHeader ? 20 : 80, (await BlockOfAsync(entry)).Key);
        var bytes = key is null ? new byte[at + 2] : (await _bucket.GetAsync(key, Never)).ToArray();
        bytes[at] ^= 1;
        bytes[at + 1] ^= 1;
        await (key is null ? HurtAsync(entry, at) : _bucket.PutAsync(key, new(bytes), PutCondition.Always, Never).AsTask());
    }

    /// <summary>Records an earlier end of a finished segment, as <c>repair log --cut</c> did until 0.7.0.</summary>
    public async Task EndSegmentAsync(LogPosition end)
    {
        var records = (await _meta.RangeAsync("", Never)).Entries.Where(e => e.Value.Span.IndexOf("lastEntry"u8) >= 0);
        var stored = records.ElementAt((int)end.Segment);
        var record = System.Text.Json.Nodes.JsonNode.Parse(stored.Value.Span)!;
        record["lastEntry"] = end.Entry - 1;
        await PutAsync(stored.Key, Encoding.UTF8.GetBytes(record.ToJsonString()));
    }

    /// <summary>Recovers the active segment, as after a crash.</summary>
    public async Task TakeOverAsync() => _writer = await _log.OpenWriterAsync(PChannel.Name, new Term(++_term), Never);

    /// <summary>Reads the retained entries as a server does.</summary>
    public async Task<int> CountEntriesAsync() => await _log.ReadAsync(PChannel.Name, default, _writer!.Confirmed, Never).CountAsync();

    /// <summary>Stops the writer, applies <c>repair log</c>, starts the next writer, and returns what was lost.</summary>
    public async Task<List<LogLoss>> RepairLogAsync(bool cuts = false)
    {
        await _writer!.DisposeAsync();
        var repair = new LogRepair(Inspector, MetadataAsync, _isLocal ? new RealDisk(_folder.Path) : null) { Cuts = cuts };
        var losses = await repair.FindAsync(null, Never).ToListAsync();
        foreach (var loss in losses)
        {
            var source = await ReadForRepairAsync();
            await (_isLocal
                ? repair.RepairAsync(loss, Never).ToListAsync().AsTask()
                : RepairStep.ApplyAsync([await LogRepair.PlanAsync(source, loss, Never)], _meta, Objects, Never));
        }

        await RollAsync();
        return losses;
    }

    public async Task<RepairSource> ReadForRepairAsync() => new((await MetadataAsync(Never))!, Objects, null, _ => Inspector);

    public void Lose(SegmentRecord record) =>
        Directory.Delete(Path.Combine(_folder.Path, "objects", Path.GetDirectoryName(record.ManifestPath)!), recursive: true);

    public async Task<(LogVerifier Comparison, string[] Lines)> CompareAsync(long batchBytes = LogVerifier.BatchBytesMax)
    {
        var comparison = new LogVerifier(Inspector, new ReadOnlyObjectStore(_objects!), Look(), batchBytes);
        return (comparison, await comparison.RunAsync(Never).ToArrayAsync());
    }

    public async Task<BackupManifest> BackUpAsync(
        IObjectStore target, BackupPoint point, long freshBytesMax = 64L << 20, bool hasGaps = false)
    {
        var run = new BackupRun(NewSource(), TimeProvider.System) { FreshBytesMax = freshBytesMax };
        await run.RunAsync(catalog => [BackupRun.Find(catalog, ("default", "logged"))], _ => new(target), point, Never);
        var manifest = run.Finished.Values.Single().Manifest;
        Assert.Equal(hasGaps, !manifest.Gaps.IsEmpty);
        return manifest;
    }

    internal BackupSource NewSource() => new(Inspector, new ReadOnlyObjectStore(_objects!), Look());

    internal BackupRun NewBackupRun(Func<BackupManifest, Task> report) => new(NewSource(), TimeProvider.System) { Report = report };

    /// <summary>What a backup holds, row by row in the order that a restore inserts them.</summary>
    public static async Task<List<LoggedRow>> RestoredAsync(IObjectStore store, long batchBytes = 1 << 20)
    {
        var (reader, rows) = (await BackupReader.OpenAsync(store, Never), new List<LoggedRow>());
        await reader.VerifyAsync(Never);
        await foreach (var batch in reader.RowsAsync(reader.Manifest.Segments, batchBytes, Never))
        {
            var (names, vectors) = ((StringColumn)batch.Find(new FieldId(101))!, (FloatVectorColumn)batch.Find(new FieldId(102))!);
            var meta = (JsonColumn)batch.Find(new FieldId(103))!;
            for (var i = 0; i < batch.Count; i++)
            {
                var key = batch.KeyAt(i).Number;
                Assert.Equal($"{{\"k\":{key}}}", Encoding.UTF8.GetString(meta.Values.Span[i].Span));
                Assert.Equal([0.5f, float.NaN, vectors.Row(i)[2], -0f], vectors.Row(i).ToArray());
                rows.Add(new LoggedRow(key, 0) { Name = names.IsNull(i) ? null : names.Values.Span[i], Vector = vectors.Row(i)[2] });
            }
        }

        return rows;
    }

    private async Task<BlockInspection> BlockOfAsync(LogPosition entry)
    {
        var log = await Inspector.InspectAsync(PChannel.Name, Never);
        return await Inspector.BlocksAsync(log, log.Segments[(int)entry.Segment], payloads: true, Never)
            .FirstAsync(b => b.Entries.Any(e => e.Position == entry), Never);
    }

    private Func<CancellationToken, ValueTask<MetaRange?>> Look()
    {
        var looks = 0;
        return async ct =>
        {
            await BeforeLook(++looks);
            var found = await MetadataAsync(ct);
            await AfterLook(looks);
            return found;
        };
    }

    private static RowBatch Rows(IReadOnlyList<LoggedRow> rows) => new(Key,
    [
        new ScalarColumn<long>(Key, DataType.Int64, rows.Select(r => r.Key).ToArray()),
        new StringColumn(new FieldId(101), rows.Select(r => r.Name ?? "").ToArray(), [.. rows.Select(r => r.Name is not null)]),
        new FloatVectorColumn(new FieldId(102), 4, rows.SelectMany(r => new[] { 0.5f, float.NaN, r.Vector, -0f }).ToArray()),
        new JsonColumn(new FieldId(103), rows.Select(r => (ReadOnlyMemory<byte>)Encoding.UTF8.GetBytes($"{{\"k\":{r.Key}}}")).ToArray()),
    ]);

    public async Task<LogPosition> WriteAsync(MessageBody body, Timestamp transaction)
    {
        var bytes = new ArrayBufferWriter<byte>();
        MessageCodec.Encode(
            new LogMessage
            {
                Term = new Term(1), TimeTick = new Timestamp(++_tick), Transaction = transaction, Channel = Shard, Body = body
            }, bytes);
        var pending = await _writer!.EnqueueAsync(bytes.WrittenMemory, Never);
        await pending.Durable;
        return pending.Position;
    }

    public async Task PutAsync(string key, ReadOnlyMemory<byte> value) =>
        await _meta.TransactAsync([], [new MetaOperation.Put(key, value)], Never);

    private async ValueTask<MetaRange?> MetadataAsync(CancellationToken ct) => await _meta.RangeAsync("", ct);
}
