using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Hnsw;

namespace MiniMilvus.QueryNode.Search;

/// <summary>
/// Divides a search into jobs for the compute pool. A small search runs as a single job, from filtering to reading the output fields,
/// because each additional job has to queue behind other work.
/// </summary>
internal sealed class SearchJobs(SearchRequest request, CollectionSchema schema, Bm25Weights weights, ReadView view,
    QueryNodeOptions options, HnswScratchPool scratch, IComputePool pool, MessageRoom room)
{
    private readonly AnswerSize _size = new(request.OutputFields, schema, options);
    private long _hits;

    private int ListDim => schema.Find(request.VectorField) is { IsVectorList: true } lists ? lists.Dim : 0;

    /// <summary>The BM25 statistics, if the view is only a part of the search.</summary>
    public Bm25? Statistics { get; init; }

    public async Task<SearchResult> RunAsync(CancellationToken ct)
    {
        // Reserved before the search: while they are collected, hits take more memory than in the response.
        await room.EnterAsync(_size.OfHits(request.QueryCount * Math.Min(request.TopK, view.Segments.Sum(s => (long)s.Rows))), ct);
        var found = await FindAsync(ct);
        return found.Whole ?? await AssembleAsync(found.Hits, found.Cost, found.Bytes, ct);
    }

    /// <summary>Adds the view's texts to <see cref="Statistics"/>.</summary>
    public async Task CountTextsAsync(CancellationToken ct)
    {
        var search = await view.RunAsync(pool, () => new ByteVectorSearch(
            request, [], view.FindLiveRows(request.VectorField, ct), weights, view.At, options, ListDim, Statistics), ct);
        await ShareAsync(new TimeSlicedWork(search.TextParts, options.SliceFloats, part => search.Count((int)part)), ct);
    }

    public async Task<(IReadOnlyList<List<Hit>> Queries, SearchCost Cost)> FindHitsAsync(CancellationToken ct)
    {
        var found = await FindAsync(ct);
        return (found.Hits.Queries, found.Cost);
    }

    public Task<SearchResult> AssembleAsync(HitList hits, SearchCost cost, CancellationToken ct) =>
        AssembleAsync(hits, cost, _size.Of(hits.Rows), ct);

    private async Task<SearchResult> AssembleAsync(HitList hits, SearchCost cost, long bytes, CancellationToken ct)
    {
        await room.EnterAsync(bytes, ct);
        return await view.RunAsync(pool, () => Assemble(hits, cost), ct);
    }

    private Task<Found> FindAsync(CancellationToken ct) => !request.ByteQueries.IsEmpty ? BytesAsync(ct)
        : request.IsPage ? view.RunAsync(pool, () => Page(ct), ct)
        : SearchAsync(ct);

    private async Task<Found> SearchAsync(CancellationToken ct)
    {
        var groups = (request.QueryCount + options.QueriesPerJob - 1) / options.QueriesPerJob;
        // Evaluating a filter usually reads every row, so it may not be a short job.
        var (search, found) = await (view.IsShort ? view.RunShortAsync(pool, () => Begin(groups, ct), ct)
            : view.RunAsync(pool, () => Begin(groups, ct), ct));
        if (found is not null)
        {
            return found;
        }

        var answers = new TopKResult[groups];
        // Run at most one job per thread, so that a large batch does not queue ahead of later requests.
        var lanes = Math.Min(groups, options.SearchThreads);
        await Task.WhenAll(Enumerable.Range(0, lanes).Select(async lane =>
        {
            for (var group = lane; group < groups; group += lanes)
            {
                answers[group] = await AnswerAsync(search, group * options.QueriesPerJob, ct);
            }
        }));
        return await (groups == 1 ? view.RunShortAsync(pool, () => Weigh(answers, search), ct)
            : view.RunAsync(pool, () => Weigh(answers, search), ct));
    }

    private Found Page(CancellationToken ct)
    {
        var scan = new PageScan(request, view.FindVisibleRows(request.VectorField, ct), view.At, schema.Find(request.VectorField)!.Dim, ct);
        TopKResult[] found = [Count(scan.Run())];
        return Weigh(found, scan.Cost);
    }

    private async Task<Found> BytesAsync(CancellationToken ct)
    {
        var (search, found) = await (view.IsShort ? view.RunShortAsync(pool, () => BeginBytes(ct), ct)
            : view.RunAsync(pool, () => BeginBytes(ct), ct));
        if (found is not null)
        {
            return found;
        }

        await ShareAsync(search.Texts, ct);
        await ShareAsync(search.Parts, ct);
        return await view.RunAsync(pool, () => Weigh(search.Search), ct);
    }

    /// <returns>The search state, and the result if the search finished in its first time slices.</returns>
    private ((ByteVectorSearch Search, TimeSlicedWork Texts, TimeSlicedWork Parts) Search, Found? Found) BeginBytes(CancellationToken ct)
    {
        var visible = view.FindVisibleRows(request.VectorField, ct);
        var texts = request.Metric != MetricType.BM25 || Statistics is not null ? []
            : view.Filter is null ? visible : view.FindLiveRows(request.VectorField, ct);
        var search = new ByteVectorSearch(request, visible, texts, weights, view.At, options, ListDim, Statistics) { Stop = ct };
        var (counts, parts) = (new TimeSlicedWork(search.TextParts, options.SliceFloats, part => search.Count((int)part)),
            new TimeSlicedWork(search.Parts, options.SliceFloats, part =>
            {
                _size.Check(search.Hits);
                return search.Search(part);
            }));
        var isOver = counts.Run(ct) && parts.Run(ct);
        return ((search, counts, parts), isOver ? Weigh(search) : null);
    }

    /// <summary>Runs long work on several threads, each of which yields to other jobs after every time slice.</summary>
    private async Task ShareAsync(TimeSlicedWork turns, CancellationToken ct) =>
        await Task.WhenAll(Enumerable.Range(0, turns.IsOver ? 0 : options.SearchThreads).Select(async _ =>
        {
            while (!await view.RunAsync(pool, () => turns.Run(ct), ct))
            {
                // Other jobs run between time slices.
            }
        }));

    /// <returns>The search state, and the result if the search was small enough to finish immediately.</returns>
    private (VectorSearch Search, Found? Found) Begin(int groups, CancellationToken ct)
    {
        var search = new VectorSearch(request, view.FindVisibleRows(request.VectorField, ct), view.At,
            schema.Find(request.VectorField)!.Dim, options, scratch, Math.Max(1, options.SearchThreads / groups), ct);
        return (search, groups == 1 && search.Slices == 1 && search.IsShort ? Weigh([Answer(search, 0)], search) : null);
    }

    /// <summary>
    /// Runs one group of queries. If it is split into slices and the search is short, the calling thread may run one slice.
    /// </summary>
    private async Task<TopKResult> AnswerAsync(VectorSearch search, int first, CancellationToken ct)
    {
        if (search.Slices == 1)
        {
            return await view.RunAsync(pool, () => Answer(search, first), ct);
        }

        var others = Enumerable.Range(1, search.Slices - 1).Select(s => view.RunAsync(pool, () => Collect(s), ct)).ToList();
        var own = search.IsShort ? view.RunShortAsync(pool, () => Collect(0), ct) : view.RunAsync(pool, () => Collect(0), ct);
        var slices = await Task.WhenAll([own, .. others]);
        return await view.RunShortAsync(pool, () => Count(search.Finish(first, CountFrom(first), slices)), ct);

        PartialTopK Collect(int slice) => search.Collect(slice, first, CountFrom(first));
    }

    private TopKResult Answer(VectorSearch search, int first)
    {
        CheckHits();
        return Count(search.Finish(first, CountFrom(first), [search.Collect(0, first, CountFrom(first))]));
    }

    private TopKResult Count(TopKResult found)
    {
        Interlocked.Add(ref _hits, found.Queries.Sum(q => q.Count));
        CheckHits();
        return found;
    }

    private void CheckHits() => _size.Check(Interlocked.Read(ref _hits));

    private int CountFrom(int first) => Math.Min(options.QueriesPerJob, request.QueryCount - first);

    private Found Weigh(ByteVectorSearch search)
    {
        _size.Check(search.Hits);
        return Weigh([search.Result], search.Cost);
    }

    private Found Weigh(TopKResult[] answers, VectorSearch search) => Weigh(answers, search.Cost(answers.Sum(a => a.Distances)));

    private Found Weigh(TopKResult[] answers, SearchCost cost)
    {
        var hits = new HitList(answers, request.IsByElement);
        var bytes = _size.Of(hits.Rows);
        return new Found(hits, cost, bytes, bytes <= MessageRoom.SmallBytes ? Assemble(hits, cost) : null);
    }

    private SearchResult Assemble(HitList hits, SearchCost cost) => new(
        hits.Counts,
        HitColumnGather.Field(schema.PrimaryKey.Id, schema, hits.Rows),
        hits.Scores,
        HitColumnGather.Fields(request.OutputFields, schema, hits.Rows),
        view.At,
        cost)
    {
        Elements = hits.Elements,
    };

    /// <param name="Whole">The assembled result, if it is small.</param>
    private sealed record Found(HitList Hits, SearchCost Cost, long Bytes, SearchResult? Whole);
}
