using System.Diagnostics;
using System.Numerics.Tensors;
using MiniMilvus.Client;
using MiniMilvus.Core.Errors;
using MiniMilvus.Launcher;

namespace MiniMilvus.Experiments;

/// <summary>The vectors and queries of a run.</summary>
internal sealed record VectorSet(string Name, float[][] Rows, float[][] Queries) : IVectors
{
    public const int QueriesMax = 300;
    private const int SyntheticDimension = 384, Topics = 32;

    public SimilarityMetricType Metric { get; init; } = SimilarityMetricType.L2;

    public int Dimension => Rows[0].Length;

    /// <summary>All three metrics rank unit vectors in the same order.</summary>
    public bool HasUnitVectors => Array.TrueForAll(Rows, row => Math.Abs(TensorPrimitives.Norm(row) - 1) < 1e-3);

    public float[] Query(int number) => Queries[number % Queries.Length];

    /// <summary>A number beyond the set gets one of its vectors, turned slightly toward another, so that no two rows tie.</summary>
    public float[] Of(long firstKey, int count = 1)
    {
        if (count != 1 || (firstKey >= 0 && firstKey < Rows.Length))
        {
            return count == 1 ? Rows[firstKey] : [.. Target.Keys(firstKey, count).SelectMany(key => Of(key))];
        }

        var mixed = new float[Dimension];
        TensorPrimitives.Lerp<float>(Pick(0), Pick(1), 0.25f, mixed);
        Normalize(mixed);
        TensorPrimitives.Multiply(mixed, TensorPrimitives.Norm(Pick(0)), mixed);
        return mixed;

        float[] Pick(int which) => Rows[(int)((SyntheticVectors.Noise(0, firstKey, which) + 0.5) * Rows.Length)];
    }

    public static void RequireMemory(long rows, int dimension) => RunOptions.Require(
        4.0 * rows * dimension <= GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 2,
        $"{rows:N0} vectors of dimension {dimension} need more than half of this machine's memory; --scale shrinks a runbook file");

    public static VectorSet Synthetic(int rows, int seed = 1)
    {
        RequireMemory(rows, SyntheticDimension);
        var source = new SyntheticVectors(seed, SyntheticDimension);
        var all = Enumerable.Range(0, rows + QueriesMax).AsParallel().AsOrdered().Select(key => source.Of(key)).ToArray();
        Array.ForEach(all, Normalize);
        return new("synthetic", all[..rows], all[rows..]);
    }

    /// <summary>Without a file of queries, some of the vectors are held out as queries.</summary>
    public static async Task<VectorSet> ReadAsync(string vectors, string? queries, RowSample sample, CancellationToken ct)
    {
        var rows = await VectorFile.ReadAsync(vectors, queries is null ? sample with { Count = sample.Count + QueriesMax } : sample, ct);
        var asked = queries is null
            ? Spread(rows, Math.Clamp(rows.Length / 10, 1, QueriesMax))
            : await VectorFile.ReadAsync(queries, RowSample.All, ct, companion: vectors);
        return asked[0].Length == rows[0].Length
            ? new(Path.GetFileName(vectors), [.. rows.Except(asked)], asked)
            : throw MiniMilvusException.Invalid($"{queries}: expected dimension {rows[0].Length} as in {vectors}, found {asked[0].Length}");
    }

    /// <summary>Runs the RAG sample, because a reference to its model would add 250 MB of packages to this program's build.</summary>
    public static async Task EmbedAsync(string folder, string file, CancellationToken ct)
    {
        var project = Path.GetFullPath(Path.Combine(AppContext.BaseDirectory, "../../../../Rag"));
        var start = new ProcessStartInfo("dotnet", ["run", "-c", "Release", "--project", project, "--", "--embed", folder, file]);
        await using var embedder = new BackgroundProcess("the RAG sample", start, linesMax: 0, Console.WriteLine);
        await embedder.Exited.WaitAsync(ct);
        if (embedder.Process.ExitCode != 0)
        {
            throw MiniMilvusException.Invalid($"--text: {embedder.LastError}");
        }
    }

    /// <summary>Up to <paramref name="count"/> vectors at equal intervals.</summary>
    public static float[][] Spread(float[][] vectors, int count) =>
        count >= vectors.Length ? vectors : [.. Enumerable.Range(0, count).Select(i => vectors[(long)i * vectors.Length / count])];

    public static void Normalize(float[] vector) =>
        TensorPrimitives.Divide(vector, Math.Max(TensorPrimitives.Norm(vector), float.Epsilon), vector);

    /// <summary>Orders the rows by the nearest of some sampled centroids, so that they arrive cluster by cluster.</summary>
    public VectorSet ByTopic()
    {
        var centroids = Spread(Rows, Topics);
        return this with { Rows = [.. Rows.GroupBy(row => centroids.MinBy(c => ((IVectors)this).Distance(row, c))).SelectMany(g => g)] };
    }
}
