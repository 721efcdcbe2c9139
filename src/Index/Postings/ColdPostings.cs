using System.Runtime.InteropServices;
using MiniMilvus.Core.Texts;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Cold;
using static MiniMilvus.Index.Postings.PostingFile;

namespace MiniMilvus.Index.Postings;

/// <summary>A term of <see cref="ColdPostings"/>. BM25 knows only a token's hash, and text_match also compares the token.</summary>
internal readonly record struct ColdTerm(uint Hash, string Token = "")
{
    public static ColdTerm Of(string token) => new(TokenCounts.Hash(token), token);

    /// <summary>The entry of a token's positions. Its hash differs, so that text_match does not fetch it with the postings.</summary>
    public static ColdTerm PositionsOf(string token) => new(~TokenCounts.Hash(token), token);
}

/// <summary>
/// Reads the cold index of a BM25 or enable_match field (docs/formats/cold-postings.md). All postings of a term are in one checksummed
/// page, so a term costs one range read. The caller fetches the ranges of <see cref="Plan"/> and passes them to <see cref="Add"/>.
/// Damage throws <see cref="InvalidDataException"/>. Not thread-safe.
/// </summary>
internal sealed class ColdPostings
{
    public const int Version = 1, VersionWithPositions = 2, HeaderBytes = 40, PageEntryBytes = 12, ChecksumOffset = 12;

    /// <summary>Pages at most this far apart are fetched together, because reading the gap is cheaper than another request.</summary>
    private const int GapBytesMax = 16 << 10;

    private readonly Header _header;
    private readonly Page[] _pages; // Page 0 has the document lengths.
    private readonly ReadOnlyMemory<byte>?[] _fetched;
    private readonly uint[] _firstHashes;

    public ColdPostings(ReadOnlySpan<byte> head, int rows, uint columnChecksum)
    {
        Require(head.Length >= HeaderBytes && head.StartsWith(Magic), "magic MMCOLDPO", $"{head.Length} bytes without it");
        _header = MemoryMarshal.Read<Header>(head[Magic.Length..]);
        Require(_header.Version is Version or VersionWithPositions, $"version {Version} or {VersionWithPositions}", _header.Version);
        ColdLayout.Verify("the head", head[(ChecksumOffset + sizeof(uint))..], _header.Checksum);
        new ColdSource(_header.Rows, _header.ColumnChecksum).Verify(rows, columnChecksum);
        _pages = MemoryMarshal.Cast<byte, Page>(head[HeaderBytes..]).ToArray();
        Require(_pages.Length > 0 && _pages.Length == _header.Pages, $"{_header.Pages} pages", _pages.Length);
        Require(Enumerable.Range(0, _pages.Length).All(p => StartOf(p) < _pages[p].End), "ascending pages", "another order");
        (_fetched, _firstHashes) = (new ReadOnlyMemory<byte>?[_pages.Length], Array.ConvertAll(_pages, p => p.FirstHash));
    }

    public static ReadOnlySpan<byte> Magic => "MMCOLDPO"u8;

    public int Rows => _header.Rows;

    /// <summary>The number of rows that are not null.</summary>
    public int Documents => _header.Documents;

    public long TotalLength => _header.TotalLength;

    public bool HasPositions => _header.Version == VersionWithPositions;

    /// <summary>The ranges that <see cref="Match"/> needs for the queries, and those that tell which rows are null.</summary>
    public List<PageRange> Plan(List<TextQuery> queries)
    {
        IEnumerable<ColdTerm> terms = queries.SelectMany(query => UsesPositions(query)
            ? TokensOfPhrases(query).Select(ColdTerm.PositionsOf)
            : query.Tokens.Select(token => ColdTerm.Of(token.Token)));
        return Plan(terms, withLengths: Documents < Rows || queries.Exists(UsesPositions));
    }

    /// <summary>The ranges that hold the terms and, if wanted, the document lengths.</summary>
    public List<PageRange> Plan(IEnumerable<ColdTerm> terms, bool withLengths)
    {
        var ranges = new List<PageRange>();
        foreach (int page in terms.Select(PageOf).Append(0).Where(p => p > 0 || withLengths).Distinct().Order())
        {
            if (ranges is [.., var last] && StartOf(page) - _pages[last.LastPage].End <= GapBytesMax)
                ranges[^1] = last with { LastPage = page, Bytes = _pages[page].End - last.Offset };
            else
                ranges.Add(new PageRange(page, page, StartOf(page), _pages[page].End - StartOf(page)));
        }

        return ranges;
    }

    /// <summary>Verifies a range, and keeps it without copying.</summary>
    public void Add(PageRange range, ReadOnlyMemory<byte> bytes)
    {
        Require(bytes.Length == range.Bytes, $"{range.Bytes} bytes at {range.Offset}", bytes.Length);
        for (int page = range.FirstPage; page <= range.LastPage; page++)
        {
            ReadOnlyMemory<byte> content = bytes[(StartOf(page) - range.Offset)..(_pages[page].End - range.Offset)];
            ColdLayout.Verify($"page {page}", content.Span, _pages[page].Checksum);
            _fetched[page] = content;
        }
    }

    /// <summary>The document length of each row, or −1 for a null row.</summary>
    public int[] ReadLengths()
    {
        ReadOnlySpan<byte> page = Fetched(0);
        int[] lengths = new int[Rows];
        foreach (ref int length in lengths.AsSpan()) length = ReadNumber(ref page) - 1;
        return lengths;
    }

    /// <summary>The postings of a term. The list is empty if no row has the term.</summary>
    public Enumerator Find(ColdTerm term) => Find(term, Rows);

