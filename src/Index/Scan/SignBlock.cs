using System.Numerics.Tensors;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Cold;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Quantized;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Scan;

/// <summary>
/// Consecutive rows at one bit per dimension: the signs of their rotated residuals, as in <see cref="ResidualCode"/>. Each block has its
/// own centroid, so the codes follow data that drifts. The bits of 32 rows are interleaved, so that a scan estimates them at once.
/// </summary>
internal sealed class SignBlock
{
    public const int Rows = 1024, GroupRows = 32;

    /// <summary>Beyond this norm and its inverse, the terms of an estimate could overflow or underflow.</summary>
    public const float NormMax = 1e15f;

    private const int FactorBytes = 2 * GroupRows * sizeof(float), CentroidSamples = 128;

    private readonly float _spread;

    // Optimize at once: after a restart, this processes many rows in too few calls for tiered compilation.
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public SignBlock(VectorSource source, int first, RandomRotation rotation, SignBlock? previous)
    {
        (Centroid, GroupBytes) = (new float[rotation.Length], FactorBytes + (GroupRows * rotation.Length / 8));
        Groups = new NativeChunk<byte>(Rows / GroupRows * GroupBytes);
        var residual = new float[rotation.Length];
        for (int sample = 0; sample < CentroidSamples; sample++)
        {
            Read(source, first + (sample * 79 % Rows), rotation, residual); // A prime stride, because rows may alternate between topics.
            TensorPrimitives.MultiplyAdd(residual, 1f / CentroidSamples, Centroid, Centroid);
        }

        // Blocks that share a centroid also share a query's lookup table, which costs about as much as scanning one block.
        if (previous is not null && L2Squared.Compute(Centroid, previous.Centroid) < previous._spread / 16) Centroid = previous.Centroid;
        CentroidNorm = ResidualCode.Norm(Centroid);
        for (int row = 0; row < Rows; row++)
        {
            Read(source, first + row, rotation, residual);
            Span<byte> group = Groups.GetSpan().Slice(row / GroupRows * GroupBytes, GroupBytes);
            int slot = row % GroupRows;
            Vector128<float> magnitudes = default;
            for (int i = 0; i < residual.Length; i += 4)
            {
                Vector128<float> values = Vector128.LoadUnsafe(ref residual[i]) - Vector128.LoadUnsafe(ref Centroid[i]);
                values.StoreUnsafe(ref residual[i]);
                magnitudes += Vector128.Abs(values);
                group[FactorBytes + (4 * i) + (slot % 16)] |= (byte)((~values.ExtractMostSignificantBits() & 15) << (slot / 16 * 4));
            }

            float norm = ResidualCode.Norm(residual), sum = Vector128.Sum(magnitudes), scale = norm > 0 ? norm * (norm / sum) : 0;
            _spread += norm * norm / Rows;
            Span<float> factors = MemoryMarshal.Cast<byte, float>(group);
            (factors[slot], factors[GroupRows + slot]) = !(sum < NormMax) ? (float.NegativeInfinity, 0) // Always a candidate.
                : source.Space.Metric == MetricType.L2 ? (norm * norm, -2 * scale)
                : (-InnerProduct.Compute(residual, Centroid), -scale);
        }
    }

    /// <summary>The rotated mean of a sample of the rows.</summary>
    public float[] Centroid { get; }

    public float CentroidNorm { get; }

    /// <summary>A scan must pin it, because <see cref="SignCodes"/> frees it as soon as the rows are indexed.</summary>
    public NativeChunk<byte> Groups { get; }

    public int GroupBytes { get; }

    public long Bytes => Groups.Length + (Centroid.Length * sizeof(float));

    private static void Read(VectorSource source, int row, RandomRotation rotation, float[] to) =>
        rotation.Rotate(source.Row(row, to), source.Space.Metric == MetricType.Cosine ? source.InverseNorms[row] : 1, to);
}
