using System.Buffers;
using System.Collections.Immutable;
using System.Runtime.InteropServices;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Checksums;
using static MiniMilvus.Index.Postings.ColdPostings;

namespace MiniMilvus.Index.Postings;

/// <summary>Regroups the postings of an index file by term, as <see cref="ColdPostings"/>.</summary>
internal sealed class ColdPostingsWriter
{
    /// <summary>A smaller column is fetched whole, which takes fewer requests.</summary>
    public const int ColumnBytesMin = 32 << 10;

    private const int PageBytes = 8192, TermsPerJob = 4096;

    private const uint PositionsFlag = 1u << 31;

    private readonly Column _column;
    private readonly TextPostings? _text;
    private readonly ImmutableArray<PackedPostings> _blocks;
    private readonly ArrayBufferWriter<byte> _body, _list = new();
    private readonly List<(uint FirstHash, int Start)> _pages = [(0, 0)];
    private readonly uint[] _decoded;

    /// <summary>
    /// Ascending. The upper half is a term's hash, and the lower half is its index in the token dictionary, if any, plus
    /// <see cref="PositionsFlag"/> for the list of its positions.
    /// </summary>
    private readonly ulong[] _terms;

    private int _documents;
    private long _totalLength;

    private ColdPostingsWriter(Column column, ReadOnlyMemory<byte> index)
    {
        (_column, _body, _text) = (column, new(index.Length), column is StringColumn ? TextPostings.Open(index, column.Count) : null);
        _blocks = _text?.Blocks ?? PostingFile.Open(index, column.Count);
        _decoded = new uint[PackedPostings.RangeRows * _blocks.Max(b => b.Ranges)];
        _terms = _text is null
            ? [.. _blocks.SelectMany(b => b.Terms.ToArray()).Distinct().Select(hash => (ulong)hash << 32)]
            : [.. Enumerable.Range(0, _text.Tokens).SelectMany(TermsOfToken)];
        Array.Sort(_terms);
        WriteLengths();
    }

    /// <param name="column">Texts, or the term frequencies of BM25. It has at least one row.</param>
    /// <param name="index">The content of the column's index file.</param>
    public static async Task<(ReadOnlyMemory<byte> File, int HeadBytes)> BuildAsync(
        Column column, ReadOnlyMemory<byte> index, uint columnChecksum, IComputePool pool, CancellationToken ct)
    {
        ColdPostingsWriter writer = await pool.RunAsync(() => new ColdPostingsWriter(column, index), ct);
        for (int next = 0; next < writer._terms.Length;) next = await pool.RunAsync(() => writer.WriteTerms(next), ct);
        return await pool.RunAsync(() => writer.Seal(columnChecksum), ct);
    }

    private IEnumerable<ulong> TermsOfToken(int index)
    {
        string token = _text!.TokenAt(index).Token;
        yield return ((ulong)ColdTerm.Of(token).Hash << 32) | (uint)index;
        if (_text.Positions is not null) yield return ((ulong)ColdTerm.PositionsOf(token).Hash << 32) | (uint)index | PositionsFlag;
    }

    private void WriteLengths()
    {
        if (_text?.Positions is { } positions)
        {
            foreach (PositionBlock block in positions)
            {
                ReadOnlySpan<int> starts = block.RowStarts;
                for (int row = 0; row + 1 < starts.Length; row++) WriteLength(block.FirstRow + row, starts[row + 1] - starts[row]);
            }

            if (_totalLength >= PositionBlock.LengthMax) throw new NotSupportedException($"field {_column.Field}: too many positions");
            return;
        }

        foreach (PackedPostings block in _blocks)
        {
            for (int row = 0; row < block.Rows; row++) WriteLength(block.FirstRow + row, (int)block.Lengths[row]);
        }
    }

    private void WriteLength(int row, int length)
    {
        WriteNumber(_body, _column.IsNull(row) ? 0 : length + 1);
        if (!_column.IsNull(row)) (_documents, _totalLength) = (_documents + 1, _totalLength + length);
    }

