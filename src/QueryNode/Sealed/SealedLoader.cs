using System.Collections.Concurrent;
using System.Collections.Immutable;
using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Time;
using MiniMilvus.Index;
using MiniMilvus.Index.Postings;
using MiniMilvus.Index.Vectors;
using MiniMilvus.QueryNode.Channels;
using MiniMilvus.QueryNode.Cold;
using MiniMilvus.QueryNode.Growing;
using MiniMilvus.QueryNode.Segments;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.QueryNode.Sealed;

/// <summary>
/// Brings sealed segments and their indexes here: vectors and graphs are left where they lie in mapped files where the store has such, the
/// rest is read; memory is checked first (Q8), files are verified as they are opened.
/// </summary>
internal sealed class SealedLoader(
    IObjectStore store, ICoordinator coordinator, IComputePool pool, MemoryBudget memory, QueryNodeOptions options, ILogger logger)
{
    // Index and delete files that were refused and reported; one that replaces them has another name.
    private readonly ConcurrentDictionary<string, bool> _refused = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<SealedSegment, bool> _segments = [];
    private readonly ConcurrentDictionary<string, SealedSegment> _byManifest = new(StringComparer.Ordinal);
    private readonly Lock _reserving = new();
    private readonly AsyncSignal _loadEnded = new();
    private long _bytes;
    private long _postingBytes; // Among them.
    private int _loads;

    /// <summary>Bytes of memory that sealed segments take here.</summary>
    public long Bytes => Interlocked.Read(ref _bytes);

    public bool HasRoomForPostings => Bytes < options.SealedBytesMax;

    /// <summary>Counts what inverted indexes take.</summary>
    public void ChargePostings(long bytes)
    {
        Interlocked.Add(ref _postingBytes, bytes);
        Interlocked.Add(ref _bytes, bytes);
    }

    /// <summary>
    /// Loads a segment's rows. The caller owns the segment until it is shown, and calls <see cref="Segment.Release"/> otherwise.
    /// </summary>
    public ValueTask<SealedSegment> LoadAsync(SegmentRecord record, CancellationToken ct) => LoadAsync(record, null, ct);

    /// <param name="residency">With a bucket, selects the fields and their source. The returned segment owns it.</param>
    public async ValueTask<SealedSegment> LoadAsync(SegmentRecord record, Residency? residency, CancellationToken ct)
    {
        // A segment with interim graphs is not lent, because the fork would keep them in memory for good.
        if (record.Inherited is not null
            && _byManifest.GetValueOrDefault(record.ManifestPath) is { Interim: null, HasAllFields: true } lender && lender.TryAcquire())
        {
            var borrower = new SealedSegment(record.Id, record.Partition, lender, Forget)
            {
                RowsUntil = record.RowsUntil, Residency = residency,
            };
            _segments.TryAdd(borrower, true);
            return borrower;
        }

        var reader = RequireOwn(await SegmentReader.OpenAsync(residency?.Store ?? store, record.ManifestPath, ct), record);
        var (skipped, isMapped) = (residency?.Skipped ?? [], residency?.IsMapped ?? store.MapsViews);
        var onHeap = reader.Manifest.Files.Where(f => !skipped.Contains(f.Field) && !(isMapped && ColdFiles.IsMappable(f)));
        var reserved = await ReserveAsync(record, onHeap.Sum(f => f.Bytes), ct);
        var views = new List<FileView>();
        try
        {
            var rows = await reader.ReadFieldsAsync(field => !skipped.Contains(field), views, ct);
            var ticks = await reader.ReadTicksAsync(ct);
            // Sorting the keys is the one heavy step.
            var segment = await pool.RunAsync(
                () => new SealedSegment(record.Id, record.Partition, rows, ticks, views, released =>
                {
                    _byManifest.TryRemove(KeyValuePair.Create(record.ManifestPath, released));
                    Forget(released);
                })
                { RowsUntil = record.RowsUntil, Residency = residency }, ct);
            // A fork's own copy must not displace the source's, or nothing could be lent after that fork is released.
            _byManifest.AddOrUpdate(record.ManifestPath, segment, (_, known) => record.Inherited is null ? segment : known);
            _segments.TryAdd(segment, true);
            Interlocked.Add(ref _bytes, segment.MemoryBytes - reserved);
            return segment;
        }
        catch
        {
            Interlocked.Add(ref _bytes, -reserved);
            views.ForEach(v => v.Dispose());
            throw;
        }
        finally
        {
            EndLoad();
        }
    }

    /// <summary>
    /// Loads the index files that the record has and the segment, which the caller holds, has not; returns how many. A file that is missing
    /// or does not verify is not used: the rows are scanned, which gives the same answers, and the coordinator is told, so that it is built
    /// anew.
    /// </summary>
    public async ValueTask<int> LoadIndexesAsync(
        SealedSegment segment, SegmentRecord record, CollectionRecord collection, CancellationToken ct)
    {
        if (IsMostlyDeleted(segment))
        {
            Interlocked.Add(ref _bytes, -segment.ReleaseInterim()); // Its index may never be built, so the graph would stay and grow.
        }

        var loaded = 0;
        SegmentReader? manifest = null;
        foreach (var file in record.Indexes.OrderBy(f => MatchIndexes.IsMatchIndex(f.IndexId))) // Vector indexes get memory first.
        {
            var index = collection.AllIndexes().FirstOrDefault(i => i.Id == file.IndexId);
            if (index is null || _refused.ContainsKey(file.Path) || segment.HasIndex(file.Field, file.IndexId))
            {
                continue;
            }

            var source = segment.VectorsOf(file.Field, index.Metric);
            var isScanned = options.SearchPath == SearchPath.Scan && MatchIndexes.IsMatchIndex(file.IndexId);
            if (isScanned || (source is null && !segment.LacksPostings(file.Field)))
            {
                continue;
            }

            if (segment.TryBorrowIndex(file.Field, file.IndexId))
            {
                loaded++;
                continue;
            }

            // Outside, so that no index file answers for a manifest that was lost.
            manifest ??= await SegmentReader.OpenAsync(segment.Residency?.Store ?? store, record.ManifestPath, ct);
            try
            {
                await LoadIndexAsync(segment, record, file, manifest.Indexed(file.Field), source, ct);
                loaded++;
            }
            catch (MiniMilvusException e) when (e.Kind is ErrorKind.Corrupted or ErrorKind.NotFound)
            {
                await DiscardIndexAsync(record, file, e.Message, ct);
            }
        }

        return loaded;
    }

    /// <summary>Asks the data node to rebuild an unusable index.</summary>
    public async ValueTask DiscardIndexAsync(SegmentRecord record, SegmentIndexRecord file, string problem, CancellationToken ct)
    {
        await coordinator.CommitAsync(new DiscardIndex(record.Channel, default, record.Id, record.Collection, file.IndexId, file.Path), ct);
        _refused.TryAdd(file.Path, true);
        Log.IndexRefused(logger, record.Channel, record.Id, problem);
    }

    public static SegmentReader RequireOwn(SegmentReader reader, SegmentRecord record) => reader.Manifest.Segment == record.StoredId
        ? reader
        : throw MiniMilvusException.Corrupted(
            $"{record.ManifestPath}: expected the manifest of segment {record.Id}, found {reader.Manifest.Segment}");

    /// <summary>
    /// Lets the graphs of the growing form answer for the fields whose index is not here yet, where there is room: at most half of what
    /// sealed segments may take, so that what comes to replace them finds the other half, and only while memory is plenty. The caller owns
    /// the segment, which has the same rows.
    /// </summary>
    public void KeepGraphs(SealedSegment segment, GrowingSegment growing, CollectionRecord collection, QueryNodeMetrics metrics)
    {
        var fields = collection.Indexes.Where(
            i => !segment.HasIndex(i.Field, i.Id) && segment.Residency?.Skipped.Contains(i.Field) != true
                && growing.Vectors.Any(v => v.Field == i.Field && v.IndexBytes > 0)).Select(i => i.Field).ToImmutableArray();
        if (fields.IsEmpty || memory.Pressure > 0 || IsMostlyDeleted(growing))
        {
            return;
        }

        var interim = new InterimIndex(growing, fields, metrics, bytes => Interlocked.Add(ref _bytes, bytes));
        var used = Interlocked.Add(ref _bytes, interim.Bytes);
        if (used - Interlocked.Read(ref _postingBytes) <= options.SealedBytesMax / 2)
        {
            segment.SetInterim(interim);
            if (used > options.SealedBytesMax)
            {
                FreePostings(used - options.SealedBytesMax);
            }

            return;
        }

        Interlocked.Add(ref _bytes, -interim.Bytes);
        interim.End();
    }

    /// <summary>After a handoff, frees the rows of the growing form, including those under an interim index.</summary>
    public void ReleaseRows(SealedSegment segment, GrowingSegment growing)
    {
        if (segment.TryAcquire())
        {
            try
            {
                segment.ShareRowsWithInterim();
            }
            finally
            {
                segment.Release();
            }
        }

        memory.Released(growing.Bytes);
    }

    /// <summary>Whether row by row a segment has the rows of its growing form.</summary>
    public Task<bool> HasRowsOfAsync(SealedSegment segment, GrowingSegment growing, CancellationToken ct) =>
        pool.RunAsync(() => segment.HasRowsOf(growing), ct);

    /// <summary>Has the data node write a segment's files again.</summary>
    public ValueTask ReportDamageAsync(SegmentRecord record, CancellationToken ct) =>
        coordinator.CommitAsync(new ReportDamage(record.Channel, default, record.Id, record.Collection, record.ManifestPath), ct);

    /// <summary>Has the data node write a delete file again; says so once a file.</summary>
    public async ValueTask ReportDamageAsync(DeleteFileRecord file, CancellationToken ct)
    {
        if (!_refused.ContainsKey(file.Path))
        {
            await coordinator.CommitAsync(new ReportDamagedDeletes(file.Channel, default, file.Collection, file.Id, file.Path), ct);
            _refused.TryAdd(file.Path, true);
        }
    }

    /// <summary>Whether a delete file can be used; one that cannot is reported.</summary>
    public async ValueTask<bool> VerifiesAsync(DeleteFileRecord file, CancellationToken ct)
    {
        try
        {
            await DeleteFile.ReadAsync(store, file, ct);
            return true;
        }
        catch (MiniMilvusException e) when (e.Kind is ErrorKind.Corrupted or ErrorKind.NotFound)
        {
            await ReportDamageAsync(file, ct);
            return false;
        }
    }

    /// <param name="source">The dense vectors, or null for the postings of sparse vectors or text.</param>
    private async ValueTask LoadIndexAsync(SealedSegment segment, SegmentRecord record, SegmentIndexRecord file, IndexedColumn of,
        ContiguousVectors? source, CancellationToken ct)
    {
        var bytes = (segment.Residency?.IsMapped ?? store.MapsViews) ? 0 : file.Bytes;
        long reserved;
        try
        {
            reserved = await ReserveAsync(record, bytes, ct);
        }
        catch (MiniMilvusException e) when (e.Reason == ErrorReason.CapacityExceeded)
        {
            // What stands in for the index must not keep it out.
            Interlocked.Add(ref _bytes, -segment.ReleaseInterim());
            reserved = await ReserveAsync(record, bytes, ct);
        }

        FileView? view = null;
        try
        {
            (var content, view) = await IndexFile.ViewAsync(segment.Residency?.Store ?? store, file.Path, file.IndexId, of, ct);
            var before = segment.MemoryBytes;
            if (MatchIndexes.IsMatchIndex(file.IndexId))
            {
                var text = await pool.RunAsync(() => TextPostings.Open(content, segment.Rows), ct);
                segment.SetPostings(file.Field, text.Blocks, view, text);
            }
            else if (source is null)
            {
                segment.SetPostings(file.Field, await pool.RunAsync(() => PostingFile.Open(content, segment.Rows), ct), view);
            }
            else
            {
                segment.SetIndex(file.Field, await pool.RunAsync(() => LoadedIndex.Open(file.IndexId, content, view, source), ct));
            }

            Interlocked.Add(ref _bytes, segment.MemoryBytes - before - reserved);
        }
        catch (Exception e)
        {
            Interlocked.Add(ref _bytes, -reserved);
            view?.Dispose();
            if (e is InvalidDataException)
            {
                throw MiniMilvusException.Corrupted($"{file.Path}: {e.Message}", e);
            }

            throw;
        }
        finally
        {
            EndLoad();
        }
    }

    /// <summary>
    /// Takes the room before the files are read, so that loads at once share it; what they take in the end is settled behind them. So a
    /// load that finds no room waits for those under way, and is refused when there are none.
    /// </summary>
    private async ValueTask<long> ReserveAsync(SegmentRecord record, long bytes, CancellationToken ct)
    {
        while (true)
        {
            Task ended;
            lock (_reserving)
            {
                if (Interlocked.Add(ref _bytes, bytes) <= options.SealedBytesMax)
                {
                    _loads++;
                    return bytes;
                }

                var used = Interlocked.Add(ref _bytes, -bytes);
                if (used + bytes - options.SealedBytesMax is var wanted && wanted <= Interlocked.Read(ref _postingBytes)
                    && FreePostings(wanted) > 0)
                {
                    continue;
                }

                ended = _loads > 0
                    ? _loadEnded.Next
                    : throw MiniMilvusException.Unavailable(ErrorReason.CapacityExceeded,
                        $"segment {record.Id}: expected capacity for {bytes} bytes, found {used} of {options.SealedBytesMax} in use");
            }

            await ended.WaitAsync(ct);
        }
    }

    /// <summary>Whether scanning the remaining rows costs less than keeping an interim graph.</summary>
    private static bool IsMostlyDeleted(Segment segment) => 2 * segment.Deletes.Count >= segment.Rows;

    private void Forget(SealedSegment segment)
    {
        _segments.TryRemove(segment, out _);
        ChargePostings(-segment.Postings.Release());
        Interlocked.Add(ref _bytes, -segment.MemoryBytes);
    }

    /// <summary>Inverted indexes only save work: they give way to rows and graphs, and are built again where there is room.</summary>
    private long FreePostings(long wanted)
    {
        var freed = 0L;
        foreach (var segment in _segments.Keys)
        {
            if (freed > 0 && freed >= wanted)
            {
                break; // Those of the others would only be built once more.
            }

            foreach (var field in segment.Postings.Fields)
            {
                field.Clear();
            }

            segment.Postings.Charge(bytes =>
            {
                freed -= bytes;
                ChargePostings(bytes);
            });
        }

        return freed;
    }

    private void EndLoad()
    {
        lock (_reserving)
        {
            _loads--;
        }

        _loadEnded.Pulse();
    }

    /// <summary>Applies the deletes of a vchannel's delete files (S7).</summary>
    /// <param name="damaged">Told of each file that cannot be used; without it the first one is reported and fails the call.</param>
    public async ValueTask ApplyDeletesAsync(IReadOnlyList<SealedSegment> segments, IEnumerable<DeleteFileRecord> files,
        CancellationToken ct, Action<DamagedDeletes>? damaged = null)
    {
        if (segments.Count == 0)
        {
            return;
        }

        foreach (var file in files)
        {
            DeleteBatch batch;
            try
            {
                batch = await DeleteFile.ReadAsync(store, file, ct);
            }
            catch (MiniMilvusException e) when (e.Kind is ErrorKind.Corrupted or ErrorKind.NotFound)
            {
                if (damaged is null)
                {
                    await ReportDamageAsync(file, ct);
                    throw;
                }

                damaged(new DamagedDeletes(file, e));
                continue;
            }

            await pool.RunAsync(() =>
            {
                foreach (var segment in segments)
                {
                    segment.Delete(batch, ct);
                }

                return true;
            }, ct);
        }
    }

    /// <summary>Applies deletes that are in no file yet.</summary>
    public async ValueTask ApplyDeletesAsync(SealedSegment segment, LoggedDelete[] deletes, CancellationToken ct) =>
        await pool.RunAsync(() =>
        {
            foreach (var delete in deletes)
            {
                ct.ThrowIfCancellationRequested();
                LoadedShard.ApplyTo(segment, delete);
            }

            return true;
        }, ct);
}
