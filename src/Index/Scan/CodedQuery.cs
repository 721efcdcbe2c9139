using System.Buffers;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Distances;

namespace MiniMilvus.Index.Scan;

/// <summary>
/// Prunes rows by their quantized vectors. The estimate, <c>base + factor · integer sum</c>, differs from the true distance by a bound
/// derived from the quantization errors of query and row (triangle inequality; Cauchy-Schwarz for products). A row is skipped only if that
/// bound rules it out.
/// </summary>
internal readonly ref struct CodedQuery
{
    private readonly RowCodes _codes;
    private readonly short[] _query;
    private readonly float _base;
    private readonly float _factor;
    private readonly float _error;
    private readonly float _rounding;

    /// <param name="prepared">The output of <see cref="VectorSpace.Prepare"/>.</param>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public CodedQuery(RowCodes codes, ReadOnlySpan<float> prepared)
    {
        _codes = codes;
        _query = ArrayPool<short>.Shared.Rent(codes.Padded);
        bool isL2 = codes.Space.Metric == MetricType.L2;
        float[] wanted = ArrayPool<float>.Shared.Rent(codes.Padded);
        prepared.CopyTo(wanted);
        wanted.AsSpan(prepared.Length).Clear();
        Vector256<float> magnitudes = default, middles = default, squares = default, rests = default, lengths = default;
        for (int at = 0; at < codes.Padded; at += Vector256<float>.Count)
        {
            Vector256<float> values = Vector256.LoadUnsafe(ref wanted[at]), middle = Vector256.LoadUnsafe(ref codes.Middles[at]);
            middles += isL2 ? default : values * middle;
            if (isL2) (values -= middle).StoreUnsafe(ref wanted[at]);
            magnitudes = Vector256.Max(magnitudes, Vector256.Abs(values));
            lengths += values * values;
        }

        // Use the finest step at which the integer sum cannot overflow.
        float largest = 0;
        for (int lane = 0; lane < Vector256<float>.Count; lane++) largest = MathF.Max(largest, magnitudes[lane]);
        float step = largest > 0 ? largest / Math.Min(short.MaxValue, int.MaxValue / (128 * codes.Padded)) : 1;
        for (int at = 0; at < codes.Padded; at += Vector256<short>.Count)
        {
            Vector256.Narrow(Steps(wanted, at, step, ref squares, ref rests), Steps(wanted, at + 8, step, ref squares, ref rests))
                .StoreUnsafe(ref _query[at]);
        }

        ArrayPool<float>.Shared.Return(wanted);
        float length = MathF.Sqrt(Vector256.Sum(lengths)), rest = MathF.Sqrt(Vector256.Sum(rests));
        if (isL2)
        {
            _base = Vector256.Sum(squares);
            _factor = -2 * step * codes.Scale;
            _error = codes.ErrorMax + rest;
            _rounding = _base + (codes.LengthMax * codes.LengthMax);
        }
        else
        {
            _base = -Vector256.Sum(middles);
            _factor = -step * codes.Scale;
            _error = (length * codes.ErrorMax) + (rest * codes.LengthMax);
            _rounding = length * (codes.MiddlesLength + codes.LengthMax);
        }

        // Bounds the rounding error of a distance and its estimate: 2⁻²³ of the largest term per addition in a lane.
        _rounding *= (32 + (codes.Padded / 4)) / 8_388_608f;
    }

    /// <summary>Tests 64 rows, starting at an index in the block. Returns a mask of those that may be within the distance.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public unsafe ulong Near(int index, float distance)
    {
        float reach = _codes.Space.Metric == MetricType.L2 ? Square(MathF.Sqrt(MathF.Max(0, distance)) + _error) : distance + _error;
        float limit = reach + _rounding;
        if (!(limit < float.MaxValue)) return ulong.MaxValue;
        int padded = _codes.Padded;
        ulong near = 0;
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
                near |= (ulong)(~Vector128.GreaterThan(distances, Vector128.Create(limit)).ExtractMostSignificantBits() & 15) << row;
            }
        }

        return near;
    }

    public void Dispose() => ArrayPool<short>.Shared.Return(_query);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector256<int> Steps(float[] wanted, int at, float step, ref Vector256<float> squares, ref Vector256<float> rests)
    {
        Vector256<float> value = Vector256.LoadUnsafe(ref wanted[at]), steps = Vector256.Round(value / step), coded = steps * step;
        squares += coded * coded;
        rests += (value - coded) * (value - coded);
        return Vector256.ConvertToInt32(steps);
    }

    private static float Square(float value) => value * value;
}
