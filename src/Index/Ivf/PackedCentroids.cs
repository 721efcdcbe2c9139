using System.Numerics.Tensors;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Distances;

namespace MiniMilvus.Index.Ivf;

/// <summary>
/// Stores centroids in a SIMD-friendly layout for nearest-centroid search. Each group of 16 centroids is stored dimension by dimension, so
/// one element of a row can be multiplied with all 16 at once. For a row r, the nearest centroid c is the one that minimizes ‖c‖² / 2 −
/// r·c. This formula loses precision when the coordinates are large, so for L2 a central point, <see cref="Origin"/>, is first subtracted
/// from all vectors.
/// </summary>
internal sealed class PackedCentroids
{
    private const int GroupSize = 16;

    /// <summary>The number of centroids sampled to choose the origin.</summary>
    private const int OriginSampleSize = 31;

    private readonly float[] _values; // Negated, so the kernel can use multiply-add.
    private readonly float[] _halfSquaredNorms;
    private readonly int _dimension;

    public PackedCentroids(VectorSpace space, ReadOnlySpan<float> centroids)
    {
        _dimension = space.Dimension;
        int count = centroids.Length / _dimension, groups = (count + GroupSize - 1) / GroupSize;
        _values = new float[(long)groups * GroupSize * _dimension];
        _halfSquaredNorms = new float[groups * GroupSize];
        _halfSquaredNorms.AsSpan(count).Fill(float.PositiveInfinity);
        Origin = new float[_dimension];
        if (space.Metric == MetricType.L2) FindOrigin(centroids, count);
        float[] centered = new float[_dimension];
        for (int centroid = 0; centroid < count; centroid++)
        {
            TensorPrimitives.Subtract(centroids.Slice(centroid * _dimension, _dimension), Origin, centered);
            Span<float> transposed = _values.AsSpan((centroid / GroupSize * GroupSize * _dimension) + (centroid % GroupSize));
            for (int i = 0; i < centered.Length; i++) transposed[i * GroupSize] = -centered[i];
            // For IP and COSINE all centroids have the same norm, so this term is omitted.
            if (space.Metric == MetricType.L2) _halfSquaredNorms[centroid] = TensorPrimitives.SumOfSquares<float>(centered) / 2;
        }
    }

    public float[] Origin { get; }

    /// <summary>Finds each row's nearest centroid. The lowest centroid number wins a tie. A row containing NaN gets centroid 0.</summary>
    /// <param name="rows">
    /// The concatenated vectors, with <see cref="Origin"/> already subtracted. Their count must be a multiple of four.
    /// </param>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void Find(ReadOnlySpan<float> rows, Span<int> nearest)
    {
        Span<Vector256<float>> best = stackalloc Vector256<float>[nearest.Length];
        Span<Vector256<int>> centroid = stackalloc Vector256<int>[nearest.Length];
        best.Fill(Vector256.Create(float.PositiveInfinity));
        centroid.Clear();
        for (int first = 0; first < _halfSquaredNorms.Length; first += GroupSize)
        {
            for (int row = 0; row < nearest.Length; row += 4) CompareGroup(first, rows[(row * _dimension)..], best[row..], centroid[row..]);
        }

        for (int row = 0; row < nearest.Length; row++)
        {
            (float distance, nearest[row]) = (float.PositiveInfinity, 0);
            for (int lane = 0; lane < Vector256<float>.Count; lane++)
            {
                if (best[row][lane] > distance || (best[row][lane] == distance && centroid[row][lane] >= nearest[row])) continue;
                (distance, nearest[row]) = (best[row][lane], centroid[row][lane]);
            }
        }
    }

    /// <summary>Sets the origin to the per-dimension median of a sample of the centroids, which is robust to outliers.</summary>
    private void FindOrigin(ReadOnlySpan<float> centroids, int count)
    {
        Span<float> values = stackalloc float[Math.Min(count, OriginSampleSize)];
        for (int i = 0; i < _dimension; i++)
        {
            for (int at = 0; at < values.Length; at++) values[at] = centroids[((int)((long)at * count / values.Length) * _dimension) + i];
            values.Sort();
            Origin[i] = float.IsFinite(values[values.Length / 2]) ? values[values.Length / 2] : 0;
        }
    }

    /// <summary>Compares four rows with one group of centroids, and updates each row's nearest centroid in each SIMD lane.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void CompareGroup(int first, ReadOnlySpan<float> rows, Span<Vector256<float>> best, Span<Vector256<int>> centroid)
    {
        ref float values = ref _values[first * _dimension];
        ref readonly float row = ref rows[0];
        Vector256<float> a0 = LoadNormTerms(first), a1 = LoadNormTerms(first + 8), b0 = a0, b1 = a1, c0 = a0, c1 = a1, d0 = a0, d1 = a1;
        for (int i = 0; i < _dimension; i++)
        {
            Vector256<float> left = Vector256.LoadUnsafe(ref values, (nuint)(i * GroupSize));
            Vector256<float> right = Vector256.LoadUnsafe(ref values, (nuint)((i * GroupSize) + 8));
            Vector256<float> x = Vector256.Create(Unsafe.Add(ref Unsafe.AsRef(in row), i));
            (a0, a1) = (Vector256.MultiplyAddEstimate(x, left, a0), Vector256.MultiplyAddEstimate(x, right, a1));
            x = Vector256.Create(Unsafe.Add(ref Unsafe.AsRef(in row), i + _dimension));
            (b0, b1) = (Vector256.MultiplyAddEstimate(x, left, b0), Vector256.MultiplyAddEstimate(x, right, b1));
            x = Vector256.Create(Unsafe.Add(ref Unsafe.AsRef(in row), i + (2 * _dimension)));
            (c0, c1) = (Vector256.MultiplyAddEstimate(x, left, c0), Vector256.MultiplyAddEstimate(x, right, c1));
            x = Vector256.Create(Unsafe.Add(ref Unsafe.AsRef(in row), i + (3 * _dimension)));
            (d0, d1) = (Vector256.MultiplyAddEstimate(x, left, d0), Vector256.MultiplyAddEstimate(x, right, d1));
        }

        KeepNearest(first, a0, a1, ref best[0], ref centroid[0]);
        KeepNearest(first, b0, b1, ref best[1], ref centroid[1]);
        KeepNearest(first, c0, c1, ref best[2], ref centroid[2]);
        KeepNearest(first, d0, d1, ref best[3], ref centroid[3]);
    }

    private Vector256<float> LoadNormTerms(int centroid) => Vector256.LoadUnsafe(ref _halfSquaredNorms[centroid]);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static void KeepNearest(
        int first, Vector256<float> left, Vector256<float> right, ref Vector256<float> best, ref Vector256<int> centroid)
    {
        Vector256<float> nearer = Vector256.LessThan(left, best);
        centroid = Vector256.ConditionalSelect(nearer.AsInt32(), Vector256.Create(first) + Vector256<int>.Indices, centroid);
        best = Vector256.ConditionalSelect(nearer, left, best);
        nearer = Vector256.LessThan(right, best);
        centroid = Vector256.ConditionalSelect(nearer.AsInt32(), Vector256.Create(first + 8) + Vector256<int>.Indices, centroid);
        best = Vector256.ConditionalSelect(nearer, right, best);
    }
}
