using System.Diagnostics;
using MiniMilvus.Index;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Ranking;

namespace MiniMilvus.Benchmarks.IndexAlone;

/// <summary>Asks an index all queries, one after the other, and tells how long it took and what was found.</summary>
/// <param name="search">The search for an ef.</param>
/// <param name="truth">The nearest rows of each query, where not all rows are allowed.</param>
internal sealed class IndexSearcher(VectorIndex index, IndexData data, Func<int, IndexSearch> search, int[]? truth = null)
{
    private readonly float[] _queries = data.ReadQueries();
    private readonly int[] _truth = truth ?? data.ReadTruth();
    private readonly HnswScratchPool _pool = new();
    private readonly Neighbor[] _results = new Neighbor[IndexData.Queries * IndexData.TopK];

    public static readonly TimeSpan WarmUpTime = TimeSpan.FromSeconds(3);

    public double DistancesPerQuery { get; private set; }

    public static IndexSearcher OfGraph(VectorIndex graph, IndexData data) =>
        new(graph, data, ef => new IndexSearch(IndexData.TopK, ef) { Path = SearchPath.Walk });

    /// <summary>The least effort with which the recall is reached.</summary>
    public static int Least(Func<int, (double Seconds, double Recall)> search, double recall, int low = IndexData.TopK, int most = 2_000)
    {
        // Large efforts take long, so none is tried that is more than twice what is needed.
        var high = low;
        while (high < most && search(high).Recall < recall)
        {
            (low, high) = (high + 1, Math.Min(2 * high, most));
        }

        while (low < high)
        {
            var middle = (low + high) / 2;
            (low, high) = search(middle).Recall >= recall ? (low, middle) : (middle + 1, high);
        }

        return low;
    }

    /// <summary>
    /// Searches until .NET has compiled all of it for the last time, which takes it a second or two; peers are compiled before.
    /// </summary>
    public IndexSearcher WarmUp(int effort = IndexData.TopK)
    {
        for (var began = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(began) < WarmUpTime;)
        {
            Search(effort);
        }

        return this;
    }

    public (double Seconds, double Recall) Search(int effort)
    {
        var stats = default(SearchStats);
        var began = Stopwatch.GetTimestamp();
        for (var q = 0; q < IndexData.Queries; q++)
        {
            var results = _results.AsSpan(q * IndexData.TopK, IndexData.TopK);
            index.Search(_queries.AsSpan(q * data.Floats, data.Floats), search(effort), _pool, results, ref stats);
        }

        var seconds = Stopwatch.GetElapsedTime(began).TotalSeconds;
        DistancesPerQuery = stats.DistanceComputations / (double)IndexData.Queries;
        var hits = 0;
        for (var q = 0; q < IndexData.Queries; q++)
        {
            var wanted = _truth.AsSpan(q * IndexData.TopK, IndexData.TopK);
            foreach (var neighbor in _results.AsSpan(q * IndexData.TopK, IndexData.TopK))
            {
                hits += wanted.Contains((int)neighbor.Key) ? 1 : 0;
            }
        }

        return (seconds, hits / (double)(IndexData.Queries * IndexData.TopK));
    }
}
