using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.Index;
using MiniMilvus.Index.Formats;
using MiniMilvus.QueryNode.Sealed;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.QueryNode.Loading;

/// <summary>Makes resident copies of stored segments: reserves space, fetches the files, and loads rows and indexes.</summary>
internal sealed class SegmentLoader(
    SegmentStore store, SealedBudget budget, DamageReports damage, IndexOpener indexes, QueryNodeOptions options)
{
    /// <summary>Loads a segment's rows, or throws if they do not fit. The caller releases the segment.</summary>
    /// <param name="isNew">New files are verified at once, while the log or the compaction inputs can still replace them (Q19).</param>
    public async Task<SealedSegment> LoadAsync(
        StoredSegment stored, ImmutableArray<FieldId> skipped, bool isPrewarm, CancellationToken ct, bool isNew = false)
    {
        var record = stored.Record;
        if (!damage.Suspects.ContainsKey(record.Id) && TryAcquireLender(stored, skipped) is { } lender)
        {
            var shared = new Residency(budget, stored, skipped, lender.Residency!.IsMapped);
            budget.Add(shared);
            return shared.Segment = new SealedSegment(record.Id, record.Partition, lender, shared) { RowsUntil = record.RowsUntil };
        }

        var reader = await store.OpenAsync(record, ct);
        var columns = SegmentStore.ColumnsOf(reader.Manifest, field => !skipped.Contains(field));
        var canMap = store.MappedBytesMax > 0;
        try
        {
            return await LoadRowsAsync(canMap);
        }
        catch (MiniMilvusException e) when (SealedBudget.IsShortage(e) && canMap && !store.IsLocal)
        {
            return await LoadRowsAsync(isMapped: false);
        }

        async Task<SealedSegment> LoadRowsAsync(bool isMapped)
        {
            var residency = new Residency(budget, stored, skipped, isMapped);
            try
            {
                // A segment from a bucket is loaded only if its indexes fit too; otherwise it stays cold and uses its cold index. A local
                // segment is loaded even if its indexes do not fit, and searches then scan it.
                residency.Indexes.UnionWith(record.Indexes.Where(i => !store.IsLocal && !skipped.Contains(i.Field)));
                var files = columns.Where(f => !f.IsEmbedded).Select(f => new NeededFile(f.Path, f.Bytes, SegmentStore.IsMappable(f)));
                var heap = SegmentStore.HeapBytes(columns, reader.Manifest.Rows);
                await FetchAsync(residency, heap, [.. files, .. residency.Indexes.SelectMany(FilesOf)], isPrewarm, ct);
                var source = SourceOf(residency) == store.Objects ? reader : await SegmentStore.OpenAsync(store.Origin, record, ct);
                residency.OnDamage = isNew || isPrewarm || damage.IsSuspect(record) ? null : found => OnDamagedBlock(stored, found);
                residency.Segment = await store.LoadColumnsAsync(
                    record, source, columns, mappedBytesMin: 0, residency, ct, residency.OnDamage);
                budget.Add(residency);
                return residency.Segment;
            }
            catch
            {
                residency.Dispose();
                throw;
            }
            finally
            {
                budget.Settle(residency);
            }
        }
    }

    /// <summary>
    /// Loads the record's index files that the segment lacks, and returns their number. A damaged file is reported for rebuilding, and its
    /// rows are scanned meanwhile. The caller must hold a reference to the segment.
    /// </summary>
    public async Task<int> LoadIndexesAsync(SealedSegment segment, SegmentRecord record, CollectionRecord collection, CancellationToken ct)
    {
        if (InterimIndex.IsMostlyDeleted(segment))
        {
            segment.ReleaseInterim(); // The final index may never be built, so the interim graph would never be freed.
        }

        var missing =
            from file in record.Indexes
            where segment.HasField(file.Field) && !segment.HasIndex(file.Field, file.IndexId)
            where !damage.IsReported(record.Collection, file.Path)
            join index in collection.AllIndexes() on record.IndexServedBy(file) equals index.Id
            join field in collection.Schema.Fields on file.Field equals field.Id
            let format = IndexFormat.Of(field, index)
            where format is not null && (field.IsVector || options.SearchPath != SearchPath.Scan)
            orderby field.IsVector descending // Vector indexes get memory first.
            select (file, index, format);
        var loaded = 0;
        foreach (var (file, index, format) in missing)
        {
            if (segment.TryBorrowIndex(file.Field, file.IndexId) || await TryLoadIndexAsync(segment, record, file, index, format, ct))
            {
                loaded++;
            }
        }

        return loaded;
    }

    /// <summary>Starts the recovery of every shard that uses the file, including forks that borrow it.</summary>
    private MiniMilvusException OnDamagedBlock(StoredSegment stored, MiniMilvusException found)
    {
        foreach (var user in budget.Residents.Select(r => r.Stored).Where(s => s.Record.ManifestPath == stored.Record.ManifestPath))
        {
            user.ReportDamage(found);
        }

        return SegmentStore.Retriable(stored, found);
    }

    /// <summary>
    /// Acquires a resident segment with the same files (the lender), so that its memory can be shared. There are two cases: a fork loads an
    /// inherited segment, or the source collection reloads an evicted segment that a fork still holds in memory.
    /// </summary>
    private SealedSegment? TryAcquireLender(StoredSegment stored, ImmutableArray<FieldId> skipped) =>
        stored.Record.Inherited is not null || (stored.WasEvicted && skipped.IsEmpty)
            ? budget.Residents.Where(r => r.Stored.Record.ManifestPath == stored.Record.ManifestPath)
                .Select(r => r.Segment).FirstOrDefault(s => s is { CanLend: true } && s.TryAcquire())
            : null;

    private async Task<bool> TryLoadIndexAsync(
        SealedSegment segment, SegmentRecord record, SegmentIndexRecord file, IndexRecord index, IndexFormat format, CancellationToken ct)
    {
        var residency = segment.Residency!;
        // Outside the try block: a missing manifest must not be reported as a damaged index.
        var manifest = await SegmentStore.OpenAsync(SourceOf(residency), record, ct);
        try
        {
            await FetchIndexAsync(residency, file, ct);
            var wanted = new WantedIndex(
                file, format, manifest.Indexed(file.Field), segment.Rows, segment.VectorsOf(file.Field, index.Metric));
            if (await indexes.OpenAsync(SourceOf(residency), store.IsLocal, wanted, residency.OnDamage, ct) is not { } opened)
            {
                await damage.ReportObsoleteAsync(record, file, ct);
                return false;
            }

            segment.SetIndex(file.Field, opened);
            return true;
        }
        catch (Exception e) when (e is InvalidDataException || (e is MiniMilvusException failure && SegmentStore.IsDamage(failure)))
        {
            await damage.ReportAsync(record, file, e is InvalidDataException ? $"{file.Path}: {e.Message}" : e.Message, ct);
            return false;
        }
        finally
        {
            budget.Settle(residency);
        }
    }

    private async Task FetchIndexAsync(Residency residency, SegmentIndexRecord file, CancellationToken ct)
    {
        try
        {
            // With a bucket, the reservation survives a failed load, so a retry must not reserve the space again.
            if (store.IsLocal || residency.Indexes.Add(file))
            {
                await FetchAsync(residency, heap: 0, FilesOf(file), isPrewarm: false, ct);
            }
        }
        catch (MiniMilvusException e) when (SealedBudget.IsShortage(e) && residency.Segment!.Interim is not null)
        {
            residency.Segment.ReleaseInterim(); // Free the interim index's memory for the index that replaces it.
            await FetchAsync(residency, heap: 0, FilesOf(file), isPrewarm: false, ct);
        }
    }

    /// <summary>Reserves space for files and, if they will be mapped from the disk cache, downloads and pins them.</summary>
    private async Task FetchAsync(Residency residency, long heap, NeededFile[] files, bool isPrewarm, CancellationToken ct)
    {
        var cached = residency.IsMapped && !store.IsLocal ? files : [];
        heap += files.Where(f => f.IsMappable && !residency.IsMapped).Sum(f => f.Bytes);
        var mappings = files.Sum(f => f.IsMappable && residency.IsMapped ? MappedPages.MappingsFor(f.Bytes) : 0);
        await budget.ReserveAsync(residency, new Space(heap, cached.Sum(f => f.Bytes), mappings), isPrewarm, ct);
        if ((await Task.WhenAll(cached.Select(f => TryCacheAsync(residency, f, ct)))).Contains(false))
        {
            throw MiniMilvusException.Unavailable(ErrorReason.CapacityExceeded, $"segment {residency.Stored.Id}: the disk cache is full");
        }
    }

    private async Task<bool> TryCacheAsync(Residency residency, NeededFile file, CancellationToken ct)
    {
        try
        {
            var view = await store.Cache!.TryMapAsync(file.Path, ct);
            if (file.IsMappable && view is { IsMapped: true })
            {
                residency.Pins.Enqueue(view);
                return true;
            }

            view?.Dispose();
            return !file.IsMappable;
        }
        catch (MiniMilvusException e) when (SegmentStore.IsDamage(e))
        {
            return true; // The load will hit the same error, and decides whether the file is required.
        }
    }

    private IObjectStore SourceOf(Residency residency) => residency.IsMapped ? store.Objects : store.Origin;

    /// <summary>
    /// The files to fetch for an index. They include the cold index, which serves searches after an eviction or a restart.
    /// </summary>
    private static NeededFile[] FilesOf(SegmentIndexRecord index) => index.ColdBytes > 0
        ? [new(index.Path, index.Bytes, IsMappable: true), new(ObjectPaths.ColdIndexOf(index.Path), index.ColdBytes, IsMappable: false)]
        : [new(index.Path, index.Bytes, IsMappable: true)];

    private readonly record struct NeededFile(string Path, long Bytes, bool IsMappable);
}
