using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using static MiniMilvus.Index.Postings.PackedPostings;

namespace MiniMilvus.Index.Postings;

/// <summary>
/// The postings of one term in a block of rows. Each weight is quantized to a code from 1 to 255, such that code × <see cref="Scale"/> ≥
/// weight. A frequent term uses the dense layout: one code for every row, with 0 for rows that lack the term. Other terms are stored in
/// chunks of up to 64 postings, each posting a bit-packed row delta and code.
/// </summary>
/// <remarks>
/// For pruning, a "block maximum" is stored for each chunk and, in the dense layout, for each range of 64 rows. It is a code and a document
/// length that together score at least as high as any posting in that chunk or range, for any BM25 parameters and average document length.
/// See <see cref="PackedPostingsWriter.BlockMaximumOf"/>.
/// </remarks>
internal readonly ref struct PostingList(ReadOnlySpan<byte> bytes, int rows)
{
    public const int HeaderBytes = 4;
    public const int ChunkPostings = 64;

    /// <summary>
    /// A term is dense if it occurs in at least 1/8 of the rows and needs more than one chunk. Scoring whole ranges with SIMD is then
    /// faster than decoding postings.
    /// </summary>
    private const int DenseRowsPerPosting = 8;

    private readonly ReadOnlySpan<byte> _body = bytes[HeaderBytes..];
    private readonly int _ranges = RangesOf(rows);

    public int Count { get; } = BinaryPrimitives.ReadUInt16LittleEndian(bytes) + 1; // Stored as count − 1.

    public float Scale { get; } = PostingBlock.Widen(BinaryPrimitives.ReadUInt16LittleEndian(bytes[2..]));

    /// <summary>For term frequencies: whether the codes equal them, because none exceeds 255.</summary>
    public bool HasExactCounts => Scale == 1;

    public bool IsDense => ShouldBeDense(Count, _ranges);

    /// <summary>Dense terms only: the code of each row.</summary>
    public ReadOnlySpan<byte> Codes => _body[..(RangeRows * _ranges)];

    /// <summary>Dense terms only: the code of each range's block maximum.</summary>
    public ReadOnlySpan<byte> RangeCodes => _body.Slice(RangeRows * _ranges, PaddedRanges(_ranges));

    /// <summary>Dense terms only: the document length of each range's block maximum.</summary>
    public ReadOnlySpan<float> RangeLengths =>
        MemoryMarshal.Cast<byte, float>(_body[((RangeRows * _ranges) + PaddedRanges(_ranges))..])[..PaddedRanges(_ranges)];

    public ReadOnlySpan<PostingChunk> Chunks => MemoryMarshal.Cast<byte, PostingChunk>(_body[..ChunkHeaderBytes]);

    /// <summary>The bit-packed postings of the chunks, followed by the rest of the block.</summary>
    public ReadOnlySpan<byte> Packed => _body[ChunkHeaderBytes..];

    private int ChunkHeaderBytes => PostingChunk.Bytes * ((Count + ChunkPostings - 1) / ChunkPostings);

    public static bool ShouldBeDense(int count, int ranges) => count > ChunkPostings && count * DenseRowsPerPosting >= ranges * RangeRows;

    /// <summary>Rounds a range count up to a multiple of 64, so that the SIMD loop that scores rows can also score block maxima.</summary>
    public static int PaddedRanges(int ranges) => RangeRows * RangesOf(ranges);

    /// <returns>The size of the list at the start of the bytes, or −1 if it is invalid.</returns>
    public static int Validate(ReadOnlySpan<byte> bytes, int rows)
    {
        int available = bytes.Length - HeaderBytes - PaddingBytes;
        if (available < 0) return -1;
        var list = new PostingList(bytes, rows);
        // A range's block maximum takes 5 bytes: a code and a float.
        int size = list.IsDense ? (RangeRows * list._ranges) + (5 * PaddedRanges(list._ranges)) : list.ChunkHeaderBytes;
        if (size > available || !float.IsFinite(list.Scale) || list.Scale <= 0) return -1;
        if (list.IsDense) return list.Codes[rows..].ContainsAnyExcept((byte)0) ? -1 : HeaderBytes + size;

        int remaining = list.Count, last = -1;
        Span<uint> postings = stackalloc uint[ChunkPostings];
        foreach (PostingChunk chunk in list.Chunks)
        {
            int count = Math.Min(remaining, ChunkPostings), start = size;
            size += chunk.PackedBytes(count);
            if (chunk.FirstRow <= last || chunk.GapBits > 16 || chunk.Code == 0 || size > available) return -1;
            last = chunk.Decode(list._body[start..], postings[..count]);
            remaining -= count;
        }

        return last < rows ? HeaderBytes + size : -1;
    }

    /// <summary>Decodes all postings. Each has its row in the upper 16 bits and its code in the lower 16.</summary>
    /// <param name="buffer">Must be at least as long as the block's row count, rounded up to a multiple of 64.</param>
    public ReadOnlySpan<uint> Decode(Span<uint> buffer)
    {
        int found = 0;
        if (IsDense)
        {
            ReadOnlySpan<byte> codes = Codes;
            for (int row = 0; row < codes.Length; row++)
            {
                buffer[found] = ((uint)row << 16) | codes[row];
                found += codes[row] != 0 ? 1 : 0; // A branch here would be unpredictable.
            }

            return buffer[..found];
        }

        ReadOnlySpan<byte> packed = Packed;
        foreach (PostingChunk chunk in Chunks)
        {
            int count = Math.Min(Count - found, ChunkPostings);
            chunk.Decode(packed, buffer.Slice(found, count));
            packed = packed[chunk.PackedBytes(count)..];
            found += count;
        }

        return buffer[..found];
    }

    /// <summary>Counts the postings whose rows are set in the given bitmap of the block's rows.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public int CountAmong(ReadOnlySpan<ulong> among)
    {
        int found = 0;
        if (IsDense)
        {
            ReadOnlySpan<byte> codes = Codes;
            for (int row = 0; row < codes.Length; row += Vector128<byte>.Count)
            {
                uint present = Vector128.GreaterThan(Vector128.Create(codes[row..]), Vector128<byte>.Zero).ExtractMostSignificantBits();
                found += BitOperations.PopCount(present & (among[row / RangeRows] >> row));
            }

            return found;
        }

        ReadOnlySpan<byte> packed = Packed;
        Span<uint> postings = stackalloc uint[ChunkPostings];
        int remaining = Count;
        foreach (PostingChunk chunk in Chunks)
        {
            int count = Math.Min(remaining, ChunkPostings);
            chunk.Decode(packed, postings[..count]);
            foreach (uint posting in postings[..count])
            {
                int row = PostingBlock.RowOf(posting);
                found += (int)(among[row / RangeRows] >> row) & 1;
            }

            packed = packed[chunk.PackedBytes(count)..];
            remaining -= count;
        }

        return found;
    }
}

