using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Runtime.InteropServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Rows;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.QueryNode.Channels;
using MiniMilvus.QueryNode.Loading;
using MiniMilvus.QueryNode.Sealed;
using MiniMilvus.QueryNode.Search;
using MiniMilvus.QueryNode.Segments;
using MiniMilvus.Segments;

namespace MiniMilvus.QueryNode.Cold;

/// <summary>A segment that a read covers and that is not entirely in memory.</summary>
/// <param name="Buffered">The shard's buffered deletes when the read began (Q10).</param>
/// <param name="Resident">Its resident copy, which lacks some fields, or null if it is cold.</param>
internal sealed record ColdPart(StoredSegment Stored, ReadOnlyMemory<LoggedDelete> Buffered, SealedSegment? Resident)
{
    public bool Lacks(ImmutableArray<FieldId> fields) => Resident?.Residency?.Skipped.Any(fields.Contains) ?? true;

    /// <summary>False if the segment's key range excludes all of the keys.</summary>
    public bool MayHave(IEnumerable<PrimaryKey>? keys) =>
        keys is null || Stored.Record.Keys is not { } range || keys.Any(k => k.Number >= range.First && k.Number <= range.Last);

    /// <summary>Whether the catalog alone shows that every row of the segment is visible and passes the filter.</summary>
    public bool IsFullyVisible(ReadView view) => Stored.Files is { Record: var record } files
        && view.Filter is null && !files.Deletes.Any() && !MayHaveBufferedDeletes()
        && record.MaxTick <= view.TimestampOf(record.Id) && record.MaxTick < record.RowsUntil && record.MinTick > view.Expired;

    /// <summary>False if every buffered delete is older than the segment or outside its key range.</summary>
    private bool MayHaveBufferedDeletes() => MemoryMarshal.ToEnumerable(Buffered).Any(delete => delete.Tick > Stored.Record.MinTick
        && (Stored.Record.Keys is not { } range || delete.Keys is not ScalarColumn<long> keys
            || keys.Values.Span.ContainsAnyInRange(range.First, range.Last)));
}

/// <summary>
/// Performs the I/O of one read over cold segments. It loads private copies of the needed columns, a few segments at a time, and fetches
/// the output fields of the result with range reads. Any failure fails the whole read (Q6). On disposal, it requests a background load of
/// the segments that it used.
/// </summary>
internal sealed class ColdRead : ISegmentSource
{
    /// <summary>
    /// The number of segments read concurrently, to hide the bucket's latency. Memory is bounded separately, by the quotas of <see
    /// cref="ColdFiles"/>.
    /// </summary>
    public const int Concurrency = 64;

    private readonly CollectionRecord _collection;
    private readonly ImmutableArray<FieldId> _searched;
    private readonly ImmutableArray<FieldId> _output;
    private readonly ReadServices _services;
    private readonly Dictionary<SegmentId, StoredSegment> _lackingOutput;
    private readonly ConcurrentDictionary<SegmentId, SegmentReader> _readers = [];
    private readonly ConcurrentDictionary<SegmentId, (int[] Rows, ImmutableArray<Column> Columns)> _fetched = [];
    private readonly ConcurrentQueue<StoredSegment> _used = [];
    private readonly MemoryQuota _queue;
    private readonly ShardParts _shared;
    private readonly List<StoredSegment> _copied;
    private readonly bool _isUse;
    private readonly ColdTextFilter? _textFilter;
    private readonly ImmutableArray<PrimaryKey>? _filterKeys;
    private readonly ConcurrentDictionary<SegmentId, ColdBm25Search> _bm25Searches = [];