    /// <summary>Enumerates a list of rows or positions, which must be below the limit.</summary>
    private Enumerator Find(ColdTerm term, int limit)
    {
        for (ReadOnlySpan<byte> rest = PageOf(term) is > 0 and var page ? Fetched(page) : []; !rest.IsEmpty;)
        {
            uint hash = MemoryMarshal.Read<uint>(Take(ref rest, sizeof(uint)));
            ReadOnlySpan<byte> token = Take(ref rest, ReadNumber(ref rest)), postings = Take(ref rest, ReadNumber(ref rest));
            if (hash == term.Hash && token.SequenceEqual(MemoryMarshal.AsBytes(term.Token.AsSpan()))) return new(postings, limit);
        }

        return default;
    }

    /// <inheritdoc cref="TextPostings.Find"/>
    public BitSet Match(TextQuery query, CancellationToken ct)
    {
        if (UsesPositions(query)) return MatchPhrases(query, ct);
        var (found, counts) = (new BitSet(Rows), query.Minimum > 1 ? new int[Rows] : null);
        foreach ((string token, int count) in query.Tokens)
        {
            ct.ThrowIfCancellationRequested();
            foreach ((int row, _) in Find(ColdTerm.Of(token)))
            {
                if (counts is null || (counts[row] += count) >= query.Minimum) found.Set(row);
            }
        }

        return found;
    }

    private static IEnumerable<string> TokensOfPhrases(TextQuery query) =>
        query.Phrases.SelectMany(phrase => phrase.Tokens, (_, token) => token.Token).Distinct();

    private bool UsesPositions(TextQuery query) => query.HasOrder && HasPositions;

    /// <summary>Decodes the positions of the query's tokens into one block for the whole segment.</summary>
    private BitSet MatchPhrases(TextQuery query, CancellationToken ct)
    {
        uint[] rowStarts = new uint[Rows + 1];
        foreach ((int row, int length) in ReadLengths().Index()) rowStarts[row + 1] = rowStarts[row] + (uint)Math.Max(0, length);
        Require(rowStarts[^1] == TotalLength && TotalLength < PositionBlock.LengthMax, $"{TotalLength} positions", rowStarts[^1]);

        // The lists are counted first, so that the decoded positions need no spare capacity.
        string[] tokens = [.. TokensOfPhrases(query)];
        int[] starts = new int[tokens.Length + 1];
        for (int term = 0; term < tokens.Length; term++) starts[term + 1] = starts[term] + PositionsOf(term).Count();
        uint[] positions = new uint[starts[^1]];
        for (int term = 0, next = 0; term < tokens.Length; term++)
        {
            foreach ((int position, _) in PositionsOf(term)) positions[next++] = (uint)position;
        }

        Dictionary<string, uint> terms = tokens.Index().ToDictionary(token => token.Item, token => (uint)token.Index);
        var block = new PositionBlock(0, rowStarts, terms.Values.Order().ToArray(), starts, positions);
        var found = new BitSet(Rows);
        PhraseSearch.Run(query, token => terms[token], [block], found, ct);
        return found;

        Enumerator PositionsOf(int term)
        {
            ct.ThrowIfCancellationRequested();
            return Find(ColdTerm.PositionsOf(tokens[term]), (int)TotalLength);
        }
    }

    private int StartOf(int page) => page == 0 ? HeaderBytes + (PageEntryBytes * _pages.Length) : _pages[page - 1].End;

    /// <returns>0 if the hash is below all others.</returns>
    private int PageOf(ColdTerm term) => _firstHashes.AsSpan(1).BinarySearch(term.Hash) is var found && found >= 0 ? found + 1 : ~found;

    private ReadOnlySpan<byte> Fetched(int page) => (_fetched[page] ?? throw new InvalidOperationException($"page {page} is unread")).Span;

    private static ReadOnlySpan<byte> Take(scoped ref ReadOnlySpan<byte> rest, int bytes)
    {
        ReadOnlySpan<byte> taken = bytes <= rest.Length ? rest[..bytes] : throw Invalid($"{bytes} more bytes in a page", rest.Length);
        rest = rest[bytes..];
        return taken;
    }

    private static int ReadNumber(scoped ref ReadOnlySpan<byte> rest)
    {
        for (int i = 0, number = 0; i < rest.Length && i < 5; i++)
        {
            number |= (rest[i] & 0x7F) << (7 * i);
            if (rest[i] >= 0x80 || number < 0) continue;
            rest = rest[(i + 1)..];
            return number;
        }

        throw Invalid("a variable-length integer", "other bytes");
    }

    /// <summary>Decodes the postings of one term, in row order.</summary>
    public ref struct Enumerator(ReadOnlySpan<byte> bytes, int rows)
    {
        private ReadOnlySpan<byte> _rest = bytes;

        public (int Row, int Frequency) Current { get; private set; }

        public readonly Enumerator GetEnumerator() => this;

        /// <summary>Counts the varints, which are the postings if all frequencies are 1.</summary>
        public readonly int Count()
        {
            int count = 0;
            foreach (byte part in _rest) count += ~part >> 7 & 1;
            return count;
        }

        public bool MoveNext()
        {
            if (_rest.IsEmpty) return false;
            int code = ReadNumber(ref _rest), row = Current.Row + (code >> 1);
            if ((uint)row >= rows) throw Invalid($"a posting below {rows}", row);
            Current = (row, (code & 1) == 0 ? 1 : ReadNumber(ref _rest));
            return true;
        }
    }

    public readonly record struct PageRange(int FirstPage, int LastPage, int Offset, int Bytes);

    [StructLayout(LayoutKind.Sequential)]
    public readonly record struct Header(
        int Version, uint Checksum, int Rows, uint ColumnChecksum, int Documents, int Pages, long TotalLength);

    [StructLayout(LayoutKind.Sequential)]
    public readonly record struct Page(uint FirstHash, int End, uint Checksum);
}
