using MiniMilvus.Core.Rows;
using MiniMilvus.Index.Postings;

namespace MiniMilvus.Index.Tests;

public sealed class PostingTests
{
    [Fact]
    public void A_block_has_the_rows_of_each_term()
    {
        var random = new Random(1);
        uint[] terms = [0, 1, 7, 70_000, 5_000_000, int.MaxValue, uint.MaxValue - 1];
        SparseElement[][] rows =
        [
            .. Enumerable.Range(0, 900).Select(_ => terms.Where(_ => random.Next(3) == 0)
                .Select(t => new SparseElement(t, random.Next(4) * random.NextSingle())).ToArray()),
        ];
        using var builder = new PostingBlockBuilder(100);
        Array.ForEach(rows, row => builder.Add(row));
        PostingBlock block = builder.Build();
        Assert.Equal((100, 900), (block.FirstRow, block.Rows));
        Assert.Equal(rows.Select(r => (float)r.Sum(t => (double)t.Value)), block.Sums!);
        foreach (uint term in terms.Append(3u))
        {
            (int Row, float Weight)[] expected =
                [.. rows.SelectMany((r, i) => r.Where(t => t.Index == term && t.Value > 0).Select(t => (i, t.Value)))];
            uint[] found = block.Find(term, out float highest).ToArray();
            Assert.Equal(expected.Select(e => e.Row), found.Select(PostingBlock.RowOf));
            Assert.All(expected.Zip(found), pair =>
                Assert.InRange(PostingBlock.WeightOf(pair.Second), pair.First.Weight, Math.Min(highest, pair.First.Weight * 1.0079f)));
        }
    }

    [Fact]
    public void Tokens_keep_their_numbers_while_their_table_grows()
    {
        var numbers = new TokenNumbers();
        string[] tokens = [.. Enumerable.Range(0, 20_000).Select(i => $"token {i * 31}")];
        Assert.Null(numbers.Find("token 0"));
        for (int i = 0; i < tokens.Length; i++) Assert.Equal((uint)i, numbers.Add(tokens[i]));
        for (int i = 0; i < tokens.Length; i += 7)
        {
            Assert.Equal((uint)i, numbers.Find(tokens[i]));
            Assert.Equal((uint)i, numbers.Add(tokens[i]));
        }

        Assert.Null(numbers.Find("token 1"));
    }
}