    private ColdRead(ReadView view, CollectionRecord collection, ImmutableArray<FieldId> searched, ImmutableArray<FieldId> output,
        bool isUse, ShardParts shared, ReadServices node)
    {
        var fields = FilterFields.Of(view.Filter).AddRange(searched);
        (_collection, _searched, _output, _isUse, _shared, _services) = (collection, searched, output, isUse, shared, node);
        _textFilter = TextFilter.FieldsOf(view.Filter).IsEmpty ? null : new ColdTextFilter(this, view.CompiledFilter!);
        _filterKeys = PrimaryKeyFilter.TryGetCandidates(view.Filter, view.Schema);
        (_queue, _copied) = (Files.NewQueue(), isUse ? [.. FindCopied(view, searched)] : []);
        _copied.ForEach(stored => Interlocked.Increment(ref stored.Copies));
        var lacking = view.Cold.Where(p => p.Lacks(fields)).ToList();
        Resident = view.Over([.. view.Segments.Except(lacking.Select(p => p.Resident).OfType<Segment>())]);
        Parts = [.. lacking.Where(p => p.Stored.Record.MinTick <= view.At && p.Stored.Record.MaxTick > view.Expired)];
        _lackingOutput = view.Cold.Where(p => p.Lacks(fields) || p.Lacks(output)).ToDictionary(p => p.Stored.Id, p => p.Stored);
        shared.Metrics.ColdReads.Add(1);
    }

    public ColdFiles Files => _shared.Cold;

    public ReadServices Services => _services;

    /// <summary>The segments that have the searched field and the filter's fields in memory.</summary>
    public ReadView Resident { get; }

    /// <summary>The segments that lack one of those fields in memory and must be read from storage.</summary>
    public ImmutableArray<ColdPart> Parts { get; }

    /// <param name="searched">The vector field of a search, or the fields that a query is ordered by.</param>
    /// <returns>The view itself if everything that the read needs is in memory.</returns>
    public static ISegmentSource Over(ReadView view, CollectionRecord collection, ImmutableArray<FieldId> searched,
        ImmutableArray<FieldId> output, bool isUse, ShardParts shared, ReadServices node) =>
        !view.Cold.IsEmpty && view.Cold.Any(p => p.Lacks([.. FilterFields.Of(view.Filter), .. searched, .. output]))
            ? new ColdRead(view, collection, searched, output, isUse, shared, node)
            : view;

    /// <summary>The cold segments of which a read needs whole columns, because neither their key range nor a cold index suffices.</summary>
    public static IEnumerable<StoredSegment> FindCopied(ReadView view, ImmutableArray<FieldId> searched)
    {
        var isSearch = searched.Any(field => view.Schema.Find(field) is { IsVector: true });
        var keys = isSearch ? null : PrimaryKeyFilter.TryGetCandidates(view.Filter, view.Schema);
        return view.Cold.Where(p => p.Resident is null && p.MayHave(keys)
            && !(isSearch && p.Stored.Record.Indexes.Any(i => i.ColdBytes > 0 && searched.Contains(i.Field)) && p.IsFullyVisible(view)))
            .Select(p => p.Stored);
    }

    public Task VisitAsync(ImmutableArray<PrimaryKey>? keys, Func<ReadView, CancellationToken, Task> visit, CancellationToken ct) =>
        Task.WhenAll(StreamAsync(Parts.Where(p => p.MayHave(keys)), visit, ct), visit(Resident, ct));

    public async Task<long> CountAsync(
        ImmutableArray<PrimaryKey>? keys, Func<ReadView, CancellationToken, Task<long>> count, CancellationToken ct)
    {
        var byFullVisibility = Parts.Where(p => p.MayHave(keys)).ToLookup(p => p.IsFullyVisible(Resident));
        var rows = byFullVisibility[true].Sum(p => p.Stored.Record.Rows) + await count(Resident, ct);
        await StreamAsync(byFullVisibility[false], async (view, token) => Interlocked.Add(ref rows, await count(view, token)), ct);
        return rows;
    }

