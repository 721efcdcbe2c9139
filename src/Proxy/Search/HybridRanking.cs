using System.Collections.Immutable;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Proxy.Reading;

namespace MiniMilvus.Proxy.Search;

/// <summary>Makes one ranking of the hits of several searches: by key, or by the best groups of them.</summary>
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
        for (var query = 0; query < queries; query++)
        {
            var shares = new Dictionary<PrimaryKey, (double Score, int Count, RowPick Pick)>();
            for (var search = 0; search < results.Length; search++)
            {
                ct.ThrowIfCancellationRequested();
                var (result, count, rank) = (results[search], results[search].Counts[query], 0);
                foreach (var row in ByScore(result, at[search], count, metrics[search]))
                {
                    var key = RowBatch.KeyOf(result.Keys, row);
                    var share = sign * reranker.Share(search, ++rank, result.Scores[row], metrics);
                    shares[key] = shares.TryGetValue(key, out var sum)
                        ? (reranker.Join(sum.Score, share), sum.Count + 1, sum.Pick)
                        : (share, 1, new RowPick(search, row));
                }

                at[search] += count;
            }

            var ranked = shares
                .Select(s => (s.Key, Score: reranker.Score(s.Value.Score, s.Value.Count, results[s.Value.Pick.Source], s.Value.Pick.Row),
                    s.Value.Pick))
                .OrderByDescending(s => s.Score).ThenBy(s => s.Key).Select(s => (s.Score, s.Pick));
            var window = (grouping is null
                ? ranked.Skip(offset).Take(limit)
                : Grouped(results, ranked).Skip(offset).Take(limit).SelectMany(g => g)).ToList();
            picks.AddRange(window.Select(w => w.Pick));
            scores.AddRange(window.Select(w => (float)(sign * w.Score)));
            counts.Add(window.Count);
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

    private IEnumerable<List<(double Score, RowPick Pick)>> Grouped(
        ImmutableArray<SearchResult> results, IEnumerable<(double Score, RowPick Pick)> ranked)
    {
        var values = results.Select(r => grouping!.Key.ColumnOf(r.Columns)).ToArray();
        return ranked.GroupBy(r => grouping!.Key.ValueAt(values[r.Pick.Source], r.Pick.Row))
            .Select(g => g.Take(grouping!.Size).ToList())
            .OrderByDescending(g => _scoreOfGroup(g.Select(r => r.Score)));
    }
}
