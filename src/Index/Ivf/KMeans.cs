using System.Numerics.Tensors;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Ivf;

/// <summary>
/// Trains centroids by k-means (Lloyd 1982) on a sample of the rows. For IP and COSINE they are normalized (spherical k-means, Dhillon and
/// Modha 2001). The result does not depend on the number of workers.
/// </summary>
internal sealed class KMeans
{
    private const int Rounds = 10;
    private const int RowsPerCentre = 64;

    /// <summary>How far a split moves each centroid, as a fraction of the distance to the farthest row.</summary>
    private const float Apart = 1f / 8;

    private readonly VectorSource _source;
    private readonly NearestCentre _sample;
    private readonly float[] _centres;
    private readonly int[] _rowsOf;
    private readonly int _dimension;

    private KMeans(VectorSource source, int centres, ulong seed)
    {
        _source = source;
        _dimension = source.Space.Dimension;
        _sample = new NearestCentre(source, (int)Math.Min(source.Count, (long)centres * RowsPerCentre));
        _centres = new float[(long)centres * _dimension];
        _rowsOf = new int[centres];
        var random = new Random((int)(seed ^ seed >> 32));
        for (int centre = 0; centre < centres && _sample.Count > 0; centre++)
        {
            // Stratified sampling, because the rows may be sorted.
            int low = (int)((long)centre * _sample.Count / centres), high = (int)((centre + 1L) * _sample.Count / centres);
            source.Row(_sample.Row(random.Next(low, Math.Max(low + 1, high)))).CopyTo(Centre(centre));
            Direct(Centre(centre));
        }
    }

    /// <returns>The centroids, concatenated.</returns>
    public static async Task<float[]> TrainAsync(
        VectorSource source, int centres, ulong seed, IComputePool pool, int workers, CancellationToken cancellationToken)
    {
        KMeans means = await pool.RunAsync(() => new KMeans(source, centres, seed), cancellationToken);
        for (int round = 0; round < Rounds && centres > 1; round++)
        {
            await means._sample.FindAsync(means._centres, pool, workers, cancellationToken);
            await SharedWork.RunAsync(
                pool, workers, w => means.Move((int)((long)w * centres / workers), (int)((w + 1L) * centres / workers)), cancellationToken);
            await SharedWork.RunAsync(pool, 1, _ => means.Fill(), cancellationToken);
        }

        return means._centres;
    }

    private Span<float> Centre(int centre) => _centres.AsSpan(centre * _dimension, _dimension);

    /// <summary>Moves each centroid to its cluster's mean. One worker sums it in row order, for determinism.</summary>
    private void Move(int from, int to)
    {
        var sums = new float[(to - from) * _dimension];
        _rowsOf.AsSpan(from, to - from).Clear();
        ReadOnlySpan<int> centreOf = _sample.CentreOf;
        for (int i = 0; i < centreOf.Length; i++)
        {
            int centre = centreOf[i];
            if (centre < from || centre >= to) continue;
            Span<float> sum = sums.AsSpan((centre - from) * _dimension, _dimension);
            int row = _sample.Row(i);
            if (_source.Space.Metric == MetricType.Cosine)
                TensorPrimitives.MultiplyAdd(_source.Row(row), _source.InverseNorms[row], sum, sum);
            else TensorPrimitives.Add(_source.Row(row), sum, sum);
            _rowsOf[centre]++;
        }

        for (int centre = from; centre < to; centre++)
        {
            Span<float> sum = sums.AsSpan((centre - from) * _dimension, _dimension);
            if (_rowsOf[centre] == 0 || !float.IsFinite(TensorPrimitives.Sum<float>(sum))) continue; // Keep the old centroid.
            TensorPrimitives.Divide(sum, _rowsOf[centre], Centre(centre));
            Direct(Centre(centre));
        }
    }

    /// <summary>Refills each empty cluster by splitting one of the largest along the direction of its farthest row.</summary>
    private void Fill()
    {
        int[] largest = [.. Enumerable.Range(0, _rowsOf.Length).OrderByDescending(centre => _rowsOf[centre])];
        if (_rowsOf[largest[^1]] > 0) return;
        int[] farthest = FindFarthest();
        float[] way = new float[_dimension];
        for (int next = 0, empty = largest.Length - 1; next < empty && _rowsOf[largest[empty]] == 0; next++)
        {
            if (farthest[largest[next]] is not (>= 0 and var row)) continue; // All rows are duplicates.
            Span<float> left = Centre(largest[next]), right = Centre(largest[empty--]);
            _ = DistanceTo(row, left, way);
            TensorPrimitives.MultiplyAdd(way, -Apart, left, right);
            TensorPrimitives.MultiplyAdd(way, Apart, left, left);
            Direct(left);
            Direct(right);
        }
    }

    /// <summary>The row farthest from each centroid; −1 if all rows nearly coincide with it.</summary>
    private int[] FindFarthest()
    {
        int[] farthest = new int[_rowsOf.Length];
        float[] distances = new float[_rowsOf.Length], way = new float[_dimension];
        farthest.AsSpan().Fill(-1);
        ReadOnlySpan<int> centreOf = _sample.CentreOf;
        for (int i = 0; i < centreOf.Length; i++)
        {
            Span<float> centre = Centre(centreOf[i]);
            float distance = DistanceTo(_sample.Row(i), centre, way);
            if (!(distance > distances[centreOf[i]]) || !float.IsFinite(distance)
                || !(distance > 1e-12f * TensorPrimitives.SumOfSquares<float>(centre))) continue;
            (distances[centreOf[i]], farthest[centreOf[i]]) = (distance, _sample.Row(i));
        }

        return farthest;
    }

    private float DistanceTo(int row, ReadOnlySpan<float> centre, Span<float> way)
    {
        _source.Row(row).CopyTo(way);
        Direct(way);
        TensorPrimitives.Subtract(way, centre, way);
        return TensorPrimitives.SumOfSquares<float>(way);
    }

    private void Direct(Span<float> centre)
    {
        if (_source.Space.Metric != MetricType.L2) TensorPrimitives.Multiply(centre, InnerProduct.InverseNorm(centre), centre);
    }
}