    public Task CountTermsAsync(Bm25 bm25, Func<ReadView, CancellationToken, Task>? count, CancellationToken ct)
    {
        var index = _collection.Indexes.FirstOrDefault(i => _searched.Contains(i.Field));
        return Task.WhenAll(Concurrently.ForEachAsync(Parts, Concurrency, async (part, token) =>
        {
            var search = ColdPostingsFile.Find(this, part, index?.Id) is { } file ? new ColdBm25Search(this, part, file, bm25) : null;
            if (search is not null && await search.TryCountAsync(token))
            {
                _bm25Searches[part.Stored.Id] = search;
            }
            else if (count is not null)
            {
                using var view = await LoadAsync(part, _searched, isFiltered: false, token);
                await count(view, token);
            }
        }, ct), count?.Invoke(Resident, ct) ?? Task.CompletedTask);
    }

    /// <summary>
    /// Searches all segments. A cold segment without a usable cold index is scanned, which costs less than downloading its graph.
    /// </summary>
    public async Task SearchAsync(HitCollector hits, Func<ReadView, CancellationToken, Task> search, CancellationToken ct)
    {
        if (hits.Keys is not null || !_bm25Searches.IsEmpty)
        {
            await Task.WhenAll(Concurrently.ForEachAsync(Parts.Where(p => p.MayHave(hits.Keys)), Concurrency, async (part, token) =>
            {
                if (!_bm25Searches.TryGetValue(part.Stored.Id, out var bm25) || !await bm25.TrySearchAsync(hits, hits.Keys, token))
                {
                    await StreamAsync([part], search, token);
                }
            }, ct), search(Resident, ct));
            return;
        }

        var indexed = new ColdIndexSearch(this, hits.Request, _collection, _services.Options, _services.Pool);
        indexed.Parts.ToList().ForEach(p => _used.Enqueue(p.Stored)); // Load all later: even one without hits costs a round trip.
        var probing = indexed.TryRunAsync(hits, ct);
        await Task.WhenAll(probing, StreamAsync(Parts.Except(indexed.Parts), search, ct), search(Resident, ct));
        await StreamAsync(await probing ? [] : indexed.Parts, search, ct);
    }

    /// <summary>
    /// Fetches keys, ticks and output fields with range reads, skipping segments whose rows an earlier call already fetched.
    /// </summary>
    public async Task<Func<FoundRow, RowRun>> FetchAsync(IReadOnlyList<FoundRow> rows, CancellationToken ct)
    {
        ImmutableArray<FieldId> fields = [.. _output.Prepend(FieldId.Timestamp).Prepend(Resident.Schema.PrimaryKey.Id).Distinct()];
        var missing = rows.Where(r => _lackingOutput.ContainsKey(r.Segment)).GroupBy(r => r.Segment, r => r.Row)
            .Where(g => !_fetched.TryGetValue(g.Key, out var known) || g.Except(known.Rows).Any());
        await Concurrently.ForEachAsync(missing, Concurrency, async (group, token) =>
        {
            var (stored, wanted) = (_lackingOutput[group.Key], group.Distinct().Order().ToArray());
            var manifest = (await OpenAsync(stored, token)).Manifest;

            // Estimated from the average row, so that an oversized result is rejected before it fills the memory.
            var bytes = manifest.Files.Where(f => _output.Contains(f.Field)).Sum(f => f.Bytes * wanted.Length / manifest.Rows);
            await _services.Messages.Current.ReserveMessageAsync(bytes, token);
            _fetched[stored.Id] = (wanted, [.. await ReadRowsAsync(stored, fields, wanted, token)]);
        }, ct);
        var inMemory = await Resident.FetchAsync(rows, ct);

        // Fetched columns contain only the requested rows. FirstRow is chosen so that Row - FirstRow is the row's position in them.
        return found => _fetched.TryGetValue(found.Segment, out var fetched)
            ? new RowRun(fetched.Columns, found.Row - Array.BinarySearch(fetched.Rows, found.Row), fetched.Rows.Length)
            : inMemory(found);
    }

