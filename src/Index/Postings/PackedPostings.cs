using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using MiniMilvus.Storage.Checksums;

namespace MiniMilvus.Index.Postings;

/// <summary>
/// A compressed inverted index of up to <see cref="PostingBlock.RowsMax"/> consecutive sparse vectors. The bytes are the same in memory and
/// in a file (docs/formats/postings.md), and are searched in place. Immutable.
/// </summary>
public sealed class PackedPostings
{
    /// <summary>A search keeps one upper bound for each range of this many rows.</summary>
    public const int RangeRows = 64;

    internal const int HeaderBytes = 16;

    /// <summary>
    /// Padding at the end of a block. It is needed because the decoder reads 32 bits at a time, even for the last posting.
    /// </summary>
    internal const int PaddingBytes = 4;

    private readonly int _termCount;
    private readonly BlockVerifier? _verifier;
    private readonly bool[] _isListVerified;
    private volatile LiveCounts? _liveCounts;

    /// <summary>Null until the lengths have been verified.</summary>
    private volatile StrongBox<double>? _totalLength;

    internal PackedPostings(int firstRow, ReadOnlyMemory<byte> bytes, BlockVerifier? verifier = null)
    {
        ReadOnlySpan<int> header = MemoryMarshal.Cast<byte, int>(bytes.Span[..HeaderBytes]);
        (FirstRow, Bytes, Rows, _termCount, Count) = (firstRow, bytes, header[0], header[1], header[2]);
        (_verifier, _isListVerified) = (verifier, verifier is null ? [] : new bool[_termCount]);
        if (verifier is null) SumLengths();
    }

    /// <summary>The block's offset in the segment.</summary>
    public int FirstRow { get; }

    public int Rows { get; }

    public int End => FirstRow + Rows;

    /// <summary>The number of postings.</summary>
    public int Count { get; }

    public int Ranges => RangesOf(Rows);

    public ReadOnlyMemory<byte> Bytes { get; }

    /// <summary>
    /// The sum of each row's weights, which for BM25 is the document length. The span is zero-padded to a multiple of
    /// <see cref="RangeRows"/> elements.
    /// </summary>
    public ReadOnlySpan<float> Lengths
    {
        get
        {
            if (_totalLength is null) SumLengths();
            return UnverifiedLengths;
        }
    }

    public double TotalLength => (_totalLength ?? SumLengths()).Value;

    /// <summary>Only for a block that was verified whole.</summary>
    internal ReadOnlySpan<uint> Terms => MemoryMarshal.Cast<byte, uint>(Bytes.Span[TermsOffset..])[.._termCount];

    private ReadOnlySpan<float> UnverifiedLengths => MemoryMarshal.Cast<byte, float>(Bytes.Span[HeaderBytes..TermsOffset]);

    private int TermsOffset => HeaderBytes + (4 * RangeRows * Ranges);

    /// <summary>Compresses a block.</summary>
    public static PackedPostings Of(PostingBlock block) => new(block.FirstRow, PackedPostingsWriter.Write(block));

    /// <summary>The number of rows that contain a term: its document frequency.</summary>
    public int CountRows(uint term) => Find(term) is >= 0 and var offset ? ListAt(offset).Count : 0;

    /// <summary>The statistics of the rows in a bitmap. Searches share them until a delete changes the bitmap.</summary>
    internal LiveCounts CountsAmong(ReadOnlySpan<ulong> live) =>
        _liveCounts is { } known && known.IsOf(live) ? known : _liveCounts = new LiveCounts(this, live);

    internal static int RangesOf(int rows) => (rows + RangeRows - 1) / RangeRows;

    /// <summary>Opens the block at the start of the bytes, and verifies that no search can read outside it.</summary>
    internal static PackedPostings Open(int firstRow, ReadOnlyMemory<byte> bytes, BlockVerifier? verifier)
    {
        PostingFile.Require(bytes.Length >= HeaderBytes, "a block header", $"{bytes.Length} bytes");
        verifier?.Verify(bytes.Span[..HeaderBytes]);
        ReadOnlySpan<int> header = MemoryMarshal.Cast<byte, int>(bytes.Span[..HeaderBytes]);
        (int rows, int terms, int size) = (header[0], header[1], header[3]);
        PostingFile.Require(rows is > 0 and <= PostingBlock.RowsMax, $"1 to {PostingBlock.RowsMax} rows in a block", rows);
        long next = HeaderBytes + (4L * RangeRows * RangesOf(rows)) + (8L * (uint)terms), postings = 0;
        PostingFile.Require(size >= next + PaddingBytes && size <= bytes.Length, $"a block size of {next} to {bytes.Length}", size);

        var block = new PackedPostings(firstRow, bytes[..size], verifier);
        if (verifier is not null) return block;
        ReadOnlySpan<byte> lists = bytes.Span[..size];
        ReadOnlySpan<uint> directory = MemoryMarshal.Cast<byte, uint>(lists.Slice(block.TermsOffset, 8 * terms));
        for (int i = 0; i < terms; i++)
        {
            bool isInOrder = directory[terms + i] == next && (i == 0 || directory[i - 1] < directory[i]);
            int listBytes = isInOrder ? PostingList.Validate(lists[(int)next..], rows) : -1;
            if (listBytes < 0) throw PostingFile.Invalid($"a posting list at offset {next}", $"invalid data for term {directory[i]}");
            postings += block.ListAt((int)next).Count;
            next += listBytes;
        }

        PostingFile.Require(postings == block.Count, $"{block.Count} postings", postings);
        return block;
    }

