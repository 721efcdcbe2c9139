using System.Numerics.Tensors;
using System.Runtime.InteropServices;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Ivf;
using MiniMilvus.Index.Vectors;
using MiniMilvus.Storage.Checksums;

namespace MiniMilvus.Index.Cold;

/// <summary>Builds the file of a <see cref="ColdIndex"/>: clusters the non-null vectors and encodes each cluster as one list.</summary>
public static class ColdIndexBuilder
{
    private const int DimensionMin = 64;
    private const int SmallColumnBytes = 128 * 1024;
    private const double ListsPerSqrtRows = 0.5;
    private const int SampleRowsPerList = 64;
    private const int OutlierFactor = 4;
    private const ulong Seed = 1;

    /// <summary>
    /// Whether a column should have a cold index. False if it is small enough to read in full, or has too few dimensions for 1-bit
    /// quantization.
    /// </summary>
    public static bool Serves(VectorSource s) =>
        s.Space.Dimension >= DimensionMin && s.Count > 0 && (long)s.Count * s.Stored(0).Length > SmallColumnBytes;

    /// <summary>
    /// Returns the file's content and the size of its head (the part before the lists). The content does not depend on the number of
    /// workers.
    /// </summary>
    public static async Task<(ReadOnlyMemory<byte> File, int HeadBytes)> BuildAsync(
        VectorSource s, uint columnChecksum, IComputePool pool, int workers, CancellationToken ct)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(workers, 1);
        int[][] lists = await ClusterAsync(s, pool, workers, ct);
        var layout = new ColdLayout(s.Space, s.Count, lists.Length, columnChecksum);
        return (await pool.RunAsync(() => Write(s, layout, lists, ct), ct), layout.HeadBytes);
    }

    /// <returns>The rows of each non-empty list, in file order.</returns>
    private static async Task<int[][]> ClusterAsync(VectorSource source, IComputePool pool, int workers, CancellationToken ct)
    {
        int[] rows = await pool.RunAsync(() => Enumerable.Range(0, source.Count).Where(row => !source.IsAbsent(row)).ToArray(), ct);
        if (rows.Length == 0) return [];
        int lists = Math.Clamp((int)(ListsPerSqrtRows * Math.Sqrt(rows.Length)), 1, ColdLayout.ListsMax);
        ContiguousVectors sample = await pool.RunAsync(() => Sample(source, rows, Math.Min(rows.Length, lists * SampleRowsPerList)), ct);
        float[] centroids = await KMeans.TrainAsync(sample, lists, Seed, pool, workers, ct);
        var nearest = new CentroidAssigner(source, source.Count);
        await nearest.FindAsync(centroids, pool, workers, ct);
        return await pool.RunAsync(GroupRowsByCentroid, ct);

        int[][] GroupRowsByCentroid()
        {
            ILookup<int, int> rowsOf = rows.ToLookup(row => nearest.CentroidOf[row]);
            int[] tour = CentroidTour.Of(new ContiguousVectors(source.Space, centroids));
            return [.. tour.Where(rowsOf.Contains).Select(list => rowsOf[list].ToArray())];
        }
    }

    // Samples the non-null rows. KMeans can draw its own sample, but that would include null vectors, which are stored as zeros.
    private static ContiguousVectors Sample(VectorSource source, int[] rows, int count)
    {
        int[] shuffled = [.. rows];
        new Random((int)Seed).Shuffle(shuffled);
        float[] values = new float[count * source.Space.Dimension];
        for (int i = 0; i < count; i++) source.Row(shuffled[i]).CopyTo(values.AsSpan(i * source.Space.Dimension));
        return new ContiguousVectors(source.Space, values);
    }

    private static byte[] Write(VectorSource source, ColdLayout layout, int[][] lists, CancellationToken ct)
    {
        byte[] file = new byte[checked(layout.HeadBytes + (lists.Sum(rows => rows.Length) * layout.RecordBytes) + sizeof(uint))];
        var directory = new ColdLayout.Entry[lists.Length];
        var encoder = new ResidualCode(layout);
        float[] centroid = new float[layout.Bits], residual = new float[layout.Bits], buffer = new float[source.Space.Dimension];
        // The mean of the largest list becomes the origin, relative to which all centroids are stored.
        if (lists.MaxBy(rows => rows.Length) is { } largest)
            encoder.Rotate(Mean(source, largest).Vector, factor: 1, MemoryMarshal.Cast<byte, float>(file.AsSpan(layout.OriginOffset)));
        for (int list = 0, offset = layout.HeadBytes; list < lists.Length; list++, Thread.Yield()) // Yield the CPU to searches.
        {
            ct.ThrowIfCancellationRequested();
            (float[] mean, float norm) = Mean(source, lists[list]);
            encoder.Rotate(mean, factor: 1, centroid);
            layout.WriteCentroid(file, list, centroid);
            layout.ReadCentroid(file, list, centroid); // Residuals are relative to the rounded centroid that a reader sees.
            int start = offset;
            foreach (int row in lists[list])
            {
                encoder.Rotate(source.Row(row, buffer), NormalizationFactor(source, row), residual);
                TensorPrimitives.Subtract(residual, centroid, residual);
                encoder.Encode(row, residual, centroid, file.AsSpan(offset));
                offset += layout.RecordBytes;
            }

            directory[list] = new(lists[list].Length, Crc32C.Of(file.AsSpan(start..offset)), norm);
        }

        layout.Seal(file, directory);
        return file;
    }

    /// <summary>
    /// The mean vector and mean norm of the rows. The mean vector excludes outliers, because a single outlier would shift the centroid and
    /// enlarge every residual in the list.
    /// </summary>
    private static (float[] Vector, float Norm) Mean(VectorSource source, int[] rows)
    {
        float[] mean = new float[source.Space.Dimension], buffer = new float[mean.Length];
        float[] norms = Array.ConvertAll(rows, row => ResidualCode.Norm(source.Row(row, buffer)) * NormalizationFactor(source, row));
        float normMax = OutlierFactor * norms.Order().ElementAt(rows.Length / 2);
        int[] inliers = [.. rows.Where((_, i) => norms[i] <= normMax)];
        foreach (int row in inliers)
            TensorPrimitives.MultiplyAdd(source.Row(row, buffer), NormalizationFactor(source, row) / inliers.Length, mean, mean);
        return (mean, norms.Average());
    }

    private static float NormalizationFactor(VectorSource source, int row) =>
        source.Space.Metric == MetricType.Cosine ? source.InverseNorms[row] : 1;
}
