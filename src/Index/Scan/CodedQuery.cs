using System.Buffers;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Distances;

namespace MiniMilvus.Index.Scan;

/// <summary>
/// A quantized query that lets an exact scan skip rows. It estimates each distance from the row's int8 vector, as <c>base + factor ·
/// integer dot product</c>. The quantization errors of the query and the row bound the estimate's error (by the triangle inequality for L2,
/// and by Cauchy-Schwarz for IP and COSINE). A row is skipped only if it is too far away even with the largest possible error.
/// </summary>
internal readonly ref struct CodedQuery
{
    private readonly RowCodes _codes;
    private readonly short[] _query;
    private readonly float _base;
    private readonly float _factor;
    private readonly float _error; // The bound on the quantization error. For L2, it applies to the unsquared distance.
    private readonly float _roundingMargin;

    /// <param name="prepared">The output of <see cref="VectorSpace.Prepare"/>.</param>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public CodedQuery(RowCodes codes, ReadOnlySpan<float> prepared)
    {
        _codes = codes;
        _query = ArrayPool<short>.Shared.Rent(codes.Stride);
        bool isL2 = codes.Space.Metric == MetricType.L2;
        float[] vector = ArrayPool<float>.Shared.Rent(codes.Stride);
        prepared.CopyTo(vector);
        vector.AsSpan(prepared.Length).Clear();
        Vector256<float> magnitudes = default, midpointProducts = default, squares = default, errors = default, squaredNorm = default;
        for (int at = 0; at < codes.Stride; at += Vector256<float>.Count)
        {
            Vector256<float> values = Vector256.LoadUnsafe(ref vector[at]), midpoint = Vector256.LoadUnsafe(ref codes.Midpoints[at]);
            midpointProducts += isL2 ? default : values * midpoint;
            if (isL2) (values -= midpoint).StoreUnsafe(ref vector[at]);
            magnitudes = Vector256.Max(magnitudes, Vector256.Abs(values));
            squaredNorm += values * values;
        }

        // Use the smallest quantization step at which the integer dot product cannot overflow.
        float largest = 0;
        for (int lane = 0; lane < Vector256<float>.Count; lane++) largest = MathF.Max(largest, magnitudes[lane]);
        float step = largest > 0 ? largest / Math.Min(short.MaxValue, int.MaxValue / (128 * codes.Stride)) : 1;
        for (int at = 0; at < codes.Stride; at += Vector256<short>.Count)
        {
            Vector256.Narrow(Quantize(vector, at, step, ref squares, ref errors), Quantize(vector, at + 8, step, ref squares, ref errors))
                .StoreUnsafe(ref _query[at]);
        }

        ArrayPool<float>.Shared.Return(vector);
        float norm = MathF.Sqrt(Vector256.Sum(squaredNorm)), queryError = MathF.Sqrt(Vector256.Sum(errors));
        if (isL2)
        {
            _base = Vector256.Sum(squares);
            _factor = -2 * step * codes.Scale;
            _error = codes.ErrorMax + queryError;
            _roundingMargin = _base + (codes.NormMax * codes.NormMax);
        }
        else
        {
            _base = -Vector256.Sum(midpointProducts);
            _factor = -step * codes.Scale;
            _error = (norm * codes.ErrorMax) + (queryError * codes.NormMax);
            _roundingMargin = norm * (codes.MidpointsNorm + codes.NormMax);
        }

        // Allow for floating-point rounding in both the distance and its estimate: each addition in a SIMD lane can be off by 2⁻²³ of the
        // largest term.
        _roundingMargin *= (32 + (codes.Stride / 4)) / 8_388_608f;
    }

    /// <summary>
    /// Tests 64 rows, starting at an index in the block. Returns a bit mask of the rows whose exact distance may be at most the given one.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public unsafe ulong FindCandidates(int index, float distance)
    {
        float bound = _codes.Space.Metric == MetricType.L2 ? Square(MathF.Sqrt(MathF.Max(0, distance)) + _error) : distance + _error;
        float limit = bound + _roundingMargin;
        if (!(limit < float.MaxValue)) return ulong.MaxValue;
        int padded = _codes.Stride;
        ulong candidates = 0;
        fixed (short* query = _query)
        fixed (sbyte* codes = &_codes.Codes[(long)index * padded])
        fixed (float* squares = &_codes.Squares[index])
        {
            for (int row = 0; row < 64; row += 4)
            {
                sbyte* code = codes + ((long)row * padded);
                Vector128<int> sums =
                    CodeSums.Four<InnerProductMetric>(query, code, code + padded, code + (2 * padded), code + (3 * padded), padded);
                Vector128<float> distances =
                    (Vector128.ConvertToSingle(sums) * _factor) + Vector128.Load(squares + row) + Vector128.Create(_base);
                candidates |= (ulong)(~Vector128.GreaterThan(distances, Vector128.Create(limit)).ExtractMostSignificantBits() & 15) << row;
            }
        }

        return candidates;
    }

    public void Dispose() => ArrayPool<short>.Shared.Return(_query);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector256<int> Quantize(float[] vector, int at, float step, ref Vector256<float> squares, ref Vector256<float> errors)
    {
        Vector256<float> value = Vector256.LoadUnsafe(ref vector[at]), steps = Vector256.Round(value / step), rounded = steps * step;
        squares += rounded * rounded;
        errors += (value - rounded) * (value - rounded);
        return Vector256.ConvertToInt32(steps);
    }

    private static float Square(float value) => value * value;
}
