using System.Numerics.Tensors;
using MiniMilvus.Benchmarks.IndexAlone;
using MiniMilvus.Experiments;
using Report = MiniMilvus.Benchmarks.Measuring.Report;

namespace MiniMilvus.Benchmarks.VectorServers;

/// <summary>
/// Rows, queries and their exact neighbors. Vectors have unit length, because Redis supports only cosine similarity; the other servers get
/// the same ranking from the inner product.
/// </summary>
internal sealed class Dataset
{
    public const int Queries = 400;
    public const int KMax = 100;
    public const int SyntheticDimension = 768;
    private const int Clusters = 100;
    private const int QueriesPerScan = 50;
    private readonly float[] _queries;
    private readonly int[][] _neighbors = new int[Queries][];

    public Dataset(string kind, int dimension, float[] values, float[] queries)
    {
        (Dimension, Values, _queries) = (dimension, values, queries);
        Name = $"{Rows:N0} {kind}, {dimension} dimensions";
        Normalize(values);
        Normalize(queries);
        Parallel.ForEach(Enumerable.Range(0, Queries).Chunk(QueriesPerScan), FindNeighbors);
    }

    public string Name { get; }

    public int Dimension { get; }

    public float[] Values { get; }

    public Table Table => field ??= new(Dimension, Client.SimilarityMetricType.Ip, IndexSpec.Default with { Ef = 10 });

    public int Rows => Values.Length / Dimension;

    /// <param name="kind">"real", or empty for synthetic vectors.</param>
    /// <param name="rows">Real embeddings are limited to the 40,000 that exist.</param>
    public static async Task<Dataset> OpenAsync(Report report, List<string> kind, int rows)
    {
        if (rows < 10 * KMax)
        {
            throw new ArgumentException($"rows: expected at least {10 * KMax}, found {rows}");
        }

        if (kind is [])
        {
            return Synthetic(rows, SyntheticDimension);
        }

        var real = await SentenceData.OpenAsync(report, kind, rows, 0);
        var queries = real.ReadQueries().Chunk(real.Floats).ToArray();
        return new Dataset(
            "sentence embeddings", real.Floats, real.ReadRows()[..(Math.Min(rows, real.Rows) * real.Floats)],
            [.. Enumerable.Range(0, Queries).SelectMany(i => queries[i * queries.Length / Queries])]);
    }

    /// <summary>Reads evenly spaced rows and queries from two files.</summary>
    public static async Task<Dataset> ReadAsync(string vectorFile, string queryFile, int rows)
    {
        var (values, queries) = (await SampleAsync(vectorFile, rows), await SampleAsync(queryFile, Queries));
        return values.Length / rows == queries.Length / Queries
            ? new Dataset($"vectors of {Path.GetFileName(vectorFile)}", values.Length / rows, values, queries)
            : throw new InvalidDataException($"{queryFile}: expected {values.Length / rows} dimensions, found {queries.Length / Queries}");

        static async Task<float[]> SampleAsync(string path, int count) =>
            await VectorFile.ReadAsync(path, new(count, long.MaxValue), default) is var found && found.Length == count
                ? [.. found.SelectMany(vector => vector)]
                : throw new InvalidDataException($"{path}: expected at least {count} vectors, found {found.Length}");
    }

    public ReadOnlyMemory<float> Row(int row) => Values.AsMemory(row * Dimension, Dimension);

    public float[] Copy(long row) => Row((int)row).ToArray();

    public ReadOnlyMemory<float> Query(int query) => _queries.AsMemory(query * Dimension, Dimension);

    /// <summary>The share of the k exact neighbors that are among the hits.</summary>
    public double Recall(int query, int k, int[] hits) => _neighbors[query].Take(k).Intersect(hits).Count() / (double)k;

    /// <summary>Each vector is a centroid plus an offset of equal size, so the clusters overlap.</summary>
    private static Dataset Synthetic(int rows, int dimension)
    {
        var random = new Random(1);
        var maker = new IndexMaker(random, random, dimension);
        var centroids = maker.Make(Clusters);
        return new Dataset("synthetic clustered vectors", dimension, Make(rows), Make(Queries));

        float[] Make(int count)
        {
            var values = maker.Make(count);
            for (var row = 0; row < count; row++)
            {
                var vector = values.AsSpan(row * dimension, dimension);
                TensorPrimitives.Add(vector, centroids.AsSpan(random.Next(Clusters) * dimension, dimension), vector);
            }

            return values;
        }
    }

    private void Normalize(float[] values)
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
                if (best[i].Count > KMax)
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
