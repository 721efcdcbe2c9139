using System.Numerics.Tensors;
using System.Runtime.CompilerServices;
using MiniMilvus.Index.Quantized.Kernels;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Quantized;

/// <summary>
/// Decides when a graph search stops. The search expands only nodes within <paramref name="Factor"/> times the current k-th distance
/// (distance-adaptive beam search, Al-Jazzazi et al. 2025). Compared with a fixed-width beam, it stops earlier if the nearest neighbors are
/// much closer than the other rows, and later if many rows are similarly close. On average, a factor of (ef / k)^g is equivalent to a beam
/// of width ef, where g comes from <see cref="EstimateGrowth"/>.
/// </summary>
/// <param name="K">The number of results requested.</param>
/// <param name="Width">The beam's capacity, a multiple of 8, which bounds the search.</param>
/// <param name="Factor">The multiplier for the k-th squared distance.</param>
internal readonly unsafe record struct WalkReach(int K, int Width, float Factor)
{
    /// <summary>Added to ef, so that the factor exceeds 1 even if ef = k.</summary>
    private const int EfMargin = 4;

    private const int SampledRows = 32, NearRank = 10, FarRank = 63;

    /// <summary>The most consecutive zero vectors that sampling skips.</summary>
    private const int ZerosMax = 64;

    /// <summary>The number of best nodes that an error of the sign bits must not hide. The rest of the beam only leads to them.</summary>
    public int Protected { get; init; } = K;

    /// <summary>A fixed-width beam search.</summary>
    public static WalkReach FixedWidth(int width, int k) => new(width, width, 1) { Protected = k };

    /// <summary>An adaptive search with a beam capacity of about 2 × ef, or a fixed-width one if the growth is unknown (0).</summary>
    /// <param name="ef">The width of a fixed beam with the same recall.</param>
    /// <param name="growth">The result of <see cref="EstimateGrowth"/>.</param>
    public static WalkReach Of(int k, int ef, float growth) =>
        growth > 0 ? new(k, (ef + 3) / 4 * 8, MathF.Pow((float)(ef + EfMargin) / k, growth)) : FixedWidth((ef + 7) / 8 * 8, k);

    /// <summary>Keys above this limit are not expanded.</summary>
    /// <param name="beam">Nearest first.</param>
    /// <param name="tolerance">The tolerance for quantization error.</param>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ulong Limit(ulong* beam, float tolerance)
    {
        ulong last = beam[Width - 1], kth = beam[K - 1];
        return kth == BeamKey.None ? last : Math.Min(last, BeamKey.LastOf((Factor * BeamKey.Distance(kth)) + tolerance));
    }

    /// <summary>
    /// Estimates the exponent g such that the squared distance to the n-th nearest row grows like n^g. In theory, g is 2 divided by the
    /// data's intrinsic dimension. Sample rows serve as queries. Returns 0 if the rows are too few or too similar.
    /// </summary>
    public static float EstimateGrowth<TKernels>(
        VectorSource source, Int8Encoder encoder, in QuantizedRecords records, in EntryPoints entries)
        where TKernels : struct, IGraphKernels
    {
        if (records.Rows <= FarRank) return 0;
        var scratch = new QuantizedScratch();
        var unused = default(SearchStats);
        Span<double> exponents = stackalloc double[SampledRows];
        exponents.Clear();
        for (int i = 0; i < SampledRows; i++)
        {
            ReadOnlySpan<float> row = FindNonzeroVector(source, (int)((long)i * records.Rows / SampledRows), records.Rows);
            if (row.IsEmpty) continue;
            scratch.Prepare(records, FarRank + 1, frontier: 0);
            QuantizedQuery query = QuantizedQuery.Of(encoder.QueryFor(row), encoder, records, scratch);
            int entry = entries.Nearest<TKernels>(query, records.Padded);
            new QuantizedWalk<TKernels>(records, query, scratch).Nearest(entry, FixedWidth(FarRank + 1, FarRank), ref unused);
            float near = BeamKey.Distance(scratch.Beam[NearRank]), far = BeamKey.Distance(scratch.Beam[FarRank]);
            exponents[i] = near > query.Tolerance && far > near ? Math.Log(far / near) / Math.Log((double)FarRank / NearRank) : 0;
        }

        // Average the samples, ignoring those at or below 1/8 of the largest.
        double threshold = TensorPrimitives.Max<double>(exponents) / 8;
        double sum = 0;
        int counted = 0;
        foreach (double growth in exponents)
        {
            if (growth <= threshold) continue;
            sum += growth;
            counted++;
        }

        return counted == 0 ? 0 : (float)(sum / counted);
    }

    /// <summary>
    /// Returns the first nonzero vector among the next <see cref="ZerosMax"/> rows, or an empty span. Null vectors are stored as zeros,
    /// which are useless as samples: their cosine distance to every row is the same.
    /// </summary>
    private static ReadOnlySpan<float> FindNonzeroVector(VectorSource source, int first, int rows)
    {
        for (int row = first; row < Math.Min(rows, first + ZerosMax); row++)
        {
            if (source.Row(row).ContainsAnyExcept(0f)) return source.Row(row);
        }

        return default;
    }
}
