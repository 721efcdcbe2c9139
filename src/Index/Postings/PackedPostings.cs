using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.InteropServices;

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

    /// <summary>A posting is decoded with one 32-bit read, which may extend past the last list.</summary>
    internal const int PaddingBytes = 4;

    private readonly int _termCount;

    internal PackedPostings(int firstRow, ReadOnlyMemory<byte> bytes)
    {
        ReadOnlySpan<int> header = MemoryMarshal.Cast<byte, int>(bytes.Span[..HeaderBytes]);
        (FirstRow, Bytes, Rows, _termCount, Count) = (firstRow, bytes, header[0], header[1], header[2]);
        foreach (float length in Lengths) TotalLength += length;
    }

    /// <summary>The block's offset in the segment.</summary>
    public int FirstRow { get; }

    public int Rows { get; }

    public int End => FirstRow + Rows;

    /// <summary>The number of postings.</summary>
    public int Count { get; }

    public int Ranges => RangesOf(Rows);

    public ReadOnlyMemory<byte> Bytes { get; }

    /// <summary>The sum of each row's weights, which for BM25 is the length of the text. Padded with zeros to whole ranges.</summary>
    public ReadOnlySpan<float> Lengths => MemoryMarshal.Cast<byte, float>(Bytes.Span[HeaderBytes..TermsAt]);

    public double TotalLength { get; }

    private int TermsAt => HeaderBytes + (4 * RangeRows * Ranges);

    /// <summary>Compresses a block.</summary>
    public static PackedPostings Of(PostingBlock block) => new(block.FirstRow, PackedPostingsWriter.Write(block));

    /// <summary>The number of rows that contain a term: its document frequency.</summary>
    public int CountRows(uint term) => Find(term) is >= 0 and var offset ? ListAt(offset).Count : 0;

    /// <summary>The number of rows that contain a term and are set in a bitmap, which has one 64-bit word per range.</summary>
    public int CountRows(uint term, ReadOnlySpan<ulong> among) => Find(term) is >= 0 and var offset ? ListAt(offset).CountAmong(among) : 0;

    internal static int RangesOf(int rows) => (rows + RangeRows - 1) / RangeRows;

    /// <summary>Opens the block at the start of the bytes, and verifies that no search can read outside it.</summary>
    internal static PackedPostings Open(int firstRow, ReadOnlyMemory<byte> bytes)
    {
        PostingFile.Require(bytes.Length >= HeaderBytes, "a block header", $"{bytes.Length} bytes");
        ReadOnlySpan<int> header = MemoryMarshal.Cast<byte, int>(bytes.Span[..HeaderBytes]);
        (int rows, int terms, int size) = (header[0], header[1], header[3]);
        PostingFile.Require(rows is > 0 and <= PostingBlock.RowsMax, $"1 to {PostingBlock.RowsMax} rows in a block", rows);
        long next = HeaderBytes + (4L * RangeRows * RangesOf(rows)) + (8L * (uint)terms), postings = 0;
        PostingFile.Require(size >= next + PaddingBytes && size <= bytes.Length, $"a block size of {next} to {bytes.Length}", size);

        var block = new PackedPostings(firstRow, bytes[..size]);
        ReadOnlySpan<byte> lists = bytes.Span[..size];
        ReadOnlySpan<uint> directory = MemoryMarshal.Cast<byte, uint>(lists.Slice(block.TermsAt, 8 * terms));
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

    /// <summary>Sets the bit of each row for which the counts of the query terms that it contains add up to at least the minimum.</summary>
    /// <param name="into">A bitmap of the segment's rows.</param>
    internal void Match(ReadOnlySpan<(uint Term, int Count)> terms, int minimum, Span<ulong> into)
    {
        int[]? sums = null;
        uint[] buffer = ArrayPool<uint>.Shared.Rent(RangeRows * Ranges);
        foreach ((uint term, int count) in terms)
        {
            int offset = Find(term);
            if (offset < 0) continue;
            if (count < minimum && sums is null) Array.Clear(sums = ArrayPool<int>.Shared.Rent(Rows));
            foreach (uint posting in ListAt(offset).Decode(buffer))
            {
                int row = PostingBlock.RowOf(posting), bit = FirstRow + row;
                int sum = sums is null ? count : sums[row] += count;
                into[bit >> 6] |= (sum >= minimum ? 1UL : 0) << bit;
            }
        }

        ArrayPool<uint>.Shared.Return(buffer);
        if (sums is not null) ArrayPool<int>.Shared.Return(sums);
    }

    /// <summary>The offset of a term's posting list, or −1.</summary>
    internal int Find(uint term)
    {
        ReadOnlySpan<byte> directory = Bytes.Span[TermsAt..];
        int termIndex = MemoryMarshal.Cast<byte, uint>(directory)[.._termCount].BinarySearch(term);
        return termIndex < 0 ? -1 : BinaryPrimitives.ReadInt32LittleEndian(directory[(4 * (_termCount + termIndex))..]);
    }

    internal PostingList ListAt(int offset) => new(Bytes.Span[offset..], Rows);
}
