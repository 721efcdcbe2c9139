using System.Numerics.Tensors;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Distances;

namespace MiniMilvus.Index.Ivf;

/// <summary>
/// Centroids transposed in groups of 16, so that each element of a row is multiplied with 16 centroids at once, without horizontal sums.
/// They are ranked by ‖c‖² / 2 − r·c, which has the same order as the distance. That form loses precision far from the origin, so
/// coordinates are centered first.
/// </summary>
internal sealed class PackedCentres
{
    private const int GroupSize = 16;

    /// <summary>The number of centroids sampled to choose the origin.</summary>
    private const int OriginCentroids = 31;

    private readonly float[] _values; // Negated, so the kernel can use multiply-add.
    private readonly float[] _halves;
    private readonly int _dimension;

    public PackedCentres(VectorSpace space, ReadOnlySpan<float> centres)
    {
        _dimension = space.Dimension;
        int count = centres.Length / _dimension, groups = (count + GroupSize - 1) / GroupSize;
        _values = new float[(long)groups * GroupSize * _dimension];
        _halves = new float[groups * GroupSize];
        _halves.AsSpan(count).Fill(float.PositiveInfinity);
        Origin = new float[_dimension];
        if (space.Metric == MetricType.L2) FindOrigin(centres, count);
        float[] from = new float[_dimension];
        for (int centroid = 0; centroid < count; centroid++)
        {
            TensorPrimitives.Subtract(centres.Slice(centroid * _dimension, _dimension), Origin, from);
            Span<float> to = _values.AsSpan((centroid / GroupSize * GroupSize * _dimension) + (centroid % GroupSize));
            for (int i = 0; i < from.Length; i++) to[i * GroupSize] = -from[i];
            // For IP and COSINE all centroids have the same norm, so this term is omitted.
            if (space.Metric == MetricType.L2) _halves[centroid] = TensorPrimitives.SumOfSquares<float>(from) / 2;
        }
    }

    public float[] Origin { get; }

    /// <summary>Finds each row's nearest centroid. Ties go to the first; a row with NaN gets 0.</summary>
    /// <param name="rows">A multiple of four vectors, concatenated, each minus <see cref="Origin"/>.</param>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void Find(ReadOnlySpan<float> rows, Span<int> nearest)
    {
        Span<Vector256<float>> least = stackalloc Vector256<float>[nearest.Length];
        Span<Vector256<int>> centroid = stackalloc Vector256<int>[nearest.Length];
        least.Fill(Vector256.Create(float.PositiveInfinity));
        centroid.Clear();
        for (int first = 0; first < _halves.Length; first += GroupSize)
        {
            for (int row = 0; row < nearest.Length; row += 4) Compare(first, rows[(row * _dimension)..], least[row..], centroid[row..]);
        }

        for (int row = 0; row < nearest.Length; row++)
        {
            (float distance, nearest[row]) = (float.PositiveInfinity, 0);
            for (int lane = 0; lane < Vector256<float>.Count; lane++)
            {
                if (least[row][lane] > distance || (least[row][lane] == distance && centroid[row][lane] >= nearest[row])) continue;
                (distance, nearest[row]) = (least[row][lane], centroid[row][lane]);
            }
        }
    }

    /// <summary>Uses the per-dimension median, which is robust to outliers.</summary>
    private void FindOrigin(ReadOnlySpan<float> centres, int count)
    {
        Span<float> values = stackalloc float[Math.Min(count, OriginCentroids)];
        for (int i = 0; i < _dimension; i++)
        {
            for (int at = 0; at < values.Length; at++) values[at] = centres[((int)((long)at * count / values.Length) * _dimension) + i];
            values.Sort();
            Origin[i] = float.IsFinite(values[values.Length / 2]) ? values[values.Length / 2] : 0;
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void Compare(int first, ReadOnlySpan<float> rows, Span<Vector256<float>> least, Span<Vector256<int>> centroid)
    {
        ref float values = ref _values[first * _dimension];
        ref readonly float row = ref rows[0];
        Vector256<float> a0 = Half(first), a1 = Half(first + 8), b0 = a0, b1 = a1, c0 = a0, c1 = a1, d0 = a0, d1 = a1;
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

        Take(first, a0, a1, ref least[0], ref centroid[0]);
        Take(first, b0, b1, ref least[1], ref centroid[1]);
        Take(first, c0, c1, ref least[2], ref centroid[2]);
        Take(first, d0, d1, ref least[3], ref centroid[3]);
    }

    private Vector256<float> Half(int centroid) => Vector256.LoadUnsafe(ref _halves[centroid]);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static void Take(
        int first, Vector256<float> left, Vector256<float> right, ref Vector256<float> least, ref Vector256<int> centroid)
    {
        Vector256<float> nearer = Vector256.LessThan(left, least);
        centroid = Vector256.ConditionalSelect(nearer.AsInt32(), Vector256.Create(first) + Vector256<int>.Indices, centroid);
        least = Vector256.ConditionalSelect(nearer, left, least);
        nearer = Vector256.LessThan(right, least);
        centroid = Vector256.ConditionalSelect(nearer.AsInt32(), Vector256.Create(first + 8) + Vector256<int>.Indices, centroid);
        least = Vector256.ConditionalSelect(nearer, right, least);
    }
}
