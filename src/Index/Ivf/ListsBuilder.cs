using System.Runtime.InteropServices;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Ivf;

/// <summary>Builds an IVF index: trains centroids, assigns each row to the nearest, and stores each list contiguously.</summary>
public static class ListsBuilder
{
    /// <summary>
    /// Returns the encoded index, which does not depend on the number of workers. The source must not change during the build, and is no
    /// longer read once the task completes or fails.
    /// </summary>
    /// <param name="workers">The degree of parallelism, at least 1.</param>
    /// <param name="cancellationToken">Checked every few rows.</param>
    public static async Task<byte[]> BuildAsync(
        VectorSource source, IvfOptions options, IComputePool pool, int workers, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(workers, 1);
        int lists = options.ListsFor(source.Count);
        var layout = new ListsLayout(source.Space.Metric, source.Space.Dimension, source.Count, lists);
        if (layout.TotalBytes > Array.MaxLength)
            throw new InvalidOperationException($"IVF index is too large: {layout.TotalBytes} bytes; the limit is {Array.MaxLength}");
        float[] centroids = await KMeans.TrainAsync(source, lists, options.Seed, pool, workers, cancellationToken);
        var nearest = new CentroidAssigner(source, source.Count);
        await nearest.FindAsync(centroids, pool, workers, cancellationToken);
        return await pool.RunAsync(() => Write(source, layout, centroids, nearest.CentroidOf), cancellationToken);
    }

    private static byte[] Write(VectorSource source, ListsLayout layout, float[] centroids, ReadOnlySpan<int> listOf)
    {
        var bytes = new byte[layout.TotalBytes];
        layout.Encode(bytes);
        MemoryMarshal.AsBytes<float>(centroids).CopyTo(bytes.AsSpan((int)ListsLayout.CentroidsAt));
        Span<int> starts = ListsLayout.Section<int>(bytes.AsSpan(), layout.StartsAt, layout.Lists + 1);
        Span<int> rows = ListsLayout.Section<int>(bytes.AsSpan(), layout.RowsAt, layout.Rows);
        foreach (int list in listOf) starts[list + 1]++;
        for (int list = 0; list < layout.Lists; list++) starts[list + 1] += starts[list];
        int[] nextPosition = starts.ToArray();
        for (int row = 0; row < listOf.Length; row++) rows[nextPosition[listOf[row]]++] = row; // Stable counting sort.
        int dimension = layout.Dimension;
        Span<float> vectors = ListsLayout.Section<float>(bytes.AsSpan(), layout.VectorsAt, layout.Rows * dimension);
        Span<float> norms = ListsLayout.Section<float>(bytes.AsSpan(), layout.NormsAt, layout.HasNorms ? layout.Rows : 0);
        for (int position = 0; position < rows.Length; position++)
        {
            source.Row(rows[position]).CopyTo(vectors[(position * dimension)..]);
            if (layout.HasNorms) norms[position] = source.InverseNorms[rows[position]];
        }

        return bytes;
    }
}
