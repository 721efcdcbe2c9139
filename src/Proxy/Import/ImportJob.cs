using System.Collections.Immutable;
using MiniMilvus.Contracts.Mapping;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Import.Formats;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Writes;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Proxy.Import;

/// <summary>
/// One attempt at an import: reads its files one after another and writes their rows into its part of the partition. While a chunk is being
/// written, the next one is read; no more is in memory. If the write stalls, the job frees the file's pages and says why it waits.
/// </summary>
/// <param name="import">As it was begun.</param>
/// <param name="progress">Told of each chunk that is written.</param>
/// <param name="keepAsync">Told which files are done for good; gives the import as it goes on.</param>
internal sealed class ImportJob(
    ImportRecord import, CollectionRecord collection, ImportPlace place, RowWriter writer, IStreamingClient streaming, CatalogView catalog,
    ProxyOptions options, TimeProvider time, Action<ImmutableArray<ImportFile>> progress,
    Func<ImmutableArray<ImportFile>, CancellationToken, ValueTask<ImportRecord>> keepAsync)
{
    /// <summary>Reserved before the first chunk shows its true size: the file's buffer, and two chunks, each parsed and routed.</summary>
    private const long FirstChunkBytes = 5 * IRowSource.ChunkBytes;

    private static readonly TimeSpan s_pauseFirst = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan s_pauseMax = TimeSpan.FromSeconds(5);

    private ImportRecord _import = import;
    private readonly ImportOptions _options = ImportOptions.Of(import.Options) with { MemoryBytes = place.Memory.BytesMax };
    private readonly Contracts.Wire.Schema.CollectionSchema _schema = SchemaOf(collection);

    public ImmutableArray<ImportFile> Files { get; private set; } = import.Files;

    /// <summary>Returns when every row is durable. Invalid and NotFound say what is wrong with which file and row.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        for (var i = _import.FilesKept; i < Files.Length; i++)
        {
            await MeasureAsync(i, ct);
        }

        var began = time.GetTimestamp();
        for (var i = _import.FilesKept; i < Files.Length; i++)
        {
            await ReadAsync(i, ct);
            if (i + 1 < Files.Length && time.GetElapsedTime(began) >= options.ImportKeepInterval)
            {
                _import = await keepAsync(Files[..(i + 1)], ct);
                began = time.GetTimestamp();
            }
        }

        await new Retry(time, s_pauseFirst, s_pauseMax).RunAsync("flushing imported rows", FlushAsync, ct);
    }

    /// <summary>First of all: a file that is missing or too large is known before anything is written.</summary>
    private async Task MeasureAsync(int at, CancellationToken ct)
    {
        var bytes = 0L;
        foreach (var path in Files[at].Paths)
        {
            await using var file = await place.Files.OpenAsync(path, ct);
            bytes += file.Length;
        }

        Report(at, Files[at] with
        {
            WaitsFor = null,
            Bytes = bytes <= options.ImportFileBytesMax ? bytes : throw MiniMilvusException.Invalid(
                $"{Name(at)}: expected at most {options.ImportFileBytesMax} bytes, found {bytes}; split it"),
        });
    }

    private async Task ReadAsync(int at, CancellationToken ct)
    {
        var (rows, writing) = (0L, Task.CompletedTask);
        var stall = new TaskCompletionSource<string>();
        var chunkBytes = FirstChunkBytes;
        using var reserved = place.Memory.Charge();
        try
        {
            var listed = ImportHandler.SkippedColumnsOf(Files.Take(at));
            var listedFields = ImportHandler.UnfilledFieldsOf(Files.Take(at));
            await using var source = await OpenAsync(Files[at].Paths, ct);
            while (await ReadChunkAsync(source) is { } chunk)
            {
                var plans = await writer.PrepareAsync(collection, _import, chunk, rows, ct);
                await FinishWriteAsync(source);
                Report(at, Files[at] with { Rows = rows });
                stall = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
                writing = writer.WriteAsync(collection, plans, RetryOf(stall), ct);
                rows += chunk.Rows;
                var skipped = chunk.Skipped.Except(listed).Take(ImportFields.SkippedMax - listed.Count).ToImmutableArray();
                var unfilled = chunk.Unfilled.Except(listedFields).ToImmutableArray();
                Report(at, Files[at] with
                {
                    BytesRead = source.BytesRead,
                    SkippedColumns = skipped.IsEmpty ? null : skipped,
                    UnfilledFields = unfilled.IsEmpty ? null : unfilled,
                });
            }

            await FinishWriteAsync(source);
            Report(at, Files[at] with { Rows = rows, BytesRead = Files[at].Bytes });
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Invalid)
        {
            throw new MiniMilvusException(e.Kind, e.Reason, $"{Name(at)}: {e.Message}", e);
        }
        finally
        {
            // What failed has been thrown; a write that is still under way belongs to a part that nobody will see.
            await Task.WhenAny(writing);
        }

        async ValueTask<RowChunk?> ReadChunkAsync(IRowSource source)
        {
            await ReserveAsync(source);
            var chunk = await RowSources.ReadAsync(source, rows, ct);
            if (chunk is not null)
            {
                chunkBytes = Math.Max(chunkBytes, RowMemory.Of(collection, chunk.Columns, (uint)chunk.Rows));
                await ReserveAsync(source);
            }

            return chunk;
        }

        // A job that waits holds no reservation, so jobs cannot block each other for good.
        async Task ReserveAsync(IRowSource source)
        {
            var missing = source.PageBytes + chunkBytes - reserved.Bytes;
            if (missing > 0 && !reserved.TryAdd(missing))
            {
                await FinishWriteAsync(source);
                await source.ReleasePagesAsync();
                reserved.Resize(0);
                Report(at, Files[at] with { WaitsFor = "memory that other imports use" });
                reserved.Absorb(await place.Memory.ReserveAsync(source.PageBytes + chunkBytes, ct));
                Report(at, Files[at] with { WaitsFor = null });
            }
        }

        // The pages may be the very memory that the write waits for.
        async Task FinishWriteAsync(IRowSource source)
        {
            if (await Task.WhenAny(writing, stall.Task) != writing)
            {
                await source.ReleasePagesAsync();
                reserved.Resize(Math.Min(reserved.Bytes, chunkBytes));
                Report(at, Files[at] with { WaitsFor = $"writes to be accepted: {await stall.Task}" });
            }

            await writing;
            Report(at, Files[at] with { WaitsFor = null });
        }
    }

    private async ValueTask<IRowSource> OpenAsync(ImmutableArray<string> paths, CancellationToken ct)
    {
        var files = new List<Stream>();
        foreach (var path in paths)
        {
            files.Add(await place.Files.OpenAsync(path, ct));
        }

        return await RowSources.OpenAsync(paths, files, _schema, _options, place.Pool, ct);
    }

    /// <param name="stall">Gets the error of a shard that has rejected the rows for several seconds.</param>
    private Retry RetryOf(TaskCompletionSource<string> stall) => new(time, s_pauseFirst, s_pauseMax)
    {
        Failed = (_, pause, error) =>
        {
            if (pause >= s_pauseMax)
            {
                stall.TrySetResult(error.Message);
            }
        },
    };

    /// <summary>Flushes the rows, so that they count where the collection is not loaded.</summary>
    private async ValueTask<Timestamp> FlushAsync(CancellationToken ct)
    {
        var flushes = await Task.WhenAll(collection.Channels.Select(
            shard => streaming.AppendRepeatableAsync(shard, [new ManualFlushBody(collection.Id, [])], ct).AsTask()));
        var flushedAt = flushes.Min(flush => flush.Tick);
        var snapshot = catalog.Current;
        while (!Catalog.Require(snapshot, collection.Database, collection.Id).Channels
            .All(shard => snapshot.CheckpointOf(shard)?.Tick >= flushedAt))
        {
            snapshot = await catalog.ChangedAsync(snapshot.Revision, ct);
        }

        return flushedAt;
    }

    /// <summary>Where the collection accepts keys in place of generated ones, the key is an optional column like any other.</summary>
    private static Contracts.Wire.Schema.CollectionSchema SchemaOf(CollectionRecord collection)
    {
        var schema = collection.Schema.ToWire(collection.Name);
        foreach (var key in schema.Fields.Where(f => f.AutoID && AutoIdProperties.AllowsInsert(collection)))
        {
            (key.AutoID, key.Nullable) = (false, true);
        }

        return schema;
    }

    private string Name(int at) => Files[at].Paths is [var one] ? $"file '{one}'" : $"files '{string.Join("', '", Files[at].Paths)}'";

    private void Report(int at, ImportFile file) => progress(Files = Files.SetItem(at, file));
}
