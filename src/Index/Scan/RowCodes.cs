using System.Numerics;
using System.Numerics.Tensors;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Scan;

/// <summary>
/// A block of vectors quantized to int8, a quarter of their size: row ≈ midpoints + scale · code. The maximum error is known, so a scan can
/// prune rows without losing hits (<see cref="CodedQuery"/>). For cosine, vectors are normalized first.
/// </summary>
internal sealed class RowCodes
{
    private const int CodeMax = 127;
    private const int BytesMax = 512 * 1024;

    private RowCodes(VectorSpace space, int first, int rows)
    {
        (Space, First, Rows) = (space, first, rows);
        Stride = Pad(space.Dimension);
        Codes = new sbyte[rows * Stride];
        Squares = new float[rows];
        Midpoints = new float[Stride];
    }

    public VectorSpace Space { get; }

    /// <summary>The row number of the block's first row in its source.</summary>
    public int First { get; }

    public int Rows { get; }

    /// <summary>The row stride in bytes.</summary>
    public int Stride { get; }

    public sbyte[] Codes { get; }

    /// <summary>The query-independent distance term: ‖scale · code‖² for L2, otherwise zero.</summary>
    public float[] Squares { get; }

    /// <summary>The midpoint of each dimension's value range, padded with zeros to <see cref="Stride"/>.</summary>
    public float[] Midpoints { get; }

    public float MidpointsNorm { get; private set; }

    public float Scale { get; private set; }

    /// <summary>The largest reconstruction error of any row.</summary>
    public float ErrorMax { get; private set; }

    /// <summary>The largest ‖scale · code‖.</summary>
    public float NormMax { get; private set; }

    public long Bytes => Codes.Length + (Squares.Length * sizeof(float));

    /// <summary>Rows per block: a power of two, at least 64.</summary>
    public static int RowsFor(int dimension) => 1 << Math.Clamp(BitOperations.Log2((uint)(BytesMax / Pad(dimension))), 6, 12);

    /// <summary>Quantizes a range of rows. Returns null if a row is not finite.</summary>
    public static RowCodes? TryEncode(VectorSource source, int first, int rows)
    {
        var codes = new RowCodes(source.Space, first, rows);
        var row = new float[codes.Stride];
        codes.FindRange(source, row);
        for (int i = 0; i < rows; i++)
        {
            codes.Read(source, i, row);
            codes.Encode(i, row);
        }

        return float.IsFinite(codes.ErrorMax) && float.IsFinite(codes.NormMax) ? codes : null;
    }

    private static int Pad(int dimension) => (dimension + CodeSums.Padding - 1) / CodeSums.Padding * CodeSums.Padding;

    // Optimize at once: after a restart, this method processes many rows in too few calls for tiered compilation to optimize it.
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void FindRange(VectorSource source, float[] row)
    {
        Read(source, 0, row);
        float[] low = (float[])row.Clone(), high = (float[])row.Clone();
        for (int i = 1; i < Rows; i++)
        {
            Read(source, i, row);
            for (int at = 0; at < row.Length; at += Vector256<float>.Count)
            {
                Vector256<float> values = Vector256.LoadUnsafe(ref row[at]);
                Vector256.Min(Vector256.LoadUnsafe(ref low[at]), values).StoreUnsafe(ref low[at]);
                Vector256.Max(Vector256.LoadUnsafe(ref high[at]), values).StoreUnsafe(ref high[at]);
            }
        }

        float halfRangeMax = 0;
        for (int i = 0; i < row.Length; i++)
        {
            Midpoints[i] = (low[i] / 2) + (high[i] / 2);
            halfRangeMax = MathF.Max(halfRangeMax, high[i] - Midpoints[i]);
        }

        Scale = halfRangeMax / CodeMax;
        MidpointsNorm = TensorPrimitives.Norm<float>(Midpoints);
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void Encode(int index, float[] row)
    {
        Vector256<float> error = default, squaredNorm = default;
        float factor = Scale > 0 ? 1 / Scale : 0;
        for (int at = 0; at < row.Length; at += CodeSums.Padding)
        {
            Vector256.Narrow(
                Vector256.Narrow(
                    Quantize(row, at, factor, ref error, ref squaredNorm), Quantize(row, at + 8, factor, ref error, ref squaredNorm)),
                Vector256.Narrow(
                    Quantize(row, at + 16, factor, ref error, ref squaredNorm), Quantize(row, at + 24, factor, ref error, ref squaredNorm)))
                .StoreUnsafe(ref Codes[(index * Stride) + at]);
        }

        float squares = Vector256.Sum(squaredNorm) * Scale * Scale;
        Squares[index] = Space.Metric == MetricType.L2 ? squares : 0;
        ErrorMax = MathF.Max(ErrorMax, MathF.Sqrt(Vector256.Sum(error)));
        NormMax = MathF.Max(NormMax, MathF.Sqrt(squares));
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private Vector256<int> Quantize(float[] row, int at, float factor, ref Vector256<float> error, ref Vector256<float> squaredNorm)
    {
        Vector256<float> value = Vector256.LoadUnsafe(ref row[at]) - Vector256.LoadUnsafe(ref Midpoints[at]);
        Vector256<float> steps = Vector256.Round(value * factor), residual = value - (steps * Scale);
        error += residual * residual;
        squaredNorm += steps * steps;
        return Vector256.ConvertToInt32(steps);
    }

    private void Read(VectorSource source, int index, float[] to)
    {
        ReadOnlySpan<float> values = source.Row(First + index, to);
        if (Space.Metric == MetricType.Cosine) TensorPrimitives.Multiply(values, source.InverseNorms[First + index], to);
        else values.CopyTo(to);
    }
}
