using System.Runtime.InteropServices;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Texts;
using MiniMilvus.Core.Time;
using static MiniMilvus.Index.Postings.TextPostings;

namespace MiniMilvus.Index.Postings;

/// <summary>Tokenizes a text column and encodes it as <see cref="TextPostings"/>.</summary>
public static class TextPostingsWriter
{
    /// <summary>The number of rows tokenized per compute pool job, chosen so that a job takes only tens of milliseconds.</summary>
    private const int RowsPerJob = 4_096;

    public static async Task<ReadOnlyMemory<byte>> BuildAsync(
        StringColumn texts, TextAnalyzer analyzer, IComputePool pool, CancellationToken ct)
    {
        var tokens = new TokenNumbers();
        var terms = new TextTerms(analyzer, tokens);
        var blocks = new List<PackedPostings>();
        for (int row = 0; row < texts.Count;)
        {
            using var builder = new PostingBlockBuilder(row, hasSums: false);
            while (row < texts.Count && !builder.IsFull) row = await pool.RunAsync(() => AddRows(builder, row), ct);
            blocks.Add(await pool.RunAsync(() => PackedPostings.Of(builder.Build()), ct));
        }

        return await pool.RunAsync(() => PostingFile.Encode(EncodeDictionary(tokens), blocks), ct);

        int AddRows(PostingBlockBuilder builder, int row)
        {
            for (int end = Math.Min(texts.Count, row + RowsPerJob); row < end && !builder.IsFull; row++)
            {
                if (tokens.IsFull) throw new NotSupportedException($"field {texts.Field}: the token dictionary is full at row {row}");
                builder.Add(terms.Of(texts, row));
            }

            return row;
        }
    }

    private static byte[] EncodeDictionary(TokenNumbers tokens)
    {
        int[] sorted = [.. Enumerable.Range(0, tokens.Count)];
        Array.Sort(sorted, (a, b) => tokens.TokenAt(a).SequenceCompareTo(tokens.TokenAt(b)));

        int charactersOffset = checked(HeaderBytes + (Entry.Bytes * sorted.Length));
        byte[] bytes = new byte[charactersOffset + PaddedBytes(sorted.Sum(term => tokens.TokenAt(term).Length))];
        Magic.CopyTo(bytes);
        MemoryMarshal.AsBytes<int>([FormatVersion, sorted.Length]).CopyTo(bytes.AsSpan(Magic.Length));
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
