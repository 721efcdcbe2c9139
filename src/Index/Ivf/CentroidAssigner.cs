using System.Buffers;
using System.Numerics.Tensors;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Ivf;

/// <summary>
/// Finds the nearest centroid for a sample of <c>count</c> rows of the source, in parallel. If <c>count</c> equals the row count of the
/// source, every row is assigned.
/// </summary>
internal sealed class CentroidAssigner(VectorSource source, int count)
{
    /// <summary>
    /// A worker processes this many rows (a tile) at a time, so that it reuses centroids while they are in the CPU cache. Must be a
    /// multiple of four.
    /// </summary>
    private const int TileRows = 16;

    private readonly int[] _centroidOf = new int[count];
    private int _nextTileStart;

    /// <summary>The centroid of each sampled row.</summary>
    public ReadOnlySpan<int> CentroidOf => _centroidOf;

    public int Count => _centroidOf.Length;

    /// <summary>
    /// Returns the row number of the i-th sample. The source is divided into equal slices, and one row is taken from each. Its position
    /// within the slice is pseudorandom, so that periodic data does not bias the sample.
    /// </summary>
    public int Row(int i)
    {
        long from = (long)i * source.Count / _centroidOf.Length, to = (i + 1L) * source.Count / _centroidOf.Length;
        // The 32-bit multiplicative hash of i, divided by 2^32, is the position as a fraction of the slice.
        return (int)(from + (((to - from) * (uint)(i * 0x9E37_79B1)) >> 32));
    }

    public async Task FindAsync(float[] centroids, IComputePool pool, int workers, CancellationToken cancellationToken)
    {
        PackedCentroids packed = await pool.RunAsync(() => new PackedCentroids(source.Space, centroids), cancellationToken);
        _nextTileStart = 0;
        await SharedWork.RunAsync(pool, workers, _ => AssignTiles(packed, cancellationToken), cancellationToken);
    }

    private void AssignTiles(PackedCentroids centroids, CancellationToken cancellationToken)
    {
        int dimension = source.Space.Dimension;
        float[] rows = ArrayPool<float>.Shared.Rent(TileRows * dimension);
        Span<int> nearest = stackalloc int[TileRows];
        // Yield the CPU to searches after each tile.
        for (int first; (first = Interlocked.Add(ref _nextTileStart, TileRows) - TileRows) < _centroidOf.Length; Thread.Yield())
        {
            cancellationToken.ThrowIfCancellationRequested();
            int rowCount = Math.Min(TileRows, _centroidOf.Length - first);
            for (int i = 0; i < rowCount; i++)
                TensorPrimitives.Subtract(source.Row(Row(first + i)), centroids.Origin, rows.AsSpan(i * dimension));
            centroids.Find(rows, nearest);
            nearest[..rowCount].CopyTo(_centroidOf.AsSpan(first));
        }

        ArrayPool<float>.Shared.Return(rows);
    }
}
