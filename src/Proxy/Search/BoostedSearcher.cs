using System.Collections.Immutable;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Schema;
using MiniMilvus.Proxy.Query;
using MiniMilvus.Proxy.Reading;
using MiniMilvus.Proxy.Writes;

namespace MiniMilvus.Proxy.Search;

/// <summary>
/// Searches with boosts. What a boost lifts may lie far behind the best hits, so the best rows that pass its filter are looked for, too;
/// and what it sinks makes room for rows behind, so there are some to spare.
/// </summary>
internal sealed class BoostedSearcher(Searcher searcher, Retriever retriever, ProxyOptions options)
{
    private const int Spare = 2;

    // What a hit takes in the filter that tests it, and in the set of the rows that pass.
    private const long TestedBytes = 256, PassingBytes = 64;

    public async ValueTask<SearchResult> SearchAsync(PreparedSearch search, Boosts boosts, ReadSnapshot snapshot, CancellationToken ct)
    {
        var fields = search.Fields.Union(boosts.Fields).ToImmutableArray();
        var all = await searcher.SearchAsync(Wide(search.Plan.Limit * Spare, search.Filter), snapshot, ct);
        var lifted = await SubSearches.RunAllAsync(boosts.Functions.Select(b => b.Filter).OfType<FilterExpression>(),
            f => searcher.SearchAsync(Wide(search.Plan.Limit, search.Filter.And(f)), snapshot, ct).AsTask());
        ImmutableArray<SearchResult> found = [all, .. lifted];
        search.Memory.Add(TestedBytes * found.Sum(result => (long)result.Keys.Count));
        var ids = found.SelectMany(r => RowId.AllOf(r.Keys, r.Columns)).ToHashSet();
        var passing = await SubSearches.RunAllAsync(boosts.Functions, b => PassingAsync(search, b.Filter, ids, snapshot, ct));
        return Rank(search, boosts, found, passing, ct);

        PreparedSearch Wide(int rows, ReadFilter filter)
        {
            rows = Math.Min(rows, options.ResultWindowMax);
            var plan = search.Plan with { Limit = rows };
            return search with { Plan = plan, Filter = filter, Fields = fields };
        }
    }

    /// <summary>Which of the rows pass a filter.</summary>
    private async Task<HashSet<RowId>> PassingAsync(
        PreparedSearch search, FilterExpression? filter, HashSet<RowId> ids, ReadSnapshot snapshot, CancellationToken ct)
    {
        if (filter is null || ids.Count == 0)
        {
            return ids;
        }

        var key = search.Collection.Schema.PrimaryKey;
        var found = await retriever.RetrieveAsync(search.Collection, Retriever.RequestFor(search.Collection) with
        {
            Partitions = search.Partitions,
            Where = ReadFilter.Of(new AndFilter([KeyColumns.FilterOf(key, ids.Select(id => id.Key).Distinct()), filter])),
            OutputFields = Retriever.WithPartition(search.Collection, [key.Id]),
        }, snapshot, ct);
        search.Memory.Add(PassingBytes * found.Count);
        return [.. RowId.AllOf(found.Columns[0], found.Columns)];
    }

    private static SearchResult Rank(
        PreparedSearch search, Boosts boosts, ImmutableArray<SearchResult> found, List<HashSet<RowId>> passing, CancellationToken ct)
    {
        var (plan, at) = (search.Plan, new int[found.Length]);
        var (counts, picks, scores) = (ImmutableArray.CreateBuilder<int>(), new List<RowPick>(), ImmutableArray.CreateBuilder<float>());
        for (var query = 0; query < search.Queries.Count; query++)
        {
            var hits = new Dictionary<RowId, (float Score, RowPick Pick)>();
            for (var source = 0; source < found.Length; source++)
            {
                var result = found[source];
                for (var end = at[source] + result.Counts[query]; at[source] < end; at[source]++)
                {
                    var (row, id) = (at[source], result.IdAt(at[source]));
                    if (!hits.ContainsKey(id))
                    {
                        hits.Add(id, (Score(result, id, row), new RowPick(source, row)));
                    }
                }
            }

            var ranked = (plan.Metric.IsDistance() ? hits.OrderBy(h => h.Value.Score) : hits.OrderByDescending(h => h.Value.Score))
                .ThenBy(h => h.Key).Take(plan.Limit).Select(h => h.Value).ToList();
            counts.Add(ranked.Count);
            picks.AddRange(ranked.Select(h => h.Pick));
            scores.AddRange(ranked.Select(h => h.Score));
        }

        return ResultReducer.Pick(found, counts.ToImmutable(), picks) with { Scores = scores.ToImmutable() };

        float Score(SearchResult result, RowId id, int row)
        {
            ct.ThrowIfCancellationRequested();
            var values = boosts.Functions.Where((_, i) => passing[i].Contains(id))
                .Select(b => b.ValueOf(result.Columns, id.Key, row, found[0].Snapshot.Value)).ToList();
            return boosts.Score(result.Scores[row], values);
        }
    }
}
