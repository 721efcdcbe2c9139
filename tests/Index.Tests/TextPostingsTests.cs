using MiniMilvus.Core;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Texts;
using MiniMilvus.Index.Postings;

namespace MiniMilvus.Index.Tests;

public sealed class TextPostingsTests
{
    private static readonly TextAnalyzer s_analyzer = new(text => text.Split(' ').Select((word, i) => new TextToken(word, i, 0, 0)));

    /// <summary>The example of docs/formats/text-postings.md.</summary>
    private static byte[] Golden => GoldenOf(version: 2);

    [Theory]
    [InlineData(0), InlineData(1), InlineData(PostingBlock.RowsMax + 1_000)]
    [Trait("Speed", "Slow")]
    public async Task Stored_postings_find_the_same_rows_as_a_scan(int rows)
    {
        var random = new Random(1);
        string[] texts = [.. Enumerable.Range(0, rows).Select(_ => Text())];
        bool[] valid = [.. texts.Select((_, row) => row % 9 != 0)];
        var postings = TextPostings.Open(await BuildAsync(texts, valid), rows);
        for (int search = 0; search < 12; search++)
        {
            var query = TextQuery.AnyOf(s_analyzer, $"{Text()} {search} {search} absent", 1 + (search % 3));
            Assert.Equal(Enumerable.Range(0, rows).Where(row => valid[row] && query.IsMatch(texts[row])), RowsOf(postings, query));
        }

        // Low numbers are frequent, so both dense and chunked lists occur.
        string Text() => string.Join(' ', Enumerable.Range(0, 3).Select(_ => random.Next(1 << random.Next(14))));
    }

    /// <summary>Includes tokens with the same CRC-32, the same first 100 bytes, and the same conversion to UTF-8.</summary>
    [Fact]
    public async Task Token_matches_only_itself()
    {
        string[] tokens = ["plumless", "buckeroo", new('a', 300), new('a', 301), "\ud800", "\ufffd", "\U0001f98a", "", "a", "A", "\u0100"];
        var postings = TextPostings.Open(await BuildAsync(tokens), tokens.Length);

        Assert.All(tokens, (token, row) => Assert.Equal([row], RowsOf(postings, TextQuery.AnyOf(s_analyzer, token, 1))));
    }

    [Fact]
    public async Task File_that_would_be_too_large_is_of_version_1_and_finds_the_candidates_of_a_phrase()
    {
        string[] texts = ["red fox", "hen", "red hen"];
        var file = await TextPostingsWriter.BuildAsync(new StringColumn(default, texts), s_analyzer, 100, new Threads(), default);

        Assert.Equal(GoldenOf(version: 1), file.ToArray());
        Assert.Equal([2], RowsOf(TextPostings.Open(file, 3), TextQuery.Phrase(s_analyzer, "hen red", 0)));
    }

    [Fact]
    public async Task File_has_its_documented_bytes_and_another_version_is_rejected()
    {
        byte[] golden = Golden;
        Assert.Equal(Convert.ToHexString(golden), Convert.ToHexString((await BuildAsync(["red fox", "hen", "red hen"])).Span));
        Assert.Equal([2], RowsOf(TextPostings.Open(golden, 3), TextQuery.AnyOf(s_analyzer, "hen red", 2)));

        Assert.Empty(RowsOf(TextPostings.Open(golden, 3), TextQuery.Phrase(s_analyzer, "hen red", 0)));

        golden[8] = 3;
        Assert.Contains("expected version 1 or 2, found 3",
            Assert.Throws<InvalidDataException>(() => TextPostings.Open(golden, 3)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Truncated_file_is_rejected_and_a_flipped_bit_is_rejected_or_safe_to_search()
    {
        byte[] file = Golden;
        TextQuery[] queries =
        [
            TextQuery.AnyOf(s_analyzer, "fox hen red", 2),
            TextQuery.Phrase(s_analyzer, "red hen", 0),
            TextQuery.Phrase(s_analyzer, "fox red", 99),
        ];
        for (int length = 0; length < file.Length; length++)
            Assert.Throws<InvalidDataException>(() => TextPostings.Open(file.AsMemory(0, length), 3));

        for (int bit = 0; bit < 8 * file.Length; bit++)
        {
            byte[] damaged = [.. file];
            damaged[bit / 8] ^= (byte)(1 << (bit % 8));
            Exception? failure = Record.Exception(() => Array.ForEach(queries, query => TextPostings.Open(damaged, 3).Find(query)));
            Assert.True(failure is null or InvalidDataException, $"bit {bit}: {failure}");
        }
    }

    private static byte[] GoldenOf(int version) =>
        File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "Golden", $"text-postings-{version}.bin"));

    private static List<int> RowsOf(TextPostings postings, TextQuery query)
    {
        var rows = new List<int>();
        foreach (int row in postings.Find(query)) rows.Add(row);
        return rows;
    }

    private static Task<ReadOnlyMemory<byte>> BuildAsync(string[] texts, bool[]? valid = null) =>
        TextPostingsWriter.BuildAsync(new StringColumn(new FieldId(100), texts, valid), s_analyzer, new Threads(), default);
}
