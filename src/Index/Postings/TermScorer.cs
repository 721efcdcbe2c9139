using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace MiniMilvus.Index.Postings;

/// <summary>Computes an upper bound of a query term's contribution to a row's score, from the quantized weight (the code).</summary>
internal readonly struct TermScorer
{
    /// <summary>
    /// The minimum of a term's score multiplier. It keeps a score from underflowing to zero, which would mean "no match".
    /// </summary>
    private const float FactorMin = 1e-30f;

    /// <summary>
    /// The minimum of the constant in BM25's denominator. If k1 is 0, it prevents 0 / 0 for a row that lacks the term. It is too small to
    /// affect the scores of other rows.
    /// </summary>
    private const float ConstantMin = 1e-9f;

    private readonly float _constant;
    private readonly float _perLength;

    public TermScorer(float factor, float scale, Saturation? saturation)
    {
        IsSaturated = saturation is not null;
        Factor = Math.Max(IsSaturated ? factor : factor * scale, FactorMin);
        _constant = Math.Max(saturation.GetValueOrDefault().Constant / scale, ConstantMin);
        _perLength = saturation.GetValueOrDefault().PerSum / scale;
    }

    public float Factor { get; }

    /// <summary>
    /// Whether BM25's term frequency saturation applies. If false, the score is an inner product and ignores the document length.
    /// </summary>
    public bool IsSaturated { get; }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public float Score(float code, float length) =>
        IsSaturated ? Factor * code / (code + _constant + (_perLength * length)) : Factor * code;

    /// <summary>Replaces the document length of each decoded posting with its score.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Score(ReadOnlySpan<uint> postings, Span<float> lengths)
    {
        ReadOnlySpan<Vector<uint>> from = MemoryMarshal.Cast<uint, Vector<uint>>(postings);
        Span<Vector<float>> to = MemoryMarshal.Cast<float, Vector<float>>(lengths);
        for (int i = 0; i < from.Length; i++)
        {
            Vector<float> codes = ToFloats(from[i] & new Vector<uint>(ushort.MaxValue));
            to[i] = IsSaturated ? Factor * codes / (codes + new Vector<float>(_constant) + (_perLength * to[i])) : Factor * codes;
        }

        for (int i = from.Length * Vector<uint>.Count; i < postings.Length; i++) lengths[i] = Score((ushort)postings[i], lengths[i]);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public float BoundOf(PostingChunk chunk) => Score(chunk.Code, PostingBlock.Widen(chunk.Length));

    /// <summary>Computes scores[i] += Score(codes[i], lengths[i]) with SIMD. The number of scores must be a multiple of 64.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Add(ReadOnlySpan<byte> codes, ReadOnlySpan<float> lengths, Span<float> scores)
    {
        ref byte code = ref MemoryMarshal.GetReference(codes[..scores.Length]);
        ref float length = ref MemoryMarshal.GetReference(lengths[..scores.Length]);
        ref float score = ref MemoryMarshal.GetReference(scores);
        (Vector<float> factor, Vector<float> constant, Vector<float> perLength) = (new(Factor), new(_constant), new(_perLength));
        (nuint lanes, bool isSaturated) = ((nuint)Vector<float>.Count, IsSaturated);
        for (nuint i = 0; i + (4 * lanes) <= (nuint)scores.Length; i += 4 * lanes)
        {
            Vector.Widen(Vector.LoadUnsafe(ref code, i), out Vector<ushort> low, out Vector<ushort> high);
            Vector<float> a = ToFloats(Vector.WidenLower(low)), b = ToFloats(Vector.WidenUpper(low));
            Vector<float> c = ToFloats(Vector.WidenLower(high)), d = ToFloats(Vector.WidenUpper(high));
            if (isSaturated)
            {
                a /= a + constant + (Vector.LoadUnsafe(ref length, i) * perLength);
                b /= b + constant + (Vector.LoadUnsafe(ref length, i + lanes) * perLength);
                c /= c + constant + (Vector.LoadUnsafe(ref length, i + (2 * lanes)) * perLength);
                d /= d + constant + (Vector.LoadUnsafe(ref length, i + (3 * lanes)) * perLength);
            }

            ref float to = ref Unsafe.Add(ref score, i);
            Vector.MultiplyAddEstimate(a, factor, Vector.LoadUnsafe(ref to)).StoreUnsafe(ref to);
            Vector.MultiplyAddEstimate(b, factor, Vector.LoadUnsafe(ref to, lanes)).StoreUnsafe(ref to, lanes);
            Vector.MultiplyAddEstimate(c, factor, Vector.LoadUnsafe(ref to, 2 * lanes)).StoreUnsafe(ref to, 2 * lanes);
            Vector.MultiplyAddEstimate(d, factor, Vector.LoadUnsafe(ref to, 3 * lanes)).StoreUnsafe(ref to, 3 * lanes);
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector<float> ToFloats(Vector<uint> codes) => Vector.ConvertToSingle(Vector.AsVectorInt32(codes));
}
