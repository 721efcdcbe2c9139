using System.Runtime.InteropServices;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Texts;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Checksums;
using static MiniMilvus.Index.Postings.TextPostings;

namespace MiniMilvus.Index.Postings;

/// <summary>Tokenizes a text column and encodes it as <see cref="TextPostings"/>.</summary>
public static class TextPostingsWriter
{
    /// <summary>The number of rows tokenized per compute pool job, chosen so that a job takes only tens of milliseconds.</summary>
    private const int RowsPerJob = 4_096;

    /// <summary>A file is one array. Positions are left out of the rare file that would be too large with them.</summary>
    private const long BlockBytesMax = 7L << 28;

    public static Task<ReadOnlyMemory<byte>> BuildAsync(
        StringColumn texts, TextAnalyzer analyzer, IComputePool pool, CancellationToken ct) =>
        BuildAsync(texts, analyzer, BlockBytesMax, pool, ct);

    internal static async Task<ReadOnlyMemory<byte>> BuildAsync(
        StringColumn texts, TextAnalyzer analyzer, long blockBytesMax, IComputePool pool, CancellationToken ct)
    {
        var tokens = new TokenNumbers();
        var postings = new List<PackedPostings>();
        List<PositionBlock>? positions = [];
        long bytes = 0;
        for (int row = 0; row < texts.Count;)
        {
            if (tokens.IsFull) throw new NotSupportedException($"field {texts.Field}: the token dictionary is full at row {row}");
            using var builder = new TextBlockBuilder(row, analyzer);
            while (row < texts.Count && !builder.IsFull) row = await pool.RunAsync(() => AddRows(builder, row), ct);
            TextBlock block = await pool.RunAsync(() => builder.Build(tokens), ct);
            postings.Add(await pool.RunAsync(() => PackedPostings.Of(block.Postings), ct));
            positions?.Add(block.Positions);
            bytes += postings[^1].Bytes.Length + block.Positions.Bytes;
            if (bytes > blockBytesMax) positions = null;
        }

        return await pool.RunAsync(() => Encode(tokens, positions, postings), ct);

        int AddRows(TextBlockBuilder builder, int row)
        {
            for (int end = Math.Min(texts.Count, row + RowsPerJob); row < end && !builder.IsFull; row++) builder.Add(texts, row);
            return row;
        }
    }

    /// <summary>Encodes an index that was built in memory. Null if its file would be too large to have positions.</summary>
    internal static async Task<ReadOnlyMemory<byte>?> EncodeAsync(
        TokenNumbers tokens, TextBlock[] blocks, IComputePool pool, CancellationToken ct)
    {
        if (blocks.Sum(block => block.Bytes) > BlockBytesMax / 2) return null;
        var postings = new List<PackedPostings>();
        var positions = new List<PositionBlock>();
        for (int first = 0; first < blocks.Length;)
        {
            TextBlock[] run = LongestMergeableRun(blocks.AsSpan(first));
            TextBlock merged = run is [var only] ? only : await pool.RunAsync(() => TextBlock.Merge(run), ct);
            postings.Add(await pool.RunAsync(() => PackedPostings.Of(merged.Postings), ct));
            positions.Add(merged.Positions);
            first += run.Length;
        }

        return new ReadOnlyMemory<byte>(await pool.RunAsync(() => Encode(tokens, positions, postings), ct));
    }

    /// <summary>Identifies the texts of an index. A row's column is null if it was written before the field was added.</summary>
    public static uint ChecksumOf(IEnumerable<(Column? Texts, int Row)> rows, CancellationToken ct)
    {
        uint state = Crc32C.Start;
        foreach ((Column? texts, int row) in rows)
        {
            ct.ThrowIfCancellationRequested();
            ReadOnlySpan<byte> text = texts is null || texts.IsNull(row) ? [] : texts.BytesAt(row).Span;
            state = Crc32C.Append(Crc32C.Append(state, MemoryMarshal.AsBytes<int>([text.Length])), text);
        }

        return Crc32C.Finish(state);
    }

    private static TextBlock[] LongestMergeableRun(ReadOnlySpan<TextBlock> blocks)
    {
        int count = 1;
        for (long entries = blocks[0].Entries; count < blocks.Length; count++)
        {
            entries += blocks[count].Entries;
            if (entries > TextBlock.EntriesMax || blocks[count].Postings.End - blocks[0].Postings.FirstRow > PostingBlock.RowsMax) break;
        }

        return blocks[..count].ToArray();
    }

    private static byte[] Encode(TokenNumbers tokens, List<PositionBlock>? positions, List<PackedPostings> postings)
    {
        byte[] dictionary = EncodeDictionary(tokens, positions is null ? VersionWithoutPositions : FormatVersion);
        byte[] file = PostingFile.Encode(checked(dictionary.Length + (positions?.Sum(block => block.Bytes) ?? 0)), postings);
        dictionary.CopyTo(file, 0);
        int offset = dictionary.Length;
        foreach (PositionBlock block in positions ?? [])
        {
            block.WriteTo(file.AsSpan(offset));
            offset += block.Bytes;
        }

        return file;
    }

    private static byte[] EncodeDictionary(TokenNumbers tokens, int version)
    {
        int[] sorted = [.. Enumerable.Range(0, tokens.Count)];
        Array.Sort(sorted, (a, b) => tokens.TokenAt(a).SequenceCompareTo(tokens.TokenAt(b)));

        int charactersOffset = checked(HeaderBytes + (Entry.Bytes * sorted.Length));
        byte[] bytes = new byte[charactersOffset + PaddedBytes(sorted.Sum(term => tokens.TokenAt(term).Length))];
        Magic.CopyTo(bytes);
        MemoryMarshal.AsBytes<int>([version, sorted.Length]).CopyTo(bytes.AsSpan(Magic.Length));
        Span<Entry> entries = MemoryMarshal.Cast<byte, Entry>(bytes.AsSpan(HeaderBytes..charactersOffset));
        Span<char> characters = MemoryMarshal.Cast<byte, char>(bytes.AsSpan(charactersOffset));
        for (int i = 0, end = 0; i < sorted.Length; i++)
        {
            ReadOnlySpan<char> token = tokens.TokenAt(sorted[i]);
            token.CopyTo(characters[end..]);
            end += token.Length;
            entries[i] = new Entry(end, (uint)sorted[i]);
        }

        return bytes;
    }
}
