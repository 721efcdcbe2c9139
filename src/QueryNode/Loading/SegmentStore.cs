using System.Collections.Concurrent;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.QueryNode.Channels;
using MiniMilvus.QueryNode.Sealed;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Cache;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.QueryNode.Loading;

/// <summary>
/// Reads and verifies the files of flushed segments, for resident copies and cold reads alike. A bucket is read through its cache. Any
/// other store is local, and acts as a cache that always hits.
/// </summary>
internal sealed class SegmentStore(IObjectStore objects, IComputePool pool)
{
    /// <summary>The estimated memory per row for the key index and the delete mask.</summary>
    private const int IndexBytesPerRow = 16;

    /// <summary>Smaller scalar columns are read to the heap, because a process may have only about 65,000 mappings.</summary>
    private const int MappedScalarBytesMin = 64 << 10;

    public IObjectStore Objects => objects;

    public CachingObjectStore? Cache { get; } = objects as CachingObjectStore;

    /// <summary>The store without its cache.</summary>
    public IObjectStore Origin => Cache?.Bucket ?? objects;

    public bool IsLocal => Cache is null;

    public long MappedBytesMax => Cache?.MappedBytesMax ?? (objects.MapsViews ? long.MaxValue : 0);

    private int DeleteReadConcurrency => IsLocal ? 1 : 8;

    public static bool IsDamage(MiniMilvusException e) => e.Kind is ErrorKind.Corrupted or ErrorKind.NotFound;

    public static MiniMilvusException Retriable(StoredSegment stored, MiniMilvusException damage) => MiniMilvusException.Unavailable(
        ErrorReason.CollectionNotFullyLoaded, $"segment {stored.Id} was replaced or is damaged; retry the read: {damage.Message}", damage);

    /// <summary>Whether the column is used in place instead of being read to the heap.</summary>
    public static bool IsMappable(SegmentFile file) => !file.IsEmbedded && (file.Bytes >= MappedScalarBytesMin
        || ColumnTypes.KeptAs(file.Type) is DataType.FloatVector or DataType.SparseFloatVector or DataType.BinaryVector);

    /// <summary>The files of the keys, the ticks and the wanted fields.</summary>
    public static List<SegmentFile> ColumnsOf(SegmentManifest manifest, Func<FieldId, bool> wanted) =>
        [.. manifest.Files.Where(f => f.Field == manifest.PrimaryKey || f.Field == FieldId.Timestamp || wanted(f.Field))];

    /// <summary>Estimates the heap memory of these columns, excluding the mappable files.</summary>
    public static long HeapBytes(IEnumerable<SegmentFile> files, long rows) =>
        (IndexBytesPerRow * rows) + files.Sum(f => IsMappable(f) ? 0 : f.Bytes);

    /// <summary>Runs a read, and repeats it from the bucket if the cached files fail verification.</summary>
    public async Task<T> ReadOrRefetchAsync<T>(SegmentRecord record, Func<Task<T>> read)
    {
        try
        {
            return await read();
        }
        catch (MiniMilvusException e) when (IsDamage(e) && Cache is not null)
        {
            foreach (var path in record.Indexes.Select(i => i.Path).Prepend(record.ManifestPath)) // Their folders differ in a fork.
            {
                Cache.Invalidate(path[..(path.LastIndexOf('/') + 1)]);
            }

            return await read();
        }
    }

    /// <summary>
    /// Runs a read with <see cref="ReadOrRefetchAsync"/>. If the files are damaged in the store itself, it starts the shard's recovery and
    /// throws a retriable error (Q6).
    /// </summary>
    public async Task<T> ReadAsync<T>(StoredSegment stored, Func<Task<T>> read)
    {
        using var loading = ReadProfile.Enter(ReadPhase.Loading);
        try
        {
            return await ReadOrRefetchAsync(stored.Record, read);
        }
        catch (MiniMilvusException e) when (IsDamage(e))
        {
            stored.ReportDamage(e);
            throw Retriable(stored, e);
        }
        catch (MiniMilvusException e) when (!SealedBudget.IsShortage(e))
        {
            stored.HasFailedToLoad = true;
            throw e.Kind == ErrorKind.Invalid ? MiniMilvusException.Unavailable($"segment {stored.Id}: {e.Message}", e) : e;
        }
    }

    /// <summary>Throws unless the store grants access to every file that a cold read may need.</summary>
    public async Task ProbeAsync(StoredFiles files, CancellationToken ct)
    {
        var paths = (await OpenAsync(Origin, files.Record, ct)).Manifest.Files.Select(f => f.Path)
            .Concat(files.Record.Indexes.Where(i => i.ColdBytes > 0).Select(i => ObjectPaths.ColdIndexOf(i.Path)))
            .Concat(files.Deletes.Select(f => f.Path));
        await Task.WhenAll(paths.Select(path => Origin.GetRangeAsync(path, 0, 1, ct).AsTask()));
    }

