using System.Buffers;
using System.Numerics.Tensors;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Ivf;

/// <summary>Assigns rows to their nearest centroids in parallel: a stratified sample for training, or all rows.</summary>
internal sealed class NearestCentre(VectorSource source, int count)
{
    /// <summary>Rows are compared in tiles so that centroids stay in the CPU cache. A multiple of four.</summary>
    private const int TileRows = 16;

    private readonly int[] _centroidOf = new int[count];
    private int _next;

    /// <summary>The centroid of each sampled row.</summary>
    public ReadOnlySpan<int> CentroidOf => _centroidOf;

    public int Count => _centroidOf.Length;

    /// <summary>The i-th sampled row. Its offset within the stratum varies, in case the data is periodic.</summary>
    public int Row(int i)
    {
        long from = (long)i * source.Count / _centroidOf.Length, to = (i + 1L) * source.Count / _centroidOf.Length;
        return (int)(from + (((to - from) * (uint)(i * 0x9E37_79B1)) >> 32));
    }

    public async Task FindAsync(float[] centroids, IComputePool pool, int workers, CancellationToken cancellationToken)
    {
        PackedCentres packed = await pool.RunAsync(() => new PackedCentres(source.Space, centroids), cancellationToken);
        _next = 0;
        await SharedWork.RunAsync(pool, workers, _ => AssignTiles(packed, cancellationToken), cancellationToken);
    }

    private void AssignTiles(PackedCentres centroids, CancellationToken cancellationToken)
    {
        int dimension = source.Space.Dimension;
        float[] rows = ArrayPool<float>.Shared.Rent(TileRows * dimension);
        Span<int> nearest = stackalloc int[TileRows];
        // Yield the CPU to searches after each tile.
        for (int first; (first = Interlocked.Add(ref _next, TileRows) - TileRows) < _centroidOf.Length; Thread.Yield())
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
