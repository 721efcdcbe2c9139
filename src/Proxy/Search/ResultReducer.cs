using System.Collections.Immutable;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Reading;

namespace MiniMilvus.Proxy.Search;

/// <summary>
/// Merges the hits of several query nodes. For each query it orders them best first, breaks ties by primary key, keeps each row (or list
/// element) once (Q5), and applies the limit.
/// </summary>
internal static class ResultReducer
{
    public static SearchResult Reduce(ImmutableArray<SearchResult> results, int queries, MetricType metric, int limit)
    {
        foreach (var result in results)
        {
            CheckShape(result, queries);
        }

        if (results is [var only] && only.Counts.All(c => c <= limit))
        {
            return only; // A single node's result is already sorted and deduplicated.
        }

        var sources = results.Select(r => new Source(r, queries)).ToArray();
        var picks = new List<RowPick>();
        var counts = ImmutableArray.CreateBuilder<int>(queries);
        var seen = new HashSet<(RowId Row, int Element)>();
        for (var query = 0; query < queries; query++)
        {
            seen.Clear();
            var before = picks.Count;
            while (picks.Count - before < limit && Best(sources, query, metric) is { } pick)
            {
                var source = sources[pick.Source];
                source.Next[query]++;
                if (seen.Add((source.Result.IdAt(pick.Row), ElementOf(source.Result, pick.Row))))
                {
                    picks.Add(pick);
                }
            }

            counts.Add(picks.Count - before);
        }

        return Pick(results, counts.MoveToImmutable(), picks);
    }

    /// <summary>Builds one result from rows selected from several results.</summary>
    /// <param name="counts">The number of selected rows for each query.</param>
    public static SearchResult Pick(ImmutableArray<SearchResult> results, ImmutableArray<int> counts, IReadOnlyList<RowPick> picks) => new(
        counts,
        ResultColumnGather.Pick(ImmutableArray.CreateRange(results, r => r.Keys), picks),
        [.. picks.Select(p => results[p.Source].Scores[p.Row])],
        Columns(results, picks),
        results.Aggregate(Timestamp.Max, (earliest, r) => r.Snapshot < earliest ? r.Snapshot : earliest),
        results.Aggregate(default(SearchCost), (sum, r) => sum + r.Cost))
    {
        Elements = results.All(r => r.Elements.IsEmpty) ? [] : [.. picks.Select(p => ElementOf(results[p.Source], p.Row))],
    };

    private static void CheckShape(SearchResult result, int queries)
    {
        if (result.Counts.Length != queries || result.Keys.Count != result.Scores.Length || result.Counts.Sum() != result.Scores.Length)
        {
            throw MiniMilvusException.Internal($"query node: expected {queries} counts that add up to the hits, "
                + $"found {result.Counts.Length} counts, {result.Keys.Count} keys and {result.Scores.Length} scores");
        }
    }

    private static int ElementOf(SearchResult result, int row) => result.Elements.IsEmpty ? 0 : result.Elements[row];

    /// <summary>Sorts the hits of each query by field values instead of by score.</summary>
    public static SearchResult InOrder(SearchResult result, RowOrder order, CancellationToken ct)
    {
        var (picks, first) = (new List<RowPick>(result.Scores.Length), 0);
        foreach (var count in result.Counts)
        {
            picks.AddRange(order.Sort(result.Columns, Enumerable.Range(first, count), ct).Select(row => new RowPick(0, row)));
            first += count;
        }

        return Pick([result], result.Counts, picks);
    }

    /// <summary>Gathers the output columns of the selected rows.</summary>
    public static ImmutableArray<Column> Columns(ImmutableArray<SearchResult> results, IReadOnlyList<RowPick> picks) =>
        ImmutableArray.CreateRange(results[0].Columns, column => ResultColumnGather.Pick(
            ImmutableArray.CreateRange(results, r => r.Columns.First(other => other.Field == column.Field)), picks));

    /// <summary>Whether <paramref name="a"/> ranks above <paramref name="b"/>: a smaller distance or a larger similarity.</summary>
    public static bool IsBetter(float a, float b, MetricType metric) => metric.IsDistance() ? a < b : a > b;

    private static RowPick? Best(Source[] sources, int query, MetricType metric)
    {
        RowPick? best = null;
        for (var i = 0; i < sources.Length; i++)
        {
            var row = sources[i].Next[query];
            if (row < sources[i].Ends[query] && (best is not { } other || Precedes(sources, new RowPick(i, row), other, metric)))
            {
                best = new RowPick(i, row);
            }
        }

        return best;
    }

    private static bool Precedes(Source[] sources, RowPick a, RowPick b, MetricType metric)
    {
        var (scoreA, scoreB) = (sources[a.Source].Result.Scores[a.Row], sources[b.Source].Result.Scores[b.Row]);
        return scoreA == scoreB
            ? RowBatch.KeyOf(sources[a.Source].Result.Keys, a.Row).CompareTo(RowBatch.KeyOf(sources[b.Source].Result.Keys, b.Row)) < 0
            : IsBetter(scoreA, scoreB, metric);
    }

    private sealed class Source
    {
        public Source(SearchResult result, int queries)
        {
            Result = result;
            Next = new int[queries];
            Ends = new int[queries];
            var at = 0;
            for (var query = 0; query < queries; query++)
            {
                Next[query] = at;
                Ends[query] = at += result.Counts[query];
            }
        }

        public SearchResult Result { get; }
        public int[] Next { get; }
        public int[] Ends { get; }
    }
}
