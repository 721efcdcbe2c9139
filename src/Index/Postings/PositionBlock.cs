using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using MiniMilvus.Core.Rows;
using MiniMilvus.Storage.Checksums;
using static MiniMilvus.Index.Postings.PostingFile;

namespace MiniMilvus.Index.Postings;

/// <summary>
/// The token positions of consecutive rows (docs/formats/text-postings.md). Positions count through the whole block, as if its texts were
/// one, so each term has a single sorted list, which a search can skip through without decoding it. Immutable, and searched in place.
/// <code>
/// row 0: "red fox"  →  row starts: 0 2 5    red: 0 2 4
/// row 1: "red hen red"                      fox: 1    hen: 3
/// </code>
/// </summary>
/// <param name="starts">Where the list of each term begins among the positions, followed by the end of the last list.</param>
/// <param name="verifier">If given, each part is verified and validated at its first use.</param>
internal sealed class PositionBlock(int firstRow, ReadOnlyMemory<uint> rowStarts, ReadOnlyMemory<uint> terms, ReadOnlyMemory<int> starts,
    ReadOnlyMemory<uint> positions, DensePositions dense = default, BlockVerifier? verifier = null)
{
    /// <summary>Sums of a position, an offset and a slop stay within 32 bits.</summary>
    public const int LengthMax = 1 << 30;

    private const int HeaderBytes = 20;

    private readonly bool[] _isListVerified = verifier is null ? [] : new bool[terms.Length];
    private volatile bool _areRowsVerified;

    public int FirstRow => firstRow;

    public int End => firstRow + rowStarts.Length - 1;

    /// <summary>The size in a file, and about that in memory.</summary>
    public int Bytes => HeaderBytes + (sizeof(ulong) * dense.Words.Length)
        + (sizeof(int) * (rowStarts.Length + terms.Length + starts.Length + positions.Length + dense.Starts.Length));

    /// <summary>The first position of each row, followed by the end of the last row.</summary>
    public ReadOnlySpan<int> RowStarts
    {
        get
        {
            if (verifier is not null && !_areRowsVerified)
            {
                verifier.Verify(rowStarts.Span);
                verifier.Validate(ValidateRows);
                _areRowsVerified = true;
            }

            return MemoryMarshal.Cast<uint, int>(rowStarts.Span);
        }
    }

    /// <summary>The lists of all terms. Only the ranges that <see cref="Find"/> has returned may be read.</summary>
    public ReadOnlySpan<int> Positions => MemoryMarshal.Cast<uint, int>(positions.Span);

    /// <summary>Opens the block at the start of the bytes.</summary>
    public static PositionBlock Open(int firstRow, ReadOnlyMemory<byte> bytes, BlockVerifier? verifier)
    {
        Require(bytes.Length >= HeaderBytes, "a header of positions", $"{bytes.Length} bytes");
        verifier?.Verify(bytes.Span[..HeaderBytes]);
        var header = MemoryMarshal.Cast<byte, int>(bytes.Span[..HeaderBytes]);
        var (rowCount, termCount, positionCount, denseCount, bitmapWords) = (header[0], header[1], header[2], header[3], header[4]);
        Require(rowCount is > 0 and <= PostingBlock.RowsMax, $"1 to {PostingBlock.RowsMax} rows of positions", rowCount);

        var rest = bytes[HeaderBytes..];
        var block = new PositionBlock(
            firstRow, Take<uint>(rowCount + 1), Take<uint>(termCount), Take<int>(termCount + 1L), Take<uint>(positionCount),
            new DensePositions(Take<int>(denseCount), Take<ulong>((long)denseCount * bitmapWords)), verifier);
        if (verifier is null)
        {
            block.ValidateRows();
            for (var index = 0; index < termCount; index++)
            {
                block.ValidateList(index);
            }
        }

        return block;

        ReadOnlyMemory<T> Take<T>(long count)
            where T : unmanaged
        {
            var countMax = rest.Length / Unsafe.SizeOf<T>();
            Require(count >= 0 && count <= countMax, $"0 to {countMax} numbers in a block of positions", count);
            var part = rest[..(Unsafe.SizeOf<T>() * (int)count)];
            rest = rest[part.Length..];
            return ByteView<T>.Of(part);
        }
    }

    public void WriteTo(Span<byte> bytes)
    {
        Write<int>([rowStarts.Length - 1, terms.Length, positions.Length, dense.Starts.Length, dense.WordsPerBitmap], ref bytes);
        Write(rowStarts.Span, ref bytes);
        Write(terms.Span, ref bytes);
        Write(starts.Span, ref bytes);
        Write(positions.Span, ref bytes);
        Write(dense.Starts.Span, ref bytes);
        Write(dense.Words.Span, ref bytes);
    }

    /// <summary>The range of a term's list in <see cref="Positions"/>. It is empty if no row has the term.</summary>
    public (int Start, int End) Find(uint term)
    {
        var all = terms.Span;
        for (int low = 0, high = all.Length; low < high;)
        {
            var middle = (low + high) >>> 1;
            verifier?.Verify(all.Slice(middle, 1));
            if (all[middle] == term)
            {
                if (verifier is not null && !_isListVerified[middle])
                {
                    VerifyList(middle, verifier);
                }

                return (starts.Span[middle], starts.Span[middle + 1]);
            }

            (low, high) = all[middle] < term ? (middle + 1, high) : (low, middle);
        }

        return default;
    }

    /// <summary>The bitmap of the list that starts here, which must not be empty. Most lists have none.</summary>
    public ReadOnlySpan<ulong> FindBitmap(int start)
    {
        verifier?.Verify(dense.Starts.Span);
        var index = dense.Starts.Span.IndexOf(start);
        var bitmap = index < 0 ? [] : dense.Words.Span.Slice(index * dense.WordsPerBitmap, dense.WordsPerBitmap);
        verifier?.Verify(bitmap);
        return bitmap;
    }

    private static void Write<T>(scoped ReadOnlySpan<T> values, ref Span<byte> bytes)
        where T : unmanaged
    {
        MemoryMarshal.AsBytes(values).CopyTo(bytes);
        bytes = bytes[(Unsafe.SizeOf<T>() * values.Length)..];
    }

    private static void RequireAscending(ReadOnlySpan<uint> values, long limit)
    {
        var previous = 0u;
        foreach (var value in values)
        {
            if (value < previous || value >= limit)
            {
                throw Invalid($"a position from {previous} and below {limit}", value);
            }

            previous = value;
        }
    }

    private void VerifyList(int index, BlockVerifier blocks)
    {
        blocks.Validate(() => ValidateList(index));
        _isListVerified[index] = true;
    }

    private void ValidateRows()
    {
        Require(rowStarts.Span[0] == 0, "a first row at position 0", rowStarts.Span[0]);
        RequireAscending(rowStarts.Span, LengthMax);
        var words = DensePositions.WordsFor((int)rowStarts.Span[^1]);
        Require(dense.Starts.IsEmpty || dense.WordsPerBitmap == words, $"bitmaps of {words} words", dense.WordsPerBitmap);
    }

    private void ValidateList(int index)
    {
        var bounds = starts.Span.Slice(index, 2);
        verifier?.Verify(bounds);
        if (bounds[0] < 0 || bounds[0] > bounds[1] || bounds[1] > positions.Length)
        {
            throw Invalid($"a list within {positions.Length} positions", $"{bounds[0]}..{bounds[1]}");
        }

        var list = positions.Span[bounds[0]..bounds[1]];
        verifier?.Verify(list);
        RequireAscending(list, RowStarts[^1]);
    }
}