    /// <summary>
    /// Sets the bit of each row that matches at least <paramref name="minimum"/> query tokens. Each term found in the row counts as Count
    /// tokens, because a query may repeat a term.
    /// </summary>
    /// <param name="into">A bitmap of the segment's rows.</param>
    internal void Match(ReadOnlySpan<(uint Term, int Count)> terms, int minimum, Span<ulong> into)
    {
        int[]? matchCounts = null;
        uint[] buffer = ArrayPool<uint>.Shared.Rent(RangeRows * Ranges);
        foreach ((uint term, int count) in terms)
        {
            int offset = Find(term);
            if (offset < 0) continue;
            if (count < minimum && matchCounts is null) Array.Clear(matchCounts = ArrayPool<int>.Shared.Rent(Rows));
            foreach (uint posting in ListAt(offset).Decode(buffer))
            {
                int row = PostingBlock.RowOf(posting), bit = FirstRow + row;
                int matchCount = matchCounts is null ? count : matchCounts[row] += count;
                into[bit >> 6] |= (matchCount >= minimum ? 1UL : 0) << bit;
            }
        }

        ArrayPool<uint>.Shared.Return(buffer);
        if (matchCounts is not null) ArrayPool<int>.Shared.Return(matchCounts);
    }

    /// <summary>The offset of a term's posting list, or −1. The list has been verified.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    internal int Find(uint term)
    {
        ReadOnlySpan<byte> directory = Bytes.Span[TermsOffset..];
        int termIndex = IndexOf(MemoryMarshal.Cast<byte, uint>(directory)[.._termCount], term, _verifier);
        if (termIndex >= 0 && _verifier is not null && !_isListVerified[termIndex]) VerifyList(termIndex, _verifier);
        return termIndex < 0 ? -1 : BinaryPrimitives.ReadInt32LittleEndian(directory[(4 * (_termCount + termIndex))..]);
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    internal PostingList ListAt(int offset) => new(Bytes.Span[offset..], Rows);

    private StrongBox<double> SumLengths()
    {
        _verifier?.Verify(UnverifiedLengths);
        double total = 0;
        foreach (float length in UnverifiedLengths) total += length;
        return _totalLength = new(total);
    }

    private void VerifyList(int termIndex, BlockVerifier verifier)
    {
        ReadOnlySpan<int> offsets = MemoryMarshal.Cast<byte, int>(Bytes.Span[(TermsOffset + (4 * _termCount))..])[termIndex.._termCount];
        offsets = verifier.Verify(offsets[..Math.Min(offsets.Length, 2)]);
        (long start, long end) = (offsets[0], offsets.Length > 1 ? (long)offsets[1] + PaddingBytes : Bytes.Length);
        bool isInBlock = start >= 0 && start < end && end <= Bytes.Length;
        if (!isInBlock || PostingList.Validate(verifier.Verify(Bytes.Span[(int)start..(int)end]), Rows) < 0)
            throw verifier.Reject($"postings: expected a posting list at offset {start}, found invalid data");
        _isListVerified[termIndex] = true;
    }

    /// <summary>
    /// Token hashes are uniform, so interpolation finds one with about three cache misses instead of ten. Other terms fall back to binary
    /// search.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static int IndexOf(ReadOnlySpan<uint> terms, uint term, BlockVerifier? verifier)
    {
        const int InterpolationsMax = 8;
        (int low, int high, long least, long limit) = (0, terms.Length, 0, 1L << 32);
        for (int step = 0; low < high; step++)
        {
            double fraction = step < InterpolationsMax ? (double)(term - least) / (limit - least) : 0.5;
            int at = low + double.ConvertToIntegerNative<int>(fraction * (high - low));
            verifier?.Verify(terms.Slice(at, 1));
            if (terms[at] == term) return at;
            if (terms[at] < term) (low, least) = (at + 1, terms[at]);
            else (high, limit) = (at, terms[at]);
        }

        return -1;
    }
}