/// <summary>The header of up to <see cref="PostingList.ChunkPostings"/> postings.</summary>
/// <param name="FirstRow">The row of the first posting.</param>
/// <param name="Length">The document length of the block maximum, as a bfloat16.</param>
/// <param name="Code">The code of the block maximum: the highest in the chunk.</param>
/// <param name="GapBits">The number of bits that store the gap between a posting's row and the previous posting's row.</param>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
internal readonly record struct PostingChunk(ushort FirstRow, ushort Length, byte Code, byte GapBits)
{
    public const int Bytes = 6;

    /// <summary>The number of bits that store code − 1. Zero if every code is 1, as when the term occurs once per document.</summary>
    public int CodeBits => 32 - BitOperations.LeadingZeroCount(Code - 1u);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public int PackedBytes(int count) => ((count * (GapBits + CodeBits)) + 7) >> 3;

    /// <summary>Returns at least 25 bits, starting at the given one. Like <see cref="Decode"/>, it checks no bounds.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static uint ReadBits(ReadOnlySpan<byte> packed, int bit) =>
        Unsafe.ReadUnaligned<uint>(ref Unsafe.Add(ref MemoryMarshal.GetReference(packed), (uint)bit >> 3)) >> (bit & 7);

    /// <summary>
    /// Decodes each posting to its row in the upper 16 bits and its code in the lower ones. Checks no bounds, because
    /// <see cref="PostingList.Validate"/> has done that.
    /// </summary>
    /// <returns>The last row.</returns>
    [MethodImpl(MethodImplOptions.NoInlining | MethodImplOptions.AggressiveOptimization)] // Inlining would cause register spills.
    public int Decode(ReadOnlySpan<byte> packed, Span<uint> postings)
    {
        (int codeBits, int width) = (CodeBits, CodeBits + GapBits);
        (uint mask, uint codeMask, uint row) = ((1u << width) - 1, (1u << codeBits) - 1, FirstRow);
        for (int i = 0, bit = 0; i < postings.Length; i++, bit += width)
        {
            uint posting = ReadBits(packed, bit) & mask;
            row += posting >> codeBits;
            postings[i] = (row << 16) + (posting & codeMask) + 1;
        }

        return (int)row;
    }
}
