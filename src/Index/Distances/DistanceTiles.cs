using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;

namespace MiniMilvus.Index.Distances;

/// <summary>
/// The kernel of MaxSim. A tile is the eight distances between two query vectors and four stored vectors, which takes six loads for eight
/// multiplications instead of sixteen. It computes the partial sums of <see cref="FloatSums{TMetric}"/> one after another and adds them in
/// the same order. The results are therefore bit-identical, and a score does not depend on where a vector is in its list.
/// </summary>
internal static unsafe class DistanceTiles<TMetric> where TMetric : struct, IMetric
{
    private const int TileQueries = 2, TileVectors = 4, PartialSumsMax = 4, CacheLineFloats = 16;

    /// <summary>Lowers lane j of <c>nearest[i]</c> to the distance between query vector i and stored vector j.</summary>
    /// <param name="vectors">Four stored vectors, concatenated.</param>
    /// <param name="inverseNorms">The factor for the distances of each stored vector.</param>
    /// <returns>The number of query vectors that were processed. The caller must process the others.</returns>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int UpdateNearest(
        ReadOnlySpan<float> queries, ReadOnlySpan<float> vectors, Vector128<float> inverseNorms, Span<Vector128<float>> nearest)
    {
        var dimension = vectors.Length / TileVectors;
        if (nearest.Length < TileQueries || !Vector128.IsHardwareAccelerated || dimension < Vector128<float>.Count)
        {
            return 0;
        }

        if (Vector512.IsHardwareAccelerated && dimension >= Vector512<float>.Count)
        {
            return UpdateNearest<FloatRegister512, Vector512<float>>(queries, vectors, inverseNorms, nearest);
        }

        return Vector256.IsHardwareAccelerated && dimension >= Vector256<float>.Count
            ? UpdateNearest<FloatRegister256, Vector256<float>>(queries, vectors, inverseNorms, nearest)
            : UpdateNearest<FloatRegister128, Vector128<float>>(queries, vectors, inverseNorms, nearest);
    }

    /// <summary>The same for one register width, which must not exceed the dimension.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    internal static int UpdateNearest<TRegister, TVector>(
        ReadOnlySpan<float> queries, ReadOnlySpan<float> vectors, Vector128<float> inverseNorms, Span<Vector128<float>> nearest)
        where TRegister : struct, IFloatRegister<TVector>
        where TVector : unmanaged
    {
        var dimension = vectors.Length / TileVectors;
        ArgumentOutOfRangeException.ThrowIfLessThan(dimension, TRegister.Floats);
        ArgumentOutOfRangeException.ThrowIfNotEqual(queries.Length, (long)nearest.Length * dimension);
        var tiles = nearest.Length / TileQueries;
        var prefetchedPerTile = (vectors.Length / Math.Max(1, tiles)) + 1;
        fixed (float* query = queries, stored = vectors)
        {
            var prefetched = stored + vectors.Length;
            for (var tile = 0; tile < tiles; tile++)
            {
                // The next four vectors usually follow in memory. They arrive while these are compared.
                var end = stored + vectors.Length + ((tile + 1) * prefetchedPerTile);
                for (; Sse.IsSupported && prefetched < end; prefetched += CacheLineFloats)
                {
                    Sse.Prefetch0(prefetched);
                }

                var i = tile * TileQueries;
                Sum<TRegister, TVector>(query + ((nint)i * dimension), stored, dimension, out var first, out var second);
                nearest[i] = Vector128.Min(nearest[i], (TMetric.IsL2 ? first : -first) * inverseNorms);
                nearest[i + 1] = Vector128.Min(nearest[i + 1], (TMetric.IsL2 ? second : -second) * inverseNorms);
            }
        }

        return tiles * TileQueries;
    }

    /// <summary>Computes one tile: the sums of the query vectors p and q with the stored vectors a to d.</summary>
    [SkipLocalsInit]
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static void Sum<TRegister, TVector>(float* p, float* a, nint dimension, out Vector128<float> ofP, out Vector128<float> ofQ)
        where TRegister : struct, IFloatRegister<TVector>
        where TVector : unmanaged
    {
        float* q = p + dimension, b = a + dimension, c = b + dimension, d = c + dimension;
        nint width = TRegister.Floats, stride = TRegister.PartialSums * width;
        nint strided = dimension & -stride, whole = dimension & -width;
        var partial = stackalloc Tile<TRegister, TVector>[PartialSumsMax];
        for (var part = 0; part < TRegister.PartialSums; part++)
        {
            Tile<TRegister, TVector> tile = default;
            for (var i = part * width; i < strided; i += stride)
            {
                tile.Add(p + i, q + i, a + i, b + i, c + i, d + i);
            }

            // As in FloatSums, the remaining registers go to the first partial sum, and an incomplete one to the second.
            if (part == 0)
            {
                for (var i = strided; i < whole; i += width)
                {
                    tile.Add(p + i, q + i, a + i, b + i, c + i, d + i);
                }
            }
            else if (part == 1 && whole < dimension)
            {
                var i = dimension - width;
                tile.AddLast(p + i, q + i, a + i, b + i, c + i, d + i, (int)(dimension - whole));
            }

            tile.Store((TVector*)(partial + part));
        }

        var sums = (TVector*)partial;
        ofP = Lanes.Sum4(Total(sums), Total(sums + 1), Total(sums + 2), Total(sums + 3));
        ofQ = Lanes.Sum4(Total(sums + 4), Total(sums + 5), Total(sums + 6), Total(sums + 7));

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        static Vector128<float> Total(TVector* parts)
        {
            const int Next = TileQueries * TileVectors;
            var sum = TRegister.Add(parts[0], parts[Next]);
            if (TRegister.PartialSums == PartialSumsMax)
            {
                sum = TRegister.Add(sum, TRegister.Add(parts[2 * Next], parts[3 * Next]));
            }

            return TRegister.ReduceTo128(sum);
        }
    }

    /// <summary>One partial sum for each of the eight pairs. The JIT keeps them in registers.</summary>
    private struct Tile<TRegister, TVector>
        where TRegister : struct, IFloatRegister<TVector>
        where TVector : unmanaged
    {
        private TVector _pa, _pb, _pc, _pd, _qa, _qb, _qc, _qd;

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public void Add(float* p, float* q, float* a, float* b, float* c, float* d) =>
            Add(TRegister.Load(p), TRegister.Load(q), TRegister.Load(a), TRegister.Load(b), TRegister.Load(c), TRegister.Load(d));

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public void AddLast(float* p, float* q, float* a, float* b, float* c, float* d, int count) => Add(
            TRegister.LoadLast(p, count), TRegister.LoadLast(q, count), TRegister.LoadLast(a, count),
            TRegister.LoadLast(b, count), TRegister.LoadLast(c, count), TRegister.LoadLast(d, count));

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public readonly void Store(TVector* sums)
        {
            sums[0] = _pa;
            sums[1] = _pb;
            sums[2] = _pc;
            sums[3] = _pd;
            sums[4] = _qa;
            sums[5] = _qb;
            sums[6] = _qc;
            sums[7] = _qd;
        }

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        private void Add(TVector p, TVector q, TVector a, TVector b, TVector c, TVector d)
        {
            _pa = AddTerms(p, a, _pa);
            _qa = AddTerms(q, a, _qa);
            _pb = AddTerms(p, b, _pb);
            _qb = AddTerms(q, b, _qb);
            _pc = AddTerms(p, c, _pc);
            _qc = AddTerms(q, c, _qc);
            _pd = AddTerms(p, d, _pd);
            _qd = AddTerms(q, d, _qd);
        }

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        private static TVector AddTerms(TVector query, TVector stored, TVector sum)
        {
            if (!TMetric.IsL2)
            {
                return TRegister.MultiplyAdd(query, stored, sum);
            }

            var difference = TRegister.Subtract(query, stored);
            return TRegister.MultiplyAdd(difference, difference, sum);
        }
    }
}
