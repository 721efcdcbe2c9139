using System.Buffers;
using System.Numerics;
using System.Runtime.InteropServices;
using static MiniMilvus.Index.Postings.PackedPostings;
using static MiniMilvus.Index.Postings.PostingBlock;

namespace MiniMilvus.Index.Postings;

/// <summary>Encodes a <see cref="PostingBlock"/> as <see cref="PackedPostings"/>. See docs/formats/postings.md.</summary>
internal static class PackedPostingsWriter
{
    public static byte[] Write(PostingBlock block)
    {
        ReadOnlySpan<uint> terms = block.Terms;
        float[] lengths = new float[RangeRows * RangesOf(block.Rows)];
        block.Sums?.CopyTo(lengths, 0);
        int termsOffset = HeaderBytes + (4 * lengths.Length), listsOffset = termsOffset + (8 * terms.Length);

        var lists = new ArrayBufferWriter<byte>((2 * block.Count) + (10 * terms.Length) + 1);
        int[] offsets = new int[terms.Length];
        byte[] codes = new byte[block.Rows];
        for (int i = 0; i < terms.Length; i++)
        {
            offsets[i] = listsOffset + lists.WrittenCount;
            ReadOnlySpan<uint> postings = block.PostingsAt(i);
            ushort scale = Quantize(postings, codes);
            // A list has 1 to 65,536 postings, so count − 1 fits in 16 bits.
            Append(lists, [(ushort)(postings.Length - 1), scale]);
            if (PostingList.ShouldBeDense(postings.Length, RangesOf(block.Rows))) WriteDense(lists, postings, codes, lengths);
            else WriteChunks(lists, postings, codes, lengths);
        }

        byte[] bytes = new byte[(listsOffset + lists.WrittenCount + PaddingBytes + 3) & ~3];
        MemoryMarshal.AsBytes<int>([block.Rows, terms.Length, block.Count, bytes.Length]).CopyTo(bytes);
        MemoryMarshal.AsBytes<float>(lengths).CopyTo(bytes.AsSpan(HeaderBytes));
        MemoryMarshal.AsBytes(terms).CopyTo(bytes.AsSpan(termsOffset));
        MemoryMarshal.AsBytes<int>(offsets).CopyTo(bytes.AsSpan(termsOffset + (4 * terms.Length)));
        lists.WrittenSpan.CopyTo(bytes.AsSpan(listsOffset));
        return bytes;
    }

    /// <summary>
    /// Returns a quantized weight (code) and a document length that together score at least as high as any of the postings. A BM25 score is
    /// proportional to 1 / (1 + a / code + b × length / code), where a and b are known only at query time. Combining the highest code with
    /// the lowest ratio of length to code therefore gives an upper bound for any a and b.
    /// </summary>
    public static (byte Code, float Length) BlockMaximumOf(ReadOnlySpan<uint> postings, ReadOnlySpan<byte> codes, float[] lengths)
    {
        (byte code, float ratio) = ((byte)0, float.MaxValue);
        for (int i = 0; i < postings.Length; i++)
        {
            code = Math.Max(code, codes[i]);
            ratio = float.MinNative(ratio, lengths[RowOf(postings[i])] / codes[i]);
        }

        return (code, ratio * code);
    }

    /// <summary>Quantizes the weights to 8-bit codes, rounding up. Integers up to 255, such as term frequencies, stay exact.</summary>
    /// <returns>The scale that converts a code back to a weight, as a bfloat16.</returns>
    private static ushort Quantize(ReadOnlySpan<uint> postings, Span<byte> codes)
    {
        (float highest, bool areIntegers) = (0, true);
        foreach (uint posting in postings)
        {
            highest = float.MaxNative(highest, FiniteWeightOf(posting));
            areIntegers &= float.IsInteger(WeightOf(posting));
        }

        ushort scale = RoundUp(areIntegers && highest <= byte.MaxValue ? 1 : float.BitIncrement(highest / byte.MaxValue));
        for (int i = 0; i < postings.Length; i++) codes[i] = (byte)Math.Ceiling((double)FiniteWeightOf(postings[i]) / Widen(scale));
        return scale;
    }

    private static float FiniteWeightOf(uint posting) => float.MinNative(WeightOf(posting), float.MaxValue);

    private static void WriteDense(ArrayBufferWriter<byte> output, ReadOnlySpan<uint> postings, ReadOnlySpan<byte> codes, float[] lengths)
    {
        int ranges = PostingList.PaddedRanges(lengths.Length / RangeRows);
        (byte[] rowCodes, byte[] rangeCodes, float[] rangeLengths) = (new byte[lengths.Length], new byte[ranges], new float[ranges]);
        for (int first = 0, end = 0; first < postings.Length; first = end)
        {
            int range = RowOf(postings[first]) / RangeRows;
            for (; end < postings.Length && RowOf(postings[end]) / RangeRows == range; end++) rowCodes[RowOf(postings[end])] = codes[end];
            (rangeCodes[range], rangeLengths[range]) = BlockMaximumOf(postings[first..end], codes[first..], lengths);
        }

        Append<byte>(output, rowCodes);
        Append<byte>(output, rangeCodes);
        Append<float>(output, rangeLengths);
    }

    private static void WriteChunks(ArrayBufferWriter<byte> output, ReadOnlySpan<uint> postings, ReadOnlySpan<byte> codes, float[] lengths)
    {
        const int size = PostingList.ChunkPostings;
        Span<PostingChunk> chunks = stackalloc PostingChunk[(postings.Length + size - 1) / size];
        for (int first = 0; first < postings.Length; first += size)
        {
            ReadOnlySpan<uint> chunk = postings[first..Math.Min(first + size, postings.Length)];
            uint gaps = 0;
            for (int i = 0; i < chunk.Length; i++) gaps |= GapAt(chunk, i);
            (byte code, float length) = BlockMaximumOf(chunk, codes[first..], lengths);
            // Truncate the length to bfloat16. A shorter document scores higher, so rounding down preserves the upper bound.
            ushort roundedDown = (ushort)(BitConverter.SingleToUInt32Bits(length) >> 16);
            chunks[first / size] = new((ushort)RowOf(chunk[0]), roundedDown, code, (byte)(32 - BitOperations.LeadingZeroCount(gaps)));
        }

        Append<PostingChunk>(output, chunks);
        for (int first = 0; first < postings.Length; first += size)
        {
            Pack(output, chunks[first / size], postings[first..Math.Min(first + size, postings.Length)], codes[first..]);
        }
    }

    private static void Pack(ArrayBufferWriter<byte> output, PostingChunk chunk, ReadOnlySpan<uint> postings, ReadOnlySpan<byte> codes)
    {
        Span<byte> packed = output.GetSpan(chunk.PackedBytes(postings.Length));
        (uint pending, int bits, int written) = (0, 0, 0);
        for (int i = 0; i < postings.Length; i++)
        {
            pending |= ((GapAt(postings, i) << chunk.CodeBits) | (codes[i] - 1u)) << bits;
            for (bits += chunk.GapBits + chunk.CodeBits; bits >= 8; bits -= 8, pending >>= 8) packed[written++] = (byte)pending;
        }

        if (bits > 0) packed[written++] = (byte)pending;
        output.Advance(written);
    }

    private static uint GapAt(ReadOnlySpan<uint> postings, int i) => i == 0 ? 0 : (uint)(RowOf(postings[i]) - RowOf(postings[i - 1]));

    private static void Append<T>(ArrayBufferWriter<byte> output, ReadOnlySpan<T> values) where T : struct =>
        output.Write(MemoryMarshal.AsBytes(values));
}