    private int WriteTerms(int next)
    {
        for (int end = Math.Min(_terms.Length, next + TermsPerJob); next < end; next++)
        {
            uint hash = (uint)(_terms[next] >> 32);
            (string token, uint term) = _text?.TokenAt((int)((uint)_terms[next] & ~PositionsFlag)) ?? ("", hash);
            if ((_terms[next] & PositionsFlag) == 0) EncodeList(term);
            else EncodePositions(term);

            // A long list starts a page, so that a rare term is not fetched with it. Tokens that share a hash must share a page.
            bool isFull = _body.WrittenCount - _pages[^1].Start + _list.WrittenCount > PageBytes;
            if (next == 0 || (isFull && hash != _terms[next - 1] >> 32)) _pages.Add((hash, _body.WrittenCount));
            _body.Write(MemoryMarshal.AsBytes<uint>([hash]));
            WriteBytes(MemoryMarshal.AsBytes(token.AsSpan()));
            WriteBytes(_list.WrittenSpan);
        }

        return next;
    }

    private void EncodeList(uint term)
    {
        _list.ResetWrittenCount();
        int previous = 0;
        foreach (PackedPostings block in _blocks)
        {
            if (block.Find(term) is not (>= 0 and var offset)) continue;
            PostingList list = block.ListAt(offset);
            foreach (uint posting in list.Decode(_decoded))
            {
                int row = block.FirstRow + PostingBlock.RowOf(posting);
                if (_column.IsNull(row)) continue;
                int frequency = list.HasExactCounts
                    ? (ushort)posting
                    : (int)SparseVector.ValueAt(SparseVector.Elements(((BytesColumn)_column).At(row).Span), term);
                WriteNumber(_list, ((row - previous) << 1) | (frequency == 1 ? 0 : 1));
                if (frequency != 1) WriteNumber(_list, frequency);
                previous = row;
            }
        }
    }

    /// <summary>Positions count through the whole segment, and are encoded like rows.</summary>
    private void EncodePositions(uint term)
    {
        _list.ResetWrittenCount();
        (int blockStart, int previous) = (0, 0);
        foreach (PositionBlock block in _text!.Positions!)
        {
            (int start, int end) = block.Find(term);
            foreach (int position in block.Positions[start..end])
            {
                WriteNumber(_list, (blockStart + position - previous) << 1);
                previous = blockStart + position;
            }

            blockStart += block.RowStarts[^1];
        }
    }

    private (ReadOnlyMemory<byte> File, int HeadBytes) Seal(uint columnChecksum)
    {
        int headBytes = HeaderBytes + (PageEntryBytes * _pages.Count);
        byte[] bytes = new byte[headBytes + _body.WrittenCount + sizeof(uint)];
        Span<byte> file = bytes;
        Magic.CopyTo(file);
        int version = _text?.Positions is null ? ColdPostings.Version : VersionWithPositions;
        var header = new Header(version, 0, _column.Count, columnChecksum, _documents, _pages.Count, _totalLength);
        MemoryMarshal.Write(file[Magic.Length..], header);
        for (int i = 0; i < _pages.Count; i++)
        {
            int end = i + 1 < _pages.Count ? _pages[i + 1].Start : _body.WrittenCount;
            var page = new Page(_pages[i].FirstHash, headBytes + end, Crc32C.Of(_body.WrittenSpan[_pages[i].Start..end]));
            MemoryMarshal.Write(file[(HeaderBytes + (PageEntryBytes * i))..], page);
        }

        _body.WrittenSpan.CopyTo(file[headBytes..]);
        MemoryMarshal.Write(file[ChecksumOffset..], Crc32C.Of(file[(ChecksumOffset + sizeof(uint))..headBytes]));
        MemoryMarshal.Write(file[^sizeof(uint)..], Crc32C.Of(file[..^sizeof(uint)]));
        return (bytes, headBytes);
    }

    private void WriteBytes(ReadOnlySpan<byte> bytes)
    {
        WriteNumber(_body, bytes.Length);
        _body.Write(bytes);
    }

    private static void WriteNumber(ArrayBufferWriter<byte> output, int number)
    {
        Span<byte> bytes = output.GetSpan(5);
        int written = 0;
        for (; number >= 0x80; number >>= 7) bytes[written++] = (byte)(number | 0x80);
        bytes[written] = (byte)number;
        output.Advance(written + 1);
    }
}
