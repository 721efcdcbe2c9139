using System.Collections.Immutable;
using System.Runtime.InteropServices;
using MiniMilvus.Core.Texts;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Storage.Checksums;
using static MiniMilvus.Index.Postings.PostingFile;

namespace MiniMilvus.Index.Postings;

/// <summary>
/// The stored index behind text_match and phrase_match: a sorted token dictionary, the positions, and a <see cref="PostingFile"/>
/// (docs/formats/text-postings.md). It stores tokens, not hashes, so it has no false matches. Immutable, and searched in place.
/// </summary>
public sealed class TextPostings
{
    public const int FormatVersion = 2;
    internal const int VersionWithoutPositions = 1, HeaderBytes = 16;

    private readonly ReadOnlyMemory<byte> _entries;
    private readonly ReadOnlyMemory<byte> _characters;
    private readonly int _rows;

    private TextPostings(ReadOnlyMemory<byte> entries, ReadOnlyMemory<byte> characters, ImmutableArray<PackedPostings> blocks, int rows) =>
        (_entries, _characters, Blocks, _rows) = (entries, characters, blocks, rows);

    public ImmutableArray<PackedPostings> Blocks { get; }

    /// <summary>Null if the file has none.</summary>
    internal List<PositionBlock>? Positions { get; private init; }

    internal int Tokens => _entries.Length / Entry.Bytes;

    internal static ReadOnlySpan<byte> Magic => "MMTEXTS1"u8;

    private BlockVerifier? Verifier { get; init; }

    /// <summary>Validates the content and returns an index that reads it without copying.</summary>
    /// <exception cref="InvalidDataException">The content is not a valid index of this many rows.</exception>
    public static TextPostings Open(ReadOnlyMemory<byte> content, int rows) => Open(content, rows, verifier: null);

    /// <param name="verifier">If given, only the headers are read now, and the rest is verified as it is used.</param>
    internal static TextPostings Open(ReadOnlyMemory<byte> content, int rows, BlockVerifier? verifier)
    {
        verifier?.Verify(content.Span[..Math.Min(content.Length, HeaderBytes)]);
        Require(content.Length >= HeaderBytes && content.Span.StartsWith(Magic), "magic MMTEXTS1", $"{content.Length} bytes without it");
        ReadOnlySpan<int> header = MemoryMarshal.Cast<byte, int>(content.Span[Magic.Length..HeaderBytes]);
        (int version, int tokens, int tokensMax) = (header[0], header[1], (content.Length - HeaderBytes) / Entry.Bytes);
        Require(version is VersionWithoutPositions or FormatVersion, $"version 1 or {FormatVersion}", version);
        Require(tokens >= 0 && tokens <= tokensMax, $"0 to {tokensMax} tokens", tokens);

        ReadOnlyMemory<byte> entries = content.Slice(HeaderBytes, Entry.Bytes * tokens), rest = content[(HeaderBytes + entries.Length)..];
        int end = 0;
        ReadOnlySpan<Entry> all = MemoryMarshal.Cast<byte, Entry>(entries.Span);
        foreach (Entry entry in verifier is null ? all : verifier.Verify(all[Math.Max(0, tokens - 1)..]))
        {
            if (entry.End < end) throw Invalid($"a token that ends at or after character {end}", entry.End);
            end = entry.End;
        }

        long size = PaddedBytes(end);
        Require(size <= rest.Length, $"{size} bytes of tokens", rest.Length);
        ReadOnlyMemory<byte> characters = rest[..(int)size];
        rest = rest[(int)size..];
        List<PositionBlock>? positions = version == VersionWithoutPositions ? null : OpenPositions(ref rest, rows, verifier);
        ImmutableArray<PackedPostings> blocks = PostingFile.Open(rest, rows, verifier);
        return new TextPostings(entries, characters, blocks, rows) { Verifier = verifier, Positions = positions };
    }

    /// <summary>Returns the matching rows. For a phrase in a file without positions, the caller must still check the token order.</summary>
    public BitSet Find(TextQuery query, CancellationToken ct = default)
    {
        if (query.HasOrder && Positions is not null)
        {
            var rows = new BitSet(_rows);
            PhraseSearch.Run(query, FindTermId, Positions, rows, ct);
            return rows;
        }

        var terms = new List<(uint Term, int Count)>();
        foreach ((string token, int count) in query.Tokens)
        {
            if (FindTermId(token) is { } term) terms.Add((term, count));
        }

        if (terms.Sum(t => (long)t.Count) < query.Minimum) return new BitSet(_rows);
        ulong[] found = new ulong[PackedPostings.RangesOf(_rows)];
        foreach (PackedPostings block in Blocks) block.Match(CollectionsMarshal.AsSpan(terms), query.Minimum, found);
        return BitSet.FromWords(found, _rows);
    }

    /// <summary>Null if the file has no positions.</summary>
    internal PhraseSearch? OpenPhrase(TextQuery query) => Positions is null ? null : new PhraseSearch(query, FindTermId, Positions);

    /// <summary>The size in bytes of the tokens' UTF-16 text, padded so that the postings after it are aligned to 4 bytes.</summary>
    internal static long PaddedBytes(int characters) => ((2L * characters) + 3) & ~3;

    internal (string Token, uint Term) TokenAt(int position)
    {
        ReadOnlySpan<Entry> entries = MemoryMarshal.Cast<byte, Entry>(_entries.Span);
        int start = position == 0 ? 0 : entries[position - 1].End;
        return (new string(MemoryMarshal.Cast<byte, char>(_characters.Span)[start..entries[position].End]), entries[position].Term);
    }

    private static List<PositionBlock> OpenPositions(ref ReadOnlyMemory<byte> rest, int rows, BlockVerifier? verifier)
    {
        var blocks = new List<PositionBlock>();
        int end = 0;
        while (end < rows)
        {
            blocks.Add(PositionBlock.Open(end, rest, verifier));
            rest = rest[blocks[^1].Bytes..];
            end = blocks[^1].End;
        }

        Require(end == rows, $"positions of {rows} rows", end);
        return blocks;
    }

    private uint? FindTermId(string token)
    {
        ReadOnlySpan<Entry> entries = MemoryMarshal.Cast<byte, Entry>(_entries.Span);
        ReadOnlySpan<char> characters = MemoryMarshal.Cast<byte, char>(_characters.Span);
        for (int low = 0, high = entries.Length; low < high;)
        {
            int middle = (low + high) >>> 1;
            Verifier?.Verify(entries[Math.Max(0, middle - 1)..(middle + 1)]);
            (int start, int end) = (middle == 0 ? 0 : entries[middle - 1].End, entries[middle].End);
            if (Verifier is not null && (start < 0 || start > end || end > characters.Length))
                throw Verifier.Reject($"postings: expected a token within {characters.Length} characters, found {start}..{end}");
            Verifier?.Verify(characters[start..end]);
            int order = characters[start..end].SequenceCompareTo(token);
            if (order == 0) return entries[middle].Term;
            (low, high) = order < 0 ? (middle + 1, high) : (low, middle);
        }

        return null;
    }

    /// <param name="End">The token's end offset in the concatenated text of all tokens. It starts where the previous token ends.</param>
    /// <param name="Term">The token's id in the postings.</param>
    [StructLayout(LayoutKind.Sequential)]
    internal readonly record struct Entry(int End, uint Term)
    {
        public const int Bytes = 8;
    }
}
