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
    private const int Iterations = 10;
    private const int SampleRowsPerCentroid = 64;

    /// <summary>
    /// When a cluster is split, its two new centroids move in opposite directions by this fraction of the distance to the cluster's
    /// farthest row.
    /// </summary>
    private const float SplitOffset = 1f / 8;

    private readonly VectorSource _source;
    private readonly CentroidAssigner _sample;
    private readonly float[] _centroids;
    private readonly int[] _clusterSizes;
    private readonly int _dimension;

    private KMeans(VectorSource source, int clusters, ulong seed)
    {
        _source = source;
        _dimension = source.Space.Dimension;
        _sample = new CentroidAssigner(source, (int)Math.Min(source.Count, (long)clusters * SampleRowsPerCentroid));
        _centroids = new float[(long)clusters * _dimension];
        _clusterSizes = new int[clusters];
        var random = new Random((int)(seed ^ seed >> 32));
        for (int centroid = 0; centroid < clusters && _sample.Count > 0; centroid++)
        {
            // Pick each initial centroid from a different slice of the sample, because the rows may be sorted.
            int low = (int)((long)centroid * _sample.Count / clusters), high = (int)((centroid + 1L) * _sample.Count / clusters);
            source.Row(_sample.Row(random.Next(low, Math.Max(low + 1, high)))).CopyTo(Centroid(centroid));
            NormalizeIfSpherical(Centroid(centroid));
        }
    }

    /// <returns>The centroids, concatenated.</returns>
    public static async Task<float[]> TrainAsync(
        VectorSource source, int clusters, ulong seed, IComputePool pool, int workers, CancellationToken cancellationToken)
    {
        KMeans trainer = await pool.RunAsync(() => new KMeans(source, clusters, seed), cancellationToken);
        for (int round = 0; round < Iterations && clusters > 1; round++)
        {
            await trainer._sample.FindAsync(trainer._centroids, pool, workers, cancellationToken);
            await SharedWork.RunAsync(
                pool, workers, w => trainer.UpdateCentroids((int)((long)w * clusters / workers), (int)((w + 1L) * clusters / workers)),
                cancellationToken);
            await SharedWork.RunAsync(pool, 1, _ => trainer.FillEmptyClusters(), cancellationToken);
        }

        return trainer._centroids;
    }

    private Span<float> Centroid(int centroid) => _centroids.AsSpan(centroid * _dimension, _dimension);

    /// <summary>
    /// Moves each centroid to its cluster's mean. Each cluster is summed by one worker in row order, so the result is deterministic.
    /// </summary>
    private void UpdateCentroids(int from, int to)
    {
        var sums = new float[(to - from) * _dimension];
        _clusterSizes.AsSpan(from, to - from).Clear();
        ReadOnlySpan<int> centroidOf = _sample.CentroidOf;
        for (int i = 0; i < centroidOf.Length; i++)
        {
            int centroid = centroidOf[i];
            if (centroid < from || centroid >= to) continue;
            Span<float> sum = sums.AsSpan((centroid - from) * _dimension, _dimension);
            int row = _sample.Row(i);
            if (_source.Space.Metric == MetricType.Cosine)
                TensorPrimitives.MultiplyAdd(_source.Row(row), _source.InverseNorms[row], sum, sum);
            else TensorPrimitives.Add(_source.Row(row), sum, sum);
            _clusterSizes[centroid]++;
        }

        for (int centroid = from; centroid < to; centroid++)
        {
            Span<float> sum = sums.AsSpan((centroid - from) * _dimension, _dimension);
            if (_clusterSizes[centroid] == 0 || !float.IsFinite(TensorPrimitives.Sum<float>(sum))) continue; // Keep the old centroid.
            TensorPrimitives.Divide(sum, _clusterSizes[centroid], Centroid(centroid));
            NormalizeIfSpherical(Centroid(centroid));
        }
    }

    /// <summary>
    /// Replaces each empty cluster by splitting a large cluster in two, along the line from that cluster's centroid to its farthest row.
    /// </summary>
    private void FillEmptyClusters()
    {
        int[] bySize = [.. Enumerable.Range(0, _clusterSizes.Length).OrderByDescending(centroid => _clusterSizes[centroid])];
        if (_clusterSizes[bySize[^1]] > 0) return;
        int[] farthest = FindFarthestRows();
        float[] direction = new float[_dimension];
        for (int next = 0, empty = bySize.Length - 1; next < empty && _clusterSizes[bySize[empty]] == 0; next++)
        {
            if (farthest[bySize[next]] is not (>= 0 and var row)) continue; // A cluster of identical rows cannot be split.
            Span<float> left = Centroid(bySize[next]), right = Centroid(bySize[empty--]);
            _ = DistanceTo(row, left, direction);
            TensorPrimitives.MultiplyAdd(direction, -SplitOffset, left, right);
            TensorPrimitives.MultiplyAdd(direction, SplitOffset, left, left);
            NormalizeIfSpherical(left);
            NormalizeIfSpherical(right);
        }
    }

    /// <summary>For each cluster, returns the row farthest from its centroid, or −1 if all its rows nearly equal the centroid.</summary>
    private int[] FindFarthestRows()
    {
        int[] farthest = new int[_clusterSizes.Length];
        float[] distances = new float[_clusterSizes.Length], direction = new float[_dimension];
        farthest.AsSpan().Fill(-1);
        ReadOnlySpan<int> centroidOf = _sample.CentroidOf;
        for (int i = 0; i < centroidOf.Length; i++)
        {
            Span<float> centroid = Centroid(centroidOf[i]);
            float distance = DistanceTo(_sample.Row(i), centroid, direction);
            if (!(distance > distances[centroidOf[i]]) || !float.IsFinite(distance)
                || !(distance > 1e-12f * TensorPrimitives.SumOfSquares<float>(centroid))) continue;
            (distances[centroidOf[i]], farthest[centroidOf[i]]) = (distance, _sample.Row(i));
        }

        return farthest;
    }

    private float DistanceTo(int row, ReadOnlySpan<float> centroid, Span<float> direction)
    {
        _source.Row(row).CopyTo(direction);
        NormalizeIfSpherical(direction);
        TensorPrimitives.Subtract(direction, centroid, direction);
        return TensorPrimitives.SumOfSquares<float>(direction);
    }

    private void NormalizeIfSpherical(Span<float> centroid)
    {
        if (_source.Space.Metric != MetricType.L2) TensorPrimitives.Multiply(centroid, InnerProduct.InverseNorm(centroid), centroid);
    }
}
