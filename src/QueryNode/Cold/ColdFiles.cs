using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.QueryNode.Channels;
using MiniMilvus.QueryNode.Loading;
using MiniMilvus.QueryNode.Sealed;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.QueryNode.Cold;

/// <summary>
/// Reads parts of cold segments. All such reads together use at most a quarter of the memory limit for sealed segments (Q8).
/// </summary>
internal sealed class ColdFiles(SegmentStore store, MemoryBudget memory, QueryNodeOptions options)
{
    private const int BytesPerDelete = 64;

    /// <summary>
    /// Files below this size are fetched with one request instead of being mapped, so they do not queue behind cache downloads.
    /// </summary>
    private const int MappedBytesMin = 2 << 20;

    public SegmentStore Store => store;

    /// <summary>Memory for centroids. To prevent deadlock, reads acquire the quotas in a fixed order: Centroids, Ranges, Columns.</summary>
    public MemoryQuota Centroids { get; } = memory.NewQuota(options.SealedBytesMax / 16);

    /// <summary>Memory for range reads.</summary>
    public MemoryQuota Ranges { get; } = memory.NewQuota(options.SealedBytesMax / 16);

    /// <summary>Memory for whole columns and delete files.</summary>
    public MemoryQuota Columns { get; } = memory.NewQuota(options.SealedBytesMax / 8);

    public long UsedBytes => Centroids.Used + Ranges.Used + Columns.Used;

    /// <summary>
    /// Creates a quota for one read, which limits how many bytes that read may be waiting for in <see cref="Columns"/>. Other reads then do
    /// not queue behind every segment of a large scan.
    /// </summary>
    public MemoryQuota NewQueue() => new(Columns.BytesMax);

    public async Task<Reservation> ReserveAsync(long bytes, MemoryQuota queue, CancellationToken ct)
    {
        using var queueSlot = await queue.ReserveAsync(bytes, ct);
        return await Columns.ReserveAsync(bytes, ct);
    }

    /// <summary>
    /// Loads a copy of a segment for one read, with keys, ticks, the wanted fields and deletes, but no index. The caller releases it.
    /// </summary>
    public async Task<SealedSegment> LoadAsync(StoredFiles files, SegmentReader reader, ReadOnlyMemory<LoggedDelete> buffered,
        Func<FieldId, bool> wanted, MemoryQuota queue, CancellationToken ct)
    {
        var record = files.Record;
        var columns = SegmentStore.ColumnsOf(reader.Manifest, wanted);
        var reservation = await ReserveAsync(BytesOf(record, columns) + (BytesPerDelete * files.Deletes.Sum(f => f.Deletes)), queue, ct);
        var loading = store.LoadColumnsAsync(record, reader, columns, MappedBytesMin, reservation, ct);
        try
        {
            await Task.WhenAll(loading, store.ApplyDeletesAsync([loading], files.Deletes, buffered, ct));
            return await loading;
        }
        catch when (loading.IsCompletedSuccessfully)
        {
            (await loading).Release();
            throw;
        }
    }

    /// <summary>
    /// Fetches the given rows with range reads, and returns the columns in the order of the fields. Fields added after the segment was
    /// written are omitted.
    /// </summary>
    public async Task<Column[]> ReadRowsAsync(SegmentReader reader, IEnumerable<FieldId> fields, int[] rows, CancellationToken ct)
    {
        const long BlockBytesPerRow = 16 << 10;
        var files = fields.SelectMany(field => reader.Manifest.Files.Where(f => f.Field == field)).ToList();
        using var reservation = await Ranges.ReserveAsync(
            files.Sum(f => reader.HasBlocks(f.Field) ? Math.Min(f.Bytes, rows.Length * BlockBytesPerRow) : f.Bytes), ct);
        return await Task.WhenAll(files.Select(f => reader.ReadRowsAsync(f.Field, rows, ct).AsTask()));
    }

    /// <summary>Runs a step that reads a cold index. If the file is damaged, it reports that and returns false.</summary>
    public async Task<bool> TryReadIndexAsync(StoredSegment stored, SegmentIndexRecord file, Func<Task> step)
    {
        using var loading = ReadProfile.Enter(ReadPhase.Loading);
        try
        {
            return await store.ReadOrRefetchAsync(stored.Record, RunAsync);
        }
        catch (MiniMilvusException e) when (SegmentStore.IsDamage(e))
        {
            stored.ReportDamage(new DamagedIndex(file, e.Message));
            return false;
        }

        async Task<bool> RunAsync()
        {
            try
            {
                await step();
                return true;
            }
            catch (InvalidDataException e)
            {
                throw MiniMilvusException.Corrupted($"{ObjectPaths.ColdIndexOf(file.Path)}: {e.Message}", e);
            }
        }
    }

    /// <summary>Reads every column, one at a time, bypassing the cache. Throws if one is damaged.</summary>
    public async Task VerifyAsync(SegmentRecord record, CancellationToken ct)
    {
        var reader = await SegmentStore.OpenAsync(store.Origin, record, ct);
        foreach (var file in reader.Manifest.Files)
        {
            using var reservation = await Columns.ReserveAsync(file.Bytes, ct);
            (await reader.ViewColumnAsync(file.Field, ct)).View.Dispose();
        }
    }

    /// <summary>
    /// The memory for a copy of these columns, including the mappable ones, which are read to the heap if they cannot be mapped. Throws if
    /// the copy could never fit.
    /// </summary>
    public long BytesOf(SegmentRecord record, IReadOnlyList<SegmentFile> columns)
    {
        var (heap, mappable) = (SegmentStore.HeapBytes(columns, record.Rows), columns.Where(SegmentStore.IsMappable).Sum(f => f.Bytes));
        var needed = heap + (mappable > store.MappedBytesMax ? mappable : 0);
        return needed <= options.SealedBytesMax ? heap + mappable : throw MiniMilvusException.Unavailable(ErrorReason.CapacityExceeded,
            $"segment {record.Id} needs {needed} bytes of memory, but QueryNode:SealedBytesMax is {options.SealedBytesMax}");
    }
}
