using System.Collections.Immutable;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Formats;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Search;

/// <summary>One vector search: it collects the candidates of all segments, and then fetches the output fields of the top hits.</summary>
internal sealed class SearchJobs(
    SearchRequest request, CollectionRecord collection, ReadView view, ISegmentSource segments, PageCache pages, ReadServices node)
{
    /// <summary>A <see cref="Hit"/> with the spare capacity of its list, and its row, key and score in the result.</summary>
    private const int HitBytes = 176;

    /// <summary>The <see cref="TopHits"/> of a query, and the first capacity of its list.</summary>
    private const int QueryBytes = 2 << 10;

    private readonly ScratchMemory _memory = new(node.Messages.Current);
    private readonly OutputColumns _output = new(request.OutputFields, view, segments, node);
    private readonly FieldSchema _field = collection.Schema.Find(request.VectorField)!;
    private Bm25? _bm25;

    public async Task<SearchResult> RunAsync(CancellationToken ct)
    {
        if (request.CountsTerms && request.Metric == MetricType.BM25)
        {
            await PrepareAsync(request, ct);
            return Flatten(NewCollector(request)).Result with { Statistics = _bm25!.Statistics };
        }

        var hits = await (request.Options.IsPage ? ReadPageAsync(ct) : FindAsync(request, ct));
        await _memory.SettleAsync(ct);
        var isSmall = HitsMaxOf(request) <= OutputColumns.FewRows;
        var (rows, result) = isSmall ? Flatten(hits) : await node.Pool.RunAsync(() => Flatten(hits), ct);
        var columns = await _output.ReadAsync(rows, pageBytes: 0, ct);
        _memory.Release();
        return result with { Columns = columns };
    }

    private long HitsMaxOf(SearchRequest search) => search.QueryCount * Math.Min(search.TopK, view.Rows);

    private long BytesOf(long hits) => (HitBytes * hits) + ((long)QueryBytes * request.QueryCount);

    private ValueTask ReserveInAdvanceAsync(SearchRequest search, CancellationToken ct) =>
        _output.ReserveInAdvanceAsync(HitsMaxOf(search), BytesOf(HitsMaxOf(search)), ct);

    /// <summary>Throws if the result or the memory of the call cannot have this many hits.</summary>
    private void Admit(long hits)
    {
        _output.CheckRows(Math.Min(hits, (long)request.QueryCount * request.TopK));
        _memory.GrowTo(BytesOf(hits));
    }

    /// <summary>The hits that a search is certain to find, so that too many are rejected before any distance is computed.</summary>
    private long HitsMinOf(SearchRequest search, ImmutableArray<VisibleRows> visible)
    {
        var findsEveryRow = _field.Type != DataType.SparseFloatVector && search.Options is { Radius: null, RangeFilter: null, After: null };
        return findsEveryRow ? search.QueryCount * Math.Min(search.TopK, visible.Sum(v => v.Recheck is null ? (long)v.Count : 0)) : 0;
    }

    /// <summary>Reserves memory. BM25 scores depend on the statistics of all segments, so a separate first pass collects them.</summary>
    private async ValueTask PrepareAsync(SearchRequest search, CancellationToken ct)
    {
        await ReserveInAdvanceAsync(search, ct);
        if (request.Metric != MetricType.BM25)
        {
            return;
        }

        var index = collection.Indexes.FirstOrDefault(i => i.Field == _field.Id);
        var weights = request.Statistics?.Weights ?? Bm25Weights.Of(index is null ? IndexParams.None : IndexParams.Of(index.Params));
        _bm25 = new Bm25(weights, request.ByteQueries);
        await segments.CountTermsAsync(_bm25, request.Statistics is null ? CountTermsAsync : null, ct);
        if (request.Statistics is { } ofAllShards)
        {
            _bm25.Statistics = ofAllShards;
        }
    }

    private async ValueTask<HitCollector> FindAsync(SearchRequest search, CancellationToken ct)
    {
        await PrepareAsync(search, ct);
        return await (search.Options.After is null ? CollectAsync(search, keys: null, ct) : CollectAfterAsync(search, ct));
    }

    /// <summary>Takes an iterator's page from the hits of its last scan, or scans for several pages. A first page always scans.</summary>
    private async ValueTask<HitCollector> ReadPageAsync(CancellationToken ct)
    {
        var key = new PageKey(request, view);
        var result = NewCollector(request);
        var page = result.NewPart(0);
        var ahead = request.Options.After is null ? null : pages.Find(key);
        if (ahead is not null && ahead.IsValidFor(collection, view) && ahead.TryFill(page, request.TopK))
        {
            await ReserveInAdvanceAsync(request, ct);
        }
        else
        {
            // A scan from the start can use a heap and needs no second pass, which outweighs finding the earlier pages again.
            var scan = request with { TopK = HitsToFind(ahead) };
            var restarts = ahead is { IsFromStart: true } && scan.TopK >= 2L * ahead.Count;
            if (!restarts || !(await ScanAsync(scan with { Options = scan.Options with { After = null } })).TryFill(page, request.TopK))
            {
                (await ScanAsync(scan)).Fill(page, request.TopK, first: 0);
            }
        }

        result.Add(0, page);
        return result;

        async ValueTask<HitsAhead> ScanAsync(SearchRequest scan)
        {
            var found = await FindAsync(scan, ct);
            var hits = new HitsAhead(scan, [.. found[0]], collection, view);
            pages.Keep(key, hits);
            result.Add(found.Cost);
            return hits;
        }
    }

    private int HitsToFind(HitsAhead? previous)
    {
        if (request.Options.After is not null)
        {
            return pages.HitsToFind(request.TopK, previous);
        }

        // A filter may leave few rows, and an inverted index skips the more rows the fewer hits are wanted.
        var scansAllRows = view.Filter is null && _field.Type != DataType.SparseFloatVector;
        return pages.FirstHitsToFind(request.TopK, scansAllRows ? view.Rows : 0);
    }

    private Task CountTermsAsync(ReadView part, CancellationToken ct) => TimeSlicedWork.RunAsync(part, isPlanShort: true,
        () => new ByteVectorSearch(request, _field, part.FindLiveRows(_field, ct), _bm25, node.Options, ct).PlanStatistics(), node, ct);

    private async Task<HitCollector> CollectAsync(SearchRequest search, ImmutableArray<PrimaryKey>? keys, CancellationToken ct)
    {
        var hits = NewCollector(search, keys);
        hits.Profile = view.Profile; // The other collectors only sum the costs of these.
        await segments.SearchAsync(hits, (part, token) => SearchAsync(part, hits, keys, token), ct);
        return hits;
    }

    /// <summary>
    /// Finds the hits after an iterator's last page. A key can have several rows, so a second pass finds the best one in each partition and
    /// drops the hit if that row was on an earlier page (Q5).
    /// </summary>
    private async Task<HitCollector> CollectAfterAsync(SearchRequest search, CancellationToken ct)
    {
        var result = NewCollector(search);
        var page = result.NewPart(0);
        for (var round = search; ;)
        {
            var next = await CollectAsync(round, keys: null, ct);
            (await FindBestAsync(round, next[0], ct)).ForEach(page.Offer);
            result.Add(next.Cost);
            if (next[0].Count < round.TopK || page.Sorted().Count == search.TopK)
            {
                result.Add(0, page);
                return result;
            }

            round = round with { TopK = 2 * round.TopK, Options = round.Options with { After = next[0][^1].Place } };
        }
    }

    /// <summary>For each hit, the best row of its key in its partition. The key's rows in other partitions compete for the top k.</summary>
    private async Task<List<Hit>> FindBestAsync(SearchRequest search, List<Hit> hits, CancellationToken ct)
    {
        var wanted = hits.Select(hit => hit.Row.Id).ToHashSet();
        ImmutableArray<PrimaryKey> keys = [.. hits.Select(hit => hit.Row.Key).Distinct()];
        for (var round = search with { Options = search.Options with { After = null } }; ; round = round with { TopK = 2 * round.TopK })
        {
            var found = (await CollectAsync(round, keys, ct))[0];
            var best = found.FindAll(hit => wanted.Contains(hit.Row.Id));
            if (best.Count >= hits.Count || found.Count < round.TopK)
            {
                return best;
            }
        }
    }

    private HitCollector NewCollector(SearchRequest search, ImmutableArray<PrimaryKey>? keys = null) =>
        new(search, _field, Admit) { Keys = keys };

    private Task SearchAsync(ReadView part, HitCollector hits, ImmutableArray<PrimaryKey>? keys, CancellationToken ct) =>
        TimeSlicedWork.RunAsync(part, keys is null && part.IsShort, () =>
        {
            var visible = part.FindVisibleRows(_field, keys, (long)request.QueryCount * hits.Request.TopK, ct);
            Admit(HitsMinOf(hits.Request, visible));
            var growing = visible.Count(v => v.Segment.IsGrowing);
            hits.Add(new SearchCost(0, visible.Sum(v => (long)v.Count), growing, visible.Length - growing));
            return request.ByteQueries.IsEmpty
                ? new VectorSearch(hits, _field.Dim, visible, node, ct).Plan(WillBeIndexed)
                : new ByteVectorSearch(hits.Request, _field, visible, _bm25, node.Options, ct).Plan(hits);
        }, node, ct);

    /// <summary>False for a FLAT index, and for the temporary copy of a cold segment, which is not part of the view.</summary>
    private bool WillBeIndexed(Segment segment) =>
        view.Segments.Contains(segment) && collection.Indexes.Any(i => i.Field == _field.Id && IndexFormat.Of(_field, i) is not null);

    /// <summary>Lays out the hits of all queries in parallel arrays. The result still lacks its output fields.</summary>
    private (List<FoundRow> Rows, SearchResult Result) Flatten(HitCollector hits)
    {
        var (counts, total) = (ImmutableArray.CreateBuilder<int>(request.QueryCount), 0);
        for (var query = 0; query < request.QueryCount; query++)
        {
            counts.Add(hits[query].Count);
            total += counts[query];
        }

        var rows = new List<FoundRow>(total);
        var (scores, elements) = (ImmutableArray.CreateBuilder<float>(total), request.Options.IsByElement ? new List<int>() : null);
        for (var query = 0; query < counts.Count; query++)
        {
            foreach (var hit in hits[query])
            {
                rows.Add(hit.Row);
                scores.Add(hit.Score);
                elements?.Add(hit.Element);
            }
        }

        return (rows, new SearchResult(
            counts.MoveToImmutable(), _output.KeysOf(rows), scores.MoveToImmutable(), [], view.Earliest, hits.Cost)
        {
            Elements = elements is null ? [] : [.. elements],
        });
    }
}
