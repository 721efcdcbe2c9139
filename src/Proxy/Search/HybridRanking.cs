using System.Collections.Immutable;
using System.Runtime.InteropServices;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Schema;
using MiniMilvus.Proxy.Reading;

namespace MiniMilvus.Proxy.Search;

/// <summary>Makes one ranking of the hits of several searches: by row, or by the best groups of them.</summary>
/// <param name="reranker">What a hit of a search is worth.</param>
/// <param name="grouping">Null = every hit by itself.</param>
/// <param name="groupScorer">What a group is worth of its rows: the <c>max</c> (also when null), <c>sum</c> or <c>avg</c>.</param>
internal sealed class HybridRanking(Reranker reranker, Grouping? grouping, string? groupScorer)
{
    private readonly Func<IEnumerable<double>, double> _scoreOfGroup = groupScorer switch
    {
        null or "max" => Enumerable.Max,
        "sum" => Enumerable.Sum,
        "avg" => Enumerable.Average,
        _ => throw MiniMilvusException.Invalid($"rank_group_scorer: expected max, sum or avg, found '{groupScorer}'"),
    };

    public Grouping? Grouping => grouping;

    /// <param name="results">One of each search, with the same queries.</param>
    public SearchResult Rank(
        ImmutableArray<SearchResult> results, ImmutableArray<MetricType> metrics, int queries, int offset, int limit, CancellationToken ct)
    {
        var at = new int[results.Length];
        var picks = new List<RowPick>();
        var scores = ImmutableArray.CreateBuilder<float>();
        var counts = ImmutableArray.CreateBuilder<int>(queries);
        var sign = reranker.PrefersSmall(metrics) ? -1 : 1;
        var candidates = new Dictionary<RowId, Candidate>(results.Sum(r => r.Counts[0]));
        for (var query = 0; query < queries; query++)
        {
            candidates.Clear();
            for (var search = 0; search < results.Length; search++)
            {
                ct.ThrowIfCancellationRequested();
                var (result, count, rank) = (results[search], results[search].Counts[query], 0);
                foreach (var row in ByScore(result, at[search], count, metrics[search]))
                {
                    var id = result.IdAt(row);
                    var share = sign * reranker.Share(search, ++rank, result.Scores[row], metrics);
                    ref var candidate = ref CollectionsMarshal.GetValueRefOrAddDefault(candidates, id, out _);
                    candidate ??= new Candidate(id, new RowPick(search, row));
                    candidate.Score = candidate.Shares++ == 0 ? share : reranker.Join(candidate.Score, share);
                }

                at[search] += count;
            }

            var ranked = candidates.Values.ToList();
            ranked.ForEach(c => c.Score = reranker.Score(c.Score, c.Shares, results[c.Pick.Source], c.Pick.Row));
            ranked.Sort((a, b) => b.Score.CompareTo(a.Score) is not 0 and var order ? order : a.Id.CompareTo(b.Id));
            var before = picks.Count;
            foreach (var candidate in grouping is null
                ? ranked.Skip(offset).Take(limit)
                : Grouped(results, ranked).Skip(offset).Take(limit).SelectMany(g => g))
            {
                picks.Add(candidate.Pick);
                scores.Add((float)(sign * candidate.Score));
            }

            counts.Add(picks.Count - before);
        }

        return ResultReducer.Pick(results, counts.MoveToImmutable(), picks) with { Scores = scores.ToImmutable(), Cost = default };
    }

    /// <summary>A search with groups has the rows of a group side by side.</summary>
    private IEnumerable<int> ByScore(SearchResult result, int first, int count, MetricType metric)
    {
        var rows = Enumerable.Range(first, count);
        return grouping is null ? rows
            : metric.IsDistance() ? rows.OrderBy(r => result.Scores[r])
            : rows.OrderByDescending(r => result.Scores[r]);
    }

    private IEnumerable<List<Candidate>> Grouped(ImmutableArray<SearchResult> results, List<Candidate> ranked)
    {
        var values = results.Select(r => grouping!.Key.ColumnOf(r.Columns)).ToArray();
        return ranked.GroupBy(r => grouping!.Key.ValueAt(values[r.Pick.Source], r.Pick.Row))
            .Select(g => g.Take(grouping!.Size).ToList())
            .OrderByDescending(g => _scoreOfGroup(g.Select(r => r.Score)));
    }

    /// <summary>A row that at least one search found.</summary>
    /// <param name="pick">Its row in the first of those searches.</param>
    private sealed class Candidate(RowId id, RowPick pick)
    {
        public RowId Id => id;
        public RowPick Pick => pick;
        public int Shares { get; set; }
        public double Score { get; set; }
    }
}
