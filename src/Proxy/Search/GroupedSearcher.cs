using System.Collections.Immutable;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Schema;
using MiniMilvus.Proxy.Reading;

namespace MiniMilvus.Proxy.Search;

/// <summary>
/// Searches with <c>group_by_field</c>. Groups are found in rounds, best first: each search leaves out the groups that are known, so a
/// group with many near rows hides no other, and every round finds one more group at least.
/// </summary>
internal sealed class GroupedSearcher(Searcher searcher, ProxyOptions options)
{
    /// <summary>A first round of fewer rows, over all queries, would cost the same.</summary>
    private const int RowsMin = 64;

    public async ValueTask<SearchResult> SearchAsync(PreparedSearch search, Grouping grouping, ReadSnapshot snapshot, CancellationToken ct)
    {
        var groups = search.Plan.Limit;
        // Some to spare, but for vectors, which are most of an answer: later rounds find what is missing.
        var spare = search.Fields.Concat(search.LaterFields).Any(f => search.Collection.Schema.Find(f) is { IsVector: true }) ? 1L : 2L;
        var rows = (int)Math.Min(Math.Max(RowsMin / search.Queries.Count, spare * groups * grouping.Size), options.ResultWindowMax);
        var wide = search with
        {
            Plan = search.Plan with { Grouping = null, Limit = rows },
            Fields = search.Fields.Contains(grouping.Key.Field.Id) ? search.Fields : search.Fields.Add(grouping.Key.Field.Id),
        };
        var results = new List<SearchResult> { await searcher.SearchAsync(wide, snapshot, ct) };
        var found = new List<FoundGroups>();
        for (int query = 0, row = 0; query < search.Queries.Count; row += results[0].Counts[query++])
        {
            ct.ThrowIfCancellationRequested();
            var all = new FoundGroups(grouping, groups);
            all.Take(results, 0, row, results[0].Counts[query], isAll: results[0].Counts[query] < rows);
            found.Add(all);
            await CompleteAsync(wide with { Queries = search.Queries.At(query) }, all, results, snapshot, ct);
        }

        return Assemble(found, results);
    }

    private async ValueTask CompleteAsync(
        PreparedSearch wide, FoundGroups found, List<SearchResult> results, ReadSnapshot snapshot, CancellationToken ct)
    {
        while (found.IsWanting)
        {
            var next = await searcher.SearchAsync(wide with { Filter = wide.Filter.And(found.Others()) }, snapshot, ct);
            results.Add(next);
            var known = found.Groups.Count;
            found.Take(results, results.Count - 1, 0, next.Counts[0], isAll: next.Counts[0] < wide.Plan.Limit);
            if (found.IsWanting && found.Groups.Count == known)
            {
                throw MiniMilvusException.Internal("grouped search: a round that excluded the known groups found no new one");
            }
        }

        foreach (var group in found.Short())
        {
            var members = wide with { Filter = wide.Filter.And(found.Only(group)), Plan = wide.Plan with { Limit = found.Size } };
            results.Add(await searcher.SearchAsync(members, snapshot, ct));
            group.Replace(results.Count - 1, results[^1].Counts[0]);
        }
    }

    private static SearchResult Assemble(List<FoundGroups> found, List<SearchResult> results)
    {
        var picks = found.Select(f => f.Groups.SelectMany(g => g.Members).ToList()).ToList();
        var all = ResultReducer.Pick([.. results], [.. picks.Select(p => p.Count)], [.. picks.SelectMany(p => p)]);
        return all with { Snapshot = results[0].Snapshot };
    }
}