    /// <summary>Reads a manifest, and keeps it until the read ends.</summary>
    public async Task<SegmentReader> OpenAsync(StoredSegment stored, CancellationToken ct) =>
        _readers[stored.Id] = await PeekAsync(stored, ct);

    /// <summary>Reads a manifest without keeping it, for steps that visit every segment.</summary>
    public async Task<SegmentReader> PeekAsync(StoredSegment stored, CancellationToken ct)
    {
        _used.Enqueue(stored);
        return _readers.GetValueOrDefault(stored.Id) ?? await Files.Store.ReadAsync(stored, () => Files.Store.OpenAsync(stored.Record, ct));
    }

    public async Task<Column[]> ReadRowsAsync(StoredSegment stored, IEnumerable<FieldId> fields, int[] rows, CancellationToken ct)
    {
        var reader = await OpenAsync(stored, ct);
        return await Files.Store.ReadAsync(stored, () => Files.ReadRowsAsync(reader, fields, rows, ct));
    }

    /// <summary>The live rows that pass the filter, if it applies, and have one of the keys, if any are given. Null means all.</summary>
    public async Task<BitSet?> FindVisibleAsync(ColdPart part, bool isFiltered, ImmutableArray<PrimaryKey>? keys, CancellationToken ct)
    {
        using var unfiltered = Resident.Over([], filter: null);
        if (keys is null && part.IsFullyVisible(isFiltered ? Resident : unfiltered))
        {
            return null;
        }

        using var view = await LoadAsync(part, [], isFiltered, ct);
        var rows = view.Segments is [var segment] ? segment.Rows : (int)part.Stored.Record.Rows;
        if (await view.RunAsync(_services.Pool, isShort: false, () => view.FindVisibleRows(null, keys, null, ct), ct) is not [var visible])
        {
            return new BitSet(rows); // No row is visible.
        }

        return visible.Count == rows ? null : (visible.Allowed ?? new BitSet(visible.Rows, true)).Extend(rows, false);
    }

    /// <summary>
    /// A view of one segment with the given fields and those that the filter needs. It occupies memory until it is disposed. It is empty if
    /// the key range or the postings show that no row passes the filter.
    /// </summary>
    private async Task<ReadView> LoadAsync(ColdPart part, ImmutableArray<FieldId> fields, bool isFiltered, CancellationToken ct)
    {
        if (isFiltered && !part.MayHave(_filterKeys))
        {
            return Resident.Over([]);
        }

        _used.Enqueue(part.Stored);
        var bound = !isFiltered ? (null, [])
            : _textFilter is null ? (Resident.CompiledFilter, FilterFields.Of(Resident.Filter))
            : await _textFilter.BindAsync(part, await PeekAsync(part.Stored, ct), ct);
        if (bound is not var (filter, filtered))
        {
            return Resident.Over([]);
        }

        fields = fields.AddRange(filtered);
        var segment = await Files.Store.ReadAsync(part.Stored, async () =>
        {
            var reader = _readers.GetValueOrDefault(part.Stored.Id) ?? await Files.Store.OpenAsync(part.Stored.Record, ct);
            return await Files.LoadAsync(part.Stored.Files, reader, part.Buffered, fields.Contains, _queue, ct);
        });
        var view = Resident.Over([segment], filter);
        segment.Release();
        return view;
    }

    public void Dispose()
    {
        Resident.Dispose();
        foreach (var stored in _isUse ? _used : [])
        {
            stored.RequestLoad(); // Deferred until the end, so that the downloads do not compete with this read.
        }

        _copied.ForEach(stored => Interlocked.Decrement(ref stored.Copies));
        _shared.ResidencyChanged.Pulse();
    }

    private Task StreamAsync(IEnumerable<ColdPart> parts, Func<ReadView, CancellationToken, Task> visit, CancellationToken ct) =>
        Concurrently.ForEachAsync(parts, Concurrency, async (part, token) =>
        {
            using var view = await LoadAsync(part, _searched, isFiltered: true, token);
            await visit(view, token);
        }, ct);
}
