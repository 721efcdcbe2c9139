using System.Collections.Concurrent;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.QueryNode.Channels;
using MiniMilvus.QueryNode.Sealed;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Cache;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.QueryNode.Cold;

/// <summary>Reads the files of stored segments through the cache, in a quarter of the memory for sealed segments (Q8).</summary>
internal sealed class ColdFiles(CachingObjectStore cache, IComputePool pool, QueryNodeOptions options)
{
    private const int DeleteFilesAtOnce = 8;
    private const int BytesPerDelete = 64;

    /// <summary>Smaller files are read with one request, which does not queue behind downloads.</summary>
    private const int MappedBytesMin = 2 << 20;

    /// <summary>The key index and the delete mask.</summary>
    private const int IndexBytesPerRow = 16;

    public CachingObjectStore Cache => cache;

    /// <summary>Memory for centroids. The three quotas are taken in the order of their declaration, so they cannot deadlock.</summary>
    public Quota Centroids { get; } = new(options.SealedBytesMax / 16);

    /// <summary>Memory for range reads.</summary>
    public Quota Ranges { get; } = new(options.SealedBytesMax / 16);

    /// <summary>Memory for whole columns and delete files.</summary>
    public Quota Columns { get; } = new(options.SealedBytesMax / 8);

    public long UsedBytes => Centroids.Used + Ranges.Used + Columns.Used;

    /// <summary>The memory that remains for resident segments.</summary>
    public static long ResidentBytesMax(QueryNodeOptions options) => options.SealedBytesMax / 4 * 3;

    public static bool IsDamage(MiniMilvusException e) => e.Kind is ErrorKind.Corrupted or ErrorKind.NotFound;

    /// <summary>Whether the column is used in place instead of being decoded to the heap.</summary>
    public static bool IsMappable(SegmentFile file) => ColumnTypes.KeptAs(file.Type) == DataType.FloatVector;

    /// <summary>Estimates the heap of a segment with these columns, excluding the mappable ones.</summary>
    public static long HeapBytes(IEnumerable<SegmentFile> files, long rows) =>
        (IndexBytesPerRow * rows) + files.Where(f => !IsMappable(f)).Sum(f => f.Type switch
        {
            DataType.VarChar => (2 * f.Bytes) + (24 * rows),
            DataType.Json or DataType.SparseFloatVector or DataType.BinaryVector => f.Bytes + (16 * rows),
            _ => f.Bytes,
        });

    /// <summary>Runs a read, and repeats it from the bucket if the cached files do not verify.</summary>
    public async Task<T> RefetchingAsync<T>(SegmentRecord record, Func<Task<T>> read)
    {
        try
        {
            return await read();
        }
        catch (MiniMilvusException e) when (IsDamage(e))
        {
            cache.Invalidate(record.ManifestPath[..(record.ManifestPath.LastIndexOf('/') + 1)]);
            foreach (var index in record.Indexes)
            {
                cache.Invalidate(index.Path[..(index.Path.LastIndexOf('/') + 1)]); // A fork stores its own indexes elsewhere.
            }

            return await read();
        }
    }

    /// <summary>Like <see cref="RefetchingAsync"/>, but damage in the bucket starts the shard's recovery and is retriable (Q6).</summary>
    public async Task<T> ReadAsync<T>(StoredSegment stored, Func<Task<T>> read)
    {
        try
        {
            return await RefetchingAsync(stored.Record, read);
        }
        catch (MiniMilvusException e) when (IsDamage(e))
        {
            stored.ReportDamage(e);
            throw MiniMilvusException.Unavailable(
                ErrorReason.CollectionNotFullyLoaded, $"segment {stored.Id} was replaced or is damaged; retry the read: {e.Message}", e);
        }
    }

    public async Task<SegmentReader> OpenAsync(SegmentRecord record, CancellationToken ct)
    {
        var reader = await SegmentReader.OpenAsync(cache, record.ManifestPath, ct);
        if ((reader.Manifest.MaxTick, reader.Manifest.Rows) != (record.MaxTick, record.Rows))
        {
            // A deployment that was restored to an earlier state reuses paths. The manifest identifies the other files.
            cache.Invalidate(record.ManifestPath);
            reader = await SegmentReader.OpenAsync(cache, record.ManifestPath, ct);
        }

        return SealedLoader.RequireOwn(reader, record);
    }

    /// <summary>Loads a private copy with keys, ticks, the wanted fields and deletes, but no index. The caller releases it.</summary>
    public async Task<SealedSegment> LoadAsync(
        StoredFiles files, ReadOnlyMemory<LoggedDelete> buffered, Func<FieldId, bool> wanted, Quota queue, CancellationToken ct)
    {
        var deletes = files.Deletes.ToList();
        var (segment, first) = await LoadColumnsAsync(files.Record, wanted, deletes, queue, ct);
        try
        {
            await ApplyAsync(segment, first, default, ct);
            await ApplyDeletesAsync(segment, deletes.Skip(first.Length), buffered, ct);
            return segment;
        }
        catch
        {
            segment.Release();
            throw;
        }
    }

