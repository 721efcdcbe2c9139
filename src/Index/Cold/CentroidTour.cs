using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Cold;

/// <summary>
/// Orders the centroids so that similar ones are adjacent, using the 2-opt heuristic for the traveling salesman problem. The inverted lists
/// are stored in this order, so a query can fetch its nearest lists with a few range reads.
/// </summary>
internal static class CentroidTour
{
    private const int Passes = 10;

    public static int[] Of(VectorSource centroids)
    {
        int[] tour = [.. Enumerable.Range(0, centroids.Count)];
        var distance = Array.ConvertAll(tour, a => Array.ConvertAll(tour, b => L2Squared.Compute(centroids.Row(a), centroids.Row(b))));
        for (int pass = 0; pass < Passes; pass++)
        {
            for (int first = 1; first < tour.Length; first++)
            {
                for (int last = first + 1; last < tour.Length; last++)
                {
                    (int a, int b, int c, int d) = (tour[first - 1], tour[first], tour[last], tour[(last + 1) % tour.Length]);
                    if (distance[a][c] + distance[b][d] < distance[a][b] + distance[c][d]) tour.AsSpan(first..(last + 1)).Reverse();
                }
            }
        }

        return tour;
    }
}
