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
    public ReadOnlySpan<int> CentreOf => _centroidOf;

    public int Count => _centroidOf.Length;

    /// <summary>The i-th sampled row. Its offset within the stratum varies, in case the data is periodic.</summary>
    public int Row(int i)
    {
        long from = (long)i * source.Count / _centroidOf.Length, to = (i + 1L) * source.Count / _centroidOf.Length;
        return (int)(from + (((to - from) * (uint)(i * 0x9E37_79B1)) >> 32));
    }

    public async Task FindAsync(float[] centres, IComputePool pool, int workers, CancellationToken cancellationToken)
    {
        PackedCentres packed = await pool.RunAsync(() => new PackedCentres(source.Space, centres), cancellationToken);
        _next = 0;
        await SharedWork.RunAsync(pool, workers, _ => Share(packed, cancellationToken), cancellationToken);
    }

    private void Share(PackedCentres centres, CancellationToken cancellationToken)
    {
        int dimension = source.Space.Dimension;
        float[] rows = ArrayPool<float>.Shared.Rent(TileRows * dimension);
        Span<int> nearest = stackalloc int[TileRows];
        for (int first; (first = Interlocked.Add(ref _next, TileRows) - TileRows) < _centroidOf.Length; Thread.Yield()) // searches go first
        {
            cancellationToken.ThrowIfCancellationRequested();
            int found = Math.Min(TileRows, _centroidOf.Length - first);
            for (int i = 0; i < found; i++)
                TensorPrimitives.Subtract(source.Row(Row(first + i)), centres.Origin, rows.AsSpan(i * dimension));
            centres.Find(rows, nearest);
            nearest[..found].CopyTo(_centroidOf.AsSpan(first));
        }

        ArrayPool<float>.Shared.Return(rows);
    }
}