    public Task<SegmentReader> OpenAsync(SegmentRecord record, CancellationToken ct) => OpenAsync(objects, record, ct);

    public static async Task<SegmentReader> OpenAsync(IObjectStore source, SegmentRecord record, CancellationToken ct)
    {
        var reader = await SegmentReader.OpenAsync(source, record.ManifestPath, ct);
        if (source is CachingObjectStore cache && (reader.Manifest.MaxTick, reader.Manifest.Rows) != (record.MaxTick, record.Rows))
        {
            // The cached manifest is stale: a deployment that was restored to an earlier state reuses paths. Only the manifest needs this
            // check, because the other files are verified against it.
            cache.Invalidate(record.ManifestPath);
            reader = await SegmentReader.OpenAsync(cache, record.ManifestPath, ct);
        }

        return reader.Manifest.Segment == record.StoredId ? reader : throw MiniMilvusException.Corrupted(
            $"{record.ManifestPath}: expected the manifest of segment {record.Id}, found {reader.Manifest.Segment}");
    }

    /// <summary>Loads columns as a segment without deletes or indexes. The caller releases it.</summary>
    /// <param name="mappedBytesMin">Smaller files are read to the heap.</param>
    /// <param name="reservation">The segment's reservation. It is disposed with the segment, or if the load fails.</param>
    /// <param name="onDamage">See <see cref="MappedColumn.OpenAsync"/>.</param>
    public async Task<SealedSegment> LoadColumnsAsync(
        SegmentRecord record, SegmentReader reader, List<SegmentFile> files, int mappedBytesMin, IDisposable reservation,
        CancellationToken ct, Func<MiniMilvusException, Exception>? onDamage = null)
    {
        var (views, key) = (new ConcurrentQueue<FileView>(), reader.Manifest.PrimaryKey);
        try
        {
            var columns = await Task.WhenAll(files.Select(ReadColumnAsync));
            var ticks = (Array.Find(columns, c => c.Scans.Field == FieldId.Timestamp).Points as ScalarColumn<long>)?.Values
                ?? throw MiniMilvusException.Corrupted($"{reader.Path}: no tick column of type Int64");
            var rows = files.Exists(f => f.Field == key)
                ? new RowBatch(key, [.. columns.Select(c => c.Scans).Where(c => c.Field != FieldId.Timestamp)])
                : throw MiniMilvusException.Corrupted($"{reader.Path}: no column of the primary key {key}");
            var points = new RowBatch(key, [.. columns.Select(c => c.Points).Where(c => c.Field != FieldId.Timestamp)]);
            // The constructor sorts the keys, unless a read may be waiting for this load.
            var defersSort = onDamage is not null && IsLocal;
            return await pool.RunAsync(
                () => new SealedSegment(record.Id, record.Partition, rows, ticks, [.. views], reservation, points, defersSort)
                {
                    RowsUntil = record.RowsUntil,
                }, ct);
        }
        catch
        {
            views.ToList().ForEach(v => v.Dispose());
            reservation.Dispose();
            throw;
        }

        async Task<(Column Scans, Column Points)> ReadColumnAsync(SegmentFile file)
        {
            if (!IsMappable(file) || file.Bytes < mappedBytesMin)
            {
                var column = await reader.ReadColumnAsync(file.Field, ct);
                return (column, column);
            }

            var (scans, points, view) = await MappedColumn.OpenAsync(reader, file, onDamage, ct);
            views.Enqueue(view);
            return (scans, points);
        }
    }

    /// <summary>Applies delete files and then buffered deletes to unpublished segments (S7).</summary>
    /// <param name="loading">The segments, as tasks, so that the first delete files can be fetched while the segments load.</param>
    public async Task ApplyDeletesAsync(
        Task<SealedSegment>[] loading, IEnumerable<DeleteFileRecord> files, ReadOnlyMemory<LoggedDelete> buffered, CancellationToken ct)
    {
        foreach (var chunk in files.Chunk(DeleteReadConcurrency))
        {
            var batches = await Task.WhenAll(chunk.Select(file => ReadDeletesAsync(file, ct)));
            await RunAsync(await Task.WhenAll(loading), segment => Array.ForEach(batches, batch => segment.Delete(batch, ct)));
        }

        if (!buffered.IsEmpty)
        {
            await RunAsync(await Task.WhenAll(loading), segment => segment.Delete(buffered.Span, ct));
        }

        Task RunAsync(SealedSegment[] all, Action<SealedSegment> apply) => pool.RunAsync(() =>
        {
            Array.ForEach(all, apply);
            return true;
        }, ct);
    }

    private async Task<DeleteBatch> ReadDeletesAsync(DeleteFileRecord file, CancellationToken ct)
    {
        try
        {
            return await DeleteFile.ReadAsync(objects, file, ct);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
        {
            Cache?.Invalidate(file.Path);
            throw;
        }
    }
}
