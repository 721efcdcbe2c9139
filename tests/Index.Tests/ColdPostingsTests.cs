using MiniMilvus.Core;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Texts;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Postings;

namespace MiniMilvus.Index.Tests;

public sealed class ColdPostingsTests
{
    private const int ColumnChecksum = 7, GoldenHeadBytes = 64;
    private static readonly TextAnalyzer s_analyzer = new(text => text.Split(' ').Select((word, i) => new TextToken(word, i, 0, 0)));

    /// <summary>The example of docs/formats/cold-postings.md.</summary>
    private static byte[] Golden => GoldenOf(version: 2);

    [Fact]
    public async Task File_has_its_documented_bytes()
    {
        Assert.Equal(Convert.ToHexString(Golden), Convert.ToHexString((await BuildAsync(["red fox", "hen", "red hen"])).File.Span));
        Assert.Equal(0b110UL, Match(Golden, GoldenHeadBytes, 3, "hen").Words[0]);
        Assert.Equal(0b110UL, Match(GoldenOf(version: 1), GoldenHeadBytes, 3, "hen").Words[0]);
    }

    [Fact]
    public void Every_truncation_and_flipped_byte_is_rejected()
    {
        for (int at = 0; at < Golden.Length - sizeof(uint); at++)
        {
            byte[] file = Golden;
            Assert.Throws<InvalidDataException>(() => Match(file[..at], GoldenHeadBytes, 3, "hen"));
            file[at] ^= 1;
            Assert.Throws<InvalidDataException>(() => Match(file, GoldenHeadBytes, 3, "hen"));
        }
    }

    [Fact]
    public async Task Tokens_that_share_a_hash_keep_their_own_rows_across_blocks()
    {
        string[] tokens = ["costarring", "liquid"];
        Assert.Equal(TokenCounts.Hash(tokens[0]), TokenCounts.Hash(tokens[1]));
        string[] texts = new Random(1).GetItems(tokens, PostingBlock.RowsMax + 100);
        var (file, headBytes) = await BuildAsync(texts);
        foreach (string token in tokens)
        {
            BitSet found = Match(file.ToArray(), headBytes, texts.Length, token);
            Assert.DoesNotContain(texts.Index(), text => found[text.Index] != (text.Item == token));
        }
    }

    private static byte[] GoldenOf(int version) =>
        File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "Golden", $"cold-postings-{version}.bin"));

    private static BitSet Match(byte[] file, int headBytes, int rows, string token)
    {
        var postings = new ColdPostings([.. file.Take(headBytes)], rows, ColumnChecksum);
        postings.Plan([ColdTerm.Of(token)], withLengths: true).ForEach(r => postings.Add(r, file.Skip(r.Offset).Take(r.Bytes).ToArray()));
        return postings.Match(TextQuery.AnyOf(s_analyzer, token, 1), default);
    }

    private static async Task<(ReadOnlyMemory<byte> File, int HeadBytes)> BuildAsync(string[] texts)
    {
        var (column, pool) = (new StringColumn(new FieldId(100), texts), new Threads());
        ReadOnlyMemory<byte> index = await TextPostingsWriter.BuildAsync(column, s_analyzer, pool, default);
        return await ColdPostingsWriter.BuildAsync(column, index, ColumnChecksum, pool, default);
    }
}
