using System.Numerics.Tensors;
using IndexSpec = MiniMilvus.Experiments.IndexSpec;
using Table = MiniMilvus.Experiments.Table;

namespace MiniMilvus.Benchmarks.Measuring;

/// <summary>
/// Rows and queries of <see cref="SentenceData"/>, and their exact neighbors. Vectors have unit length, because Redis supports only cosine
/// similarity; the other systems get the same ranking from the inner product or L2.
/// </summary>
internal sealed class Dataset
{
    public const int Queries = 400, K = 10, Dimension = SentenceData.Dimension;

    /// <summary>Systems are compared at this recall.</summary>
    public const double RecallMin = 0.98;
    private const int RowsMin = 1_000, QueriesPerScan = 50;
    private readonly float[] _queries;
    private readonly int[][] _neighbors = new int[Queries][];

    private Dataset(float[] values, float[] queries)
    {
        (Values, _queries) = (values, queries);
        Normalize(values);
        Normalize(queries);
        Parallel.ForEach(Enumerable.Range(0, Queries).Chunk(QueriesPerScan), FindNeighbors);
    }

    public float[] Values { get; }

    public Table Table { get; } = new(Dimension, Client.SimilarityMetricType.Ip, IndexSpec.Default with { Ef = K });

    public int Rows => Values.Length / Dimension;

    public static async Task<Dataset> OpenAsync(Report report, int rows)
    {
        if (rows is < RowsMin or > SentenceData.Rows)
        {
            throw new ArgumentException($"rows: expected {RowsMin} to {SentenceData.Rows}, found {rows}");
        }

        var all = await SentenceData.VectorsAsync(report);
        var queries = all[(SentenceData.Rows * Dimension)..].Chunk(Dimension).ToArray();
        return new(all[..(rows * Dimension)], [.. Enumerable.Range(0, Queries).SelectMany(i => queries[i * queries.Length / Queries])]);
    }

    public ReadOnlyMemory<float> Row(int row) => Values.AsMemory(row * Dimension, Dimension);

    public float[] Copy(long row) => Row((int)row).ToArray();

    public ReadOnlyMemory<float> Query(int query) => _queries.AsMemory(query * Dimension, Dimension);

    /// <summary>The share of the exact neighbors that are among the hits.</summary>
    public double Recall(int query, IReadOnlyList<long> hits) => hits.Count <= K
        ? _neighbors[query].Count(row => hits.Contains(row)) / (double)K
        : throw new InvalidDataException($"query {query}: expected at most {K} hits, found {hits.Count}");

    private static void Normalize(float[] values)
    {
        for (var start = 0; start < values.Length; start += Dimension)
        {
            var vector = values.AsSpan(start, Dimension);
            TensorPrimitives.Divide(vector, TensorPrimitives.Norm(vector), vector);
        }
    }

    /// <summary>Uses none of the code under test.</summary>
    private void FindNeighbors(int[] queries)
    {
        var best = Array.ConvertAll(queries, _ => new PriorityQueue<int, float>());
        for (var row = 0; row < Rows; row++)
        {
            for (var i = 0; i < queries.Length; i++)
            {
                best[i].Enqueue(row, TensorPrimitives.Dot(Row(row).Span, Query(queries[i]).Span));
                if (best[i].Count > K)
                {
                    best[i].Dequeue();
                }
            }
        }

        foreach (var (query, found) in queries.Zip(best))
        {
            _neighbors[query] = [.. found.UnorderedItems.OrderByDescending(item => item.Priority).Select(item => item.Element)];
        }
    }
}