    public async Task ApplyDeletesAsync(
        SealedSegment segment, IEnumerable<DeleteFileRecord> files, ReadOnlyMemory<LoggedDelete> buffered, CancellationToken ct)
    {
        foreach (var some in files.Chunk(DeleteFilesAtOnce))
        {
            await ApplyAsync(segment, await ReadDeletesAsync(some, ct), default, ct);
        }

        await ApplyAsync(segment, [], buffered, ct);
    }

    /// <summary>Reads some rows by range, in the order of the fields. Fields that are newer than the segment are left out.</summary>
    public async Task<Column[]> ReadRowsAsync(SegmentReader reader, IEnumerable<FieldId> fields, int[] rows, CancellationToken ct)
    {
        const long BlockBytesPerRow = 16 << 10;
        var files = fields.SelectMany(field => reader.Manifest.Files.Where(f => f.Field == field)).ToList();
        using var lease = await Ranges.TakeAsync(
            files.Sum(f => reader.HasBlocks(f.Field) ? Math.Min(f.Bytes, rows.Length * BlockBytesPerRow) : f.Bytes), ct);
        return await Task.WhenAll(files.Select(f => reader.ReadRowsAsync(f.Field, rows, ct).AsTask()));
    }

    /// <summary>Reads every column from the bucket, one at a time. Throws if one is damaged.</summary>
    public async Task VerifyAsync(SegmentRecord record, CancellationToken ct)
    {
        var reader = SealedLoader.RequireOwn(await SegmentReader.OpenAsync(cache.Bucket, record.ManifestPath, ct), record);
        foreach (var file in reader.Manifest.Files)
        {
            using var lease = await Columns.TakeAsync(file.Bytes, ct);
            await reader.ReadColumnAsync(file.Field, ct);
        }
    }

    /// <summary>Also reads the first delete files, in the same round trip.</summary>
    private async Task<(SealedSegment Segment, DeleteBatch[] First)> LoadColumnsAsync(
        SegmentRecord record, Func<FieldId, bool> wanted, List<DeleteFileRecord> deletes, Quota queue, CancellationToken ct)
    {
        var reader = await OpenAsync(record, ct);
        var manifest = reader.Manifest;
        var files = manifest.Files.Where(f => f.Field == manifest.PrimaryKey || f.Field == FieldId.Timestamp || wanted(f.Field)).ToList();
        var (heap, mappable) = (HeapBytes(files, manifest.Rows), files.Where(IsMappable).Sum(f => f.Bytes));
        if (heap + (mappable > cache.MappedBytesMax ? mappable : 0) is var needed && needed > options.SealedBytesMax)
        {
            throw MiniMilvusException.Unavailable(ErrorReason.CapacityExceeded,
                $"segment {record.Id}: expected capacity for {needed} bytes, found QueryNode:SealedBytesMax = {options.SealedBytesMax}");
        }

        // Vectors count as well, because the cache falls back to the heap.
        var lease = await Columns.TakeAsync(heap + mappable + (BytesPerDelete * deletes.Sum(f => f.Deletes)), queue, ct);
        var views = new ConcurrentQueue<FileView>();
        try
        {
            var ticks = reader.ReadTicksAsync(ct).AsTask();
            var columns = Task.WhenAll(files.Where(f => f.Field != FieldId.Timestamp).Select(ReadColumnAsync));
            var first = ReadDeletesAsync(deletes.Take(DeleteFilesAtOnce), ct);
            await Task.WhenAll(ticks, columns, first);
            var (rows, rowTicks) = (new RowBatch(manifest.PrimaryKey, [.. await columns]), await ticks);
            var segment = await pool.RunAsync(
                () => new SealedSegment(record.Id, record.Partition, rows, rowTicks, [.. views], _ => lease.Dispose())
                {
                    RowsUntil = record.RowsUntil,
                }, ct);
            return (segment, await first);
        }
        catch
        {
            views.ToList().ForEach(v => v.Dispose());
            lease.Dispose();
            throw;
        }

        async Task<Column> ReadColumnAsync(SegmentFile file)
        {
            if (!IsMappable(file) || file.Bytes < MappedBytesMin)
            {
                return await reader.ReadColumnAsync(file.Field, ct);
            }

            var (vectors, view) = await reader.ViewColumnAsync(file.Field, ct);
            views.Enqueue(view);
            return vectors;
        }
    }

    private Task<DeleteBatch[]> ReadDeletesAsync(IEnumerable<DeleteFileRecord> files, CancellationToken ct) =>
        Task.WhenAll(files.Select(async file =>
        {
            try
            {
                return await DeleteFile.ReadAsync(cache, file, ct);
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
            {
                cache.Invalidate(file.Path);
                throw;
            }
        }));

    private Task ApplyAsync(SealedSegment segment, DeleteBatch[] batches, ReadOnlyMemory<LoggedDelete> buffered, CancellationToken ct) =>
        batches.Length + buffered.Length == 0 ? Task.CompletedTask : pool.RunAsync(() =>
        {
            Array.ForEach(batches, batch => segment.Delete(batch, ct));
            foreach (var delete in buffered.Span)
            {
                ct.ThrowIfCancellationRequested();
                LoadedShard.ApplyTo(segment, delete);
            }

            return true;
        }, ct);
}
