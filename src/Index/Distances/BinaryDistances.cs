using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.Arm;
using System.Runtime.Intrinsics.X86;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Index.Distances;

/// <summary>
/// Hamming and Jaccard distances from a query to consecutive binary vectors, eight rows at a time. A register holds 16 bytes of each of two
/// rows, so short vectors fill it too. On Arm it is a pair of 128-bit registers. The results equal those of <see cref="BinaryVector"/>.
/// </summary>
internal static unsafe class BinaryDistances
{
    /// <summary>The bytes of a row that one step reads.</summary>
    public const int StepBytes = 16;

    private const int GroupRows = 8;

    /// <summary>Selects the bits to count.</summary>
    private interface IBits
    {
        static abstract Vector256<byte> Of(Vector256<byte> query, Vector256<byte> row);
    }

    /// <summary>The distance to a single vector, without SIMD.</summary>
    public static float Of(MetricType metric, ReadOnlySpan<byte> query, ReadOnlySpan<byte> vector) =>
        metric == MetricType.Hamming ? BinaryVector.Hamming(query, vector) : BinaryVector.Jaccard(query, vector);

    /// <param name="vectors">One vector of the query's length for each distance, concatenated.</param>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static void Compute(MetricType metric, ReadOnlySpan<byte> query, ReadOnlySpan<byte> vectors, Span<float> distances)
    {
        ArgumentOutOfRangeException.ThrowIfZero(query.Length);
        ArgumentOutOfRangeException.ThrowIfNotEqual(vectors.Length, (long)query.Length * distances.Length);

        // The last step of a row can read into the next rows. The rows for which it would leave the span are scored singly.
        var excess = -query.Length & (StepBytes - 1);
        var grouped = Math.Max(0, vectors.Length - excess) / query.Length / GroupRows * GroupRows;
        fixed (byte* queryBytes = query, rows = vectors)
        {
            var padded = new PaddedQuery(queryBytes, query.Length);
            if (metric == MetricType.Hamming)
            {
                Hamming(in padded, rows, distances[..grouped]);
            }
            else
            {
                Jaccard(in padded, rows, distances[..grouped]);
            }
        }

        for (var row = grouped; row < distances.Length; row++)
        {
            distances[row] = Of(metric, query, vectors.Slice(row * query.Length, query.Length));
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static void Hamming(in PaddedQuery query, byte* rows, Span<float> distances)
    {
        for (var row = 0; row < distances.Length; row += GroupRows, rows += GroupRows * query.Length)
        {
            Count<Different>(in query, rows).StoreUnsafe(ref distances[row]);
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static void Jaccard(in PaddedQuery query, byte* rows, Span<float> distances)
    {
        for (var row = 0; row < distances.Length; row += GroupRows, rows += GroupRows * query.Length)
        {
            // If neither vector has a bit, 0 / 1 gives the distance 1.
            var either = Vector256.MaxNative(Count<InEither>(in query, rows), Vector256<float>.One);
            (Vector256<float>.One - (Count<InBoth>(in query, rows) / either)).StoreUnsafe(ref distances[row]);
        }
    }

    /// <summary>The number of selected bits in each of eight rows.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector256<float> Count<TBits>(in PaddedQuery query, byte* rows) where TBits : struct, IBits
    {
        // Register a has rows 0 and 4, b has rows 1 and 5, and so on.
        var length = query.Length;
        var lower = rows + query.LastStep;
        var upper = lower + (4 * length);
        var a = PopCount(TBits.Of(query.Last, Load(lower, upper, 0) & query.LastMask));
        var b = PopCount(TBits.Of(query.Last, Load(lower, upper, length) & query.LastMask));
        var c = PopCount(TBits.Of(query.Last, Load(lower, upper, 2 * length) & query.LastMask));
        var d = PopCount(TBits.Of(query.Last, Load(lower, upper, 3 * length) & query.LastMask));
        for (nint at = 0; at < query.LastStep; at += StepBytes)
        {
            var step = Vector256.Create(Vector128.Load(query.Bytes + at));
            lower = rows + at;
            upper = lower + (4 * length);
            a += PopCount(TBits.Of(step, Load(lower, upper, 0)));
            b += PopCount(TBits.Of(step, Load(lower, upper, length)));
            c += PopCount(TBits.Of(step, Load(lower, upper, 2 * length)));
            d += PopCount(TBits.Of(step, Load(lower, upper, 3 * length)));
        }

        // Each row has two partial counts, which fit in 32 bits.
        return Vector256.ConvertToSingle(AddPairs(a | (b << 32), c | (d << 32)).AsInt32());
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector256<byte> Load(byte* lower, byte* upper, nint offset) =>
        Vector256.Create(Vector128.Load(lower + offset), Vector128.Load(upper + offset));

    /// <summary>Returns x0 + x1, y0 + y1, x2 + x3 and y2 + y3.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector256<ulong> AddPairs(Vector256<ulong> x, Vector256<ulong> y) => Avx2.IsSupported
        ? Avx2.UnpackLow(x, y) + Avx2.UnpackHigh(x, y)
        : Vector256.Create(AddPairs(x.GetLower(), y.GetLower()), AddPairs(x.GetUpper(), y.GetUpper()));

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector128<ulong> AddPairs(Vector128<ulong> x, Vector128<ulong> y) =>
        AdvSimd.Arm64.IsSupported ? AdvSimd.Arm64.AddPairwise(x, y) : Vector128.Create(Vector128.Sum(x), Vector128.Sum(y));

    /// <summary>The number of set bits in each 64-bit lane.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector256<ulong> PopCount(Vector256<byte> bits)
    {
        if (!Avx2.IsSupported)
        {
            return Vector256.Create(PopCount(bits.GetLower()), PopCount(bits.GetUpper()));
        }

        // AVX2 has no such instruction, so each half of a byte is looked up in a table of 16 counts.
        var table = Vector256.Create(0x0302020102010100, 0x0403030203020201, 0x0302020102010100, 0x0403030203020201).AsByte();
        var nibble = Vector256.Create((byte)0x0F);
        var counts = Avx2.Shuffle(table, bits & nibble) + Avx2.Shuffle(table, (bits.AsUInt16() >> 4).AsByte() & nibble);
        return Avx2.SumAbsoluteDifferences(counts, Vector256<byte>.Zero).AsUInt64();
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector128<ulong> PopCount(Vector128<byte> bits) => AdvSimd.IsSupported
        ? AdvSimd.AddPairwiseWidening(AdvSimd.AddPairwiseWidening(AdvSimd.AddPairwiseWidening(AdvSimd.PopCount(bits))))
        : Vector128.Create((ulong)BitOperations.PopCount(bits.AsUInt64()[0]), (ulong)BitOperations.PopCount(bits.AsUInt64()[1]));

    /// <summary>A query whose last step is padded with zeros.</summary>
    private readonly struct PaddedQuery
    {
        public readonly byte* Bytes;
        public readonly nint Length;

        /// <summary>The offset of the last step.</summary>
        public readonly nint LastStep;

        /// <summary>The bytes of the last step, in both halves.</summary>
        public readonly Vector256<byte> Last;

        /// <summary>Selects the bytes of the last step that belong to the row.</summary>
        public readonly Vector256<byte> LastMask;

        public PaddedQuery(byte* bytes, int length)
        {
            Bytes = bytes;
            Length = length;
            LastStep = (length - 1) / StepBytes * StepBytes;
            var lastLength = (int)(length - LastStep);
            Span<byte> last = stackalloc byte[StepBytes];
            last.Clear();
            new ReadOnlySpan<byte>(bytes + LastStep, lastLength).CopyTo(last);
            Last = Vector256.Create(Vector128.Create<byte>(last));
            LastMask = Vector256.Create(Vector128.LessThan(Vector128<byte>.Indices, Vector128.Create((byte)lastLength)));
        }
    }

    private readonly struct Different : IBits
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public static Vector256<byte> Of(Vector256<byte> query, Vector256<byte> row) => query ^ row;
    }

    private readonly struct InBoth : IBits
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public static Vector256<byte> Of(Vector256<byte> query, Vector256<byte> row) => query & row;
    }

    private readonly struct InEither : IBits
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public static Vector256<byte> Of(Vector256<byte> query, Vector256<byte> row) => query | row;
    }
}
