using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Index.Distances;

/// <summary>
/// A multi-vector query scored by MaxSim: each query vector is matched with the row's nearest vector, and the scores are summed. A row's
/// vectors are read only once, four at a time, and are compared with two query vectors at a time (<see cref="DistanceTiles{TMetric}"/>).
/// </summary>
public sealed class VectorListQuery
{
    private const int StackAllocVectorsMax = 256, CacheLineBytes = 64;
    private readonly VectorSpace _space;
    private readonly ArraySegment<float> _vectors;

    /// <param name="vectors">The query vectors, concatenated.</param>
    public VectorListQuery(VectorSpace space, ReadOnlySpan<float> vectors)
    {
        (_space, _vectors) = (space, AllocateAligned(vectors.Length));
        for (int at = 0; at < vectors.Length; at += space.Dimension)
            space.Prepare(vectors.Slice(at, space.Dimension), _vectors.AsSpan(at, space.Dimension));
    }

    /// <summary>How many vectors the query has.</summary>
    public int Count => _vectors.Count / _space.Dimension;

    /// <summary>Returns the MaxSim score of one row, given the row's vectors concatenated. NaN if the row has no vectors.</summary>
    public float MaxSim(ReadOnlySpan<float> list)
    {
        Span<Vector128<float>> nearest = Count <= StackAllocVectorsMax ? stackalloc Vector128<float>[Count] : new Vector128<float>[Count];
        nearest.Fill(Vector128.Create(float.PositiveInfinity));
        switch (_space.Metric)
        {
            case MetricType.L2: FindMinDistances<L2Metric>(list, nearest); break;
            case MetricType.IP: FindMinDistances<InnerProductMetric>(list, nearest); break;
            default: FindMinDistances<CosineMetric>(list, nearest); break;
        }

        float sum = 0;
        foreach (Vector128<float> laneMinima in nearest)
            sum += Math.Min(Math.Min(laneMinima[0], laneMinima[1]), Math.Min(laneMinima[2], laneMinima[3]));
        return list.IsEmpty ? float.NaN : _space.Score(sum);
    }

    /// <summary>Loads that span two cache lines slow the kernel. If the garbage collector moves the array, only speed is lost.</summary>
    private static unsafe ArraySegment<float> AllocateAligned(int length)
    {
        var array = new float[length + (CacheLineBytes / sizeof(float))];
        fixed (float* start = array)
        {
            return new ArraySegment<float>(array, (int)(-(nint)start & (CacheLineBytes - 1)) / sizeof(float), length);
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void FindMinDistances<TMetric>(ReadOnlySpan<float> list, Span<Vector128<float>> nearest) where TMetric : struct, IMetric
    {
        int dimension = _space.Dimension, end = list.Length / dimension, row = 0;
        ref readonly float query = ref MemoryMarshal.GetReference(_vectors.AsSpan());
        for (; row + 4 <= end; row += 4)
        {
            ReadOnlySpan<float> a = list.Slice(row * dimension, dimension), b = list.Slice((row + 1) * dimension, dimension);
            ReadOnlySpan<float> c = list.Slice((row + 2) * dimension, dimension), d = list.Slice((row + 3) * dimension, dimension);
            Vector128<float> inverseNorms = TMetric.UsesNorms
                ? Vector128.Create(
                    InnerProduct.InverseNorm(a), InnerProduct.InverseNorm(b), InnerProduct.InverseNorm(c), InnerProduct.InverseNorm(d))
                : Vector128<float>.One;
            int tiled = DistanceTiles<TMetric>.UpdateNearest(_vectors, list.Slice(row * dimension, 4 * dimension), inverseNorms, nearest);
            for (int i = tiled; i < nearest.Length; i++)
            {
                Vector128<float> distances = FourRows<TMetric>.Distances(
                    in Unsafe.Add(ref Unsafe.AsRef(in query), (nint)i * dimension), in a[0], in b[0], in c[0], in d[0], dimension);
                nearest[i] = Vector128.Min(nearest[i], distances * inverseNorms);
            }
        }

        for (; row < end; row++)
        {
            ReadOnlySpan<float> vector = list.Slice(row * dimension, dimension);
            float inverseNorm = TMetric.UsesNorms ? InnerProduct.InverseNorm(vector) : 1;
            for (int i = 0; i < nearest.Length; i++)
            {
                float distance =
                    FloatSums<TMetric>.Distance(in Unsafe.Add(ref Unsafe.AsRef(in query), (nint)i * dimension), in vector[0], dimension);
                nearest[i] = Vector128.Min(nearest[i], Vector128.Create(distance * inverseNorm));
            }
        }
    }
}
