using System.Collections.Immutable;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.QueryNode.Search;

namespace MiniMilvus.QueryNode.Cold;

/// <summary>
/// A search over resident and cold segments. A cold segment is searched through its cold index if possible. Otherwise its vectors are
/// streamed and scanned, which costs less than fetching a graph for one search.
/// </summary>
/// <param name="jobsOf">Creates the ordinary search of a view, with the BM25 statistics if they are already known.</param>
internal sealed class ColdSearch(ColdRead read, SearchRequest request, CollectionRecord collection, Bm25Weights weights,
    Func<SearchRequest, ReadView, Bm25?, SearchJobs> jobsOf, QueryNodeOptions options, IComputePool pool)
{
    private Bm25? _statistics;

    public async Task<SearchResult> RunAsync(CancellationToken ct)
    {
        if (request.Metric == MetricType.BM25)
        {
            // Scores depend on the statistics of all segments, which therefore take a pass of their own.
            _statistics = new Bm25(weights, request.ByteQueries);
            await read.StreamAsync(read.Parts, (view, _, token) => jobsOf(request, view, _statistics).CountTextsAsync(token), ct);
        }

        var found = request.After is null ? await TopKAsync(ct) : await NextPageAsync(ct);
        var hits = new HitList([new TopKResult(found.Take(), 0)], request.IsByElement);
        await read.AddOutputAsync(hits.Rows, ct);
        return await jobsOf(request, read.Resident, null).AssembleAsync(hits, found.Cost, ct);
    }

    private async Task<MergedHits> TopKAsync(CancellationToken ct)
    {
        var indexed = new ColdIndexSearch(read, request, collection, options, pool);
        var probing = indexed.TryRunAsync(ct);
        var scanning = ScanAsync(request, read.Parts.Except(indexed.Parts), null, ct);
        await Task.WhenAll((Task)probing, scanning);
        if (await probing is not { } probed)
        {
            return await ScanAsync(request, read.Parts, null, ct);
        }

        var found = await scanning;
        found.Add(probed.Take(), probed.Cost);
        return found;
    }

    /// <summary>A second pass drops the keys that an earlier page has returned from another segment (Q5).</summary>
    private async Task<MergedHits> NextPageAsync(CancellationToken ct)
    {
        var page = new MergedHits(request);
        for (var after = request.After; ;)
        {
            var next = await ScanAsync(request with { After = after }, read.Parts, null, ct);
            var hits = next.Take()[0];
            if (hits.Count == 0)
            {
                return page;
            }

            ImmutableArray<PrimaryKey> keys = [.. hits.Select(h => h.Key)];
            var best = await ScanAsync(request with { After = null }, read.Parts.Where(p => p.MayHave(keys)), keys, ct);
            page.Add([[.. hits.IntersectBy(best.Take()[0].Select(h => (h.Key, h.Score)), h => (h.Key, h.Score))]], next.Cost);
            if (hits.Count < request.TopK || page.Take()[0].Count == request.TopK)
            {
                return page;
            }

            after = new SearchPlace(hits[^1].Score, hits[^1].Key);
        }
    }

    /// <summary>Searches the resident segments and the given parts, optionally for some keys only.</summary>
    private async Task<MergedHits> ScanAsync(
        SearchRequest asked, IEnumerable<ColdPart> parts, ImmutableArray<PrimaryKey>? keys, CancellationToken ct)
    {
        var merged = new MergedHits(request);
        await read.StreamAsync(parts, async (view, stored, token) =>
        {
            using var narrowed = keys is { } some ? view.OnlyKeys(some) : null;
            var (queries, cost) = await jobsOf(asked with { OutputFields = [] }, narrowed ?? view, _statistics).FindHitsAsync(token);
            var rows = queries.SelectMany(hits => hits, (_, hit) => hit.Row);
            merged.Add(queries, cost, stored is null ? null : Excerpt.Of(stored, view.Segments[0], rows, view.Schema));
        }, ct);
        return merged;
    }
}
