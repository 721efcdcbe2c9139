using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Texts;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Postings;

namespace MiniMilvus.Index.Tests;

[Trait("Speed", "Slow")]
public sealed class PhraseSearchTests
{
    private static readonly long[] s_slops = [0, 0, 0, 1, 2, 3, 7, 24, 25, 70, uint.MaxValue];

    /// <summary>Each letter is a token, and "-" leaves a gap. A word's letters share its position. Capitals come early.</summary>
    private static readonly TextAnalyzer s_analyzer = new(text => text.Split(' ').SelectMany((word, place) => word.Where(c => c != '-')
        .Select(c => new TextToken($"{char.ToLowerInvariant(c)}", char.IsUpper(c) ? place + 2 : place, 0, 1))));

    [Theory]
    [InlineData(1, 3, 6), InlineData(2, 4, 40), InlineData(3, 12, 40), InlineData(4, 26, 400)]
    public async Task Positions_in_memory_in_a_file_and_in_cold_postings_find_the_rows_of_a_scan(int seed, int letters, int wordsMax)
    {
        var random = new Random(seed);
        var texts = Enumerable.Range(0, 6000 / wordsMax).Select(_ => Text(random.Next(wordsMax))).ToArray();
        var column = new StringColumn(default, texts, [.. texts.Select(_ => random.Next(10) > 0)]);
        var tokens = new TokenNumbers();
        TextBlock[] blocks = [.. Enumerable.Range(0, texts.Length).Chunk(1 + (texts.Length / 4)).Select(BlockOf)];
        PositionBlock[] inMemory = [blocks[0].Positions, TextBlock.Merge(blocks[1..]).Positions];
        var file = await TextPostingsWriter.BuildAsync(column, s_analyzer, new Threads(), default);
        var stored = TextPostings.Open(file, texts.Length);
        var cold = await ColdPostingsWriter.BuildAsync(column, file, 0, new Threads(), default);
        var matches = 0;
        for (var round = 0; round < 400; round++)
        {
            var gap = round % 20 == 0 ? string.Concat(Enumerable.Repeat("- ", random.Next(130))) : "";
            var phrase = $"{Text(1)} {gap}{Text(random.Next(1, 4))}";
            var slop = s_slops[random.Next(s_slops.Length)];
            var query = TextQuery.Phrase(s_analyzer, phrase, slop);
            if (!query.HasOrder)
            {
                continue;
            }

            var expected = Enumerable.Range(0, texts.Length).Where(row => !column.IsNull(row) && query.IsMatch(texts[row])).ToList();
            var found = new BitSet(texts.Length);
            PhraseSearch.Run(query, token => tokens.Find(token), inMemory, found, default);
            Assert.All([found, stored.Find(query), MatchCold(cold, texts.Length, query)],
                rows => Assert.True(expected.SequenceEqual(RowsOf(rows)), $"'{phrase}' ~{slop}"));
            Assert.All([new PhraseSearch(query, token => tokens.Find(token), inMemory), stored.OpenPhrase(query)!], search => Assert.True(
                expected.SequenceEqual(Enumerable.Range(0, search.End).Where(row => search.IsIn(row, default))), $"'{phrase}' ~{slop}"));
            matches += expected.Count;
        }

        Assert.InRange(matches, 1000, 300 * texts.Length);

        string Text(int words) => string.Join(' ', Enumerable.Range(0, words).Select(_ => random.Next(16) switch
        {
            0 => "-",
            1 => $"{Letter()}{Letter()}",
            2 => $"{char.ToUpperInvariant(Letter())}",
            _ => $"{Letter()}",
        }));

        char Letter() => (char)('a' + random.Next(1 + random.Next(letters)));

        TextBlock BlockOf(int[] rows)
        {
            using var builder = new TextBlockBuilder(rows[0], s_analyzer);
            Array.ForEach(rows, row => builder.Add(column, row));
            return builder.Build(tokens);
        }
    }

    [Theory]
    [InlineData(0), InlineData(1), InlineData(100)]
    public async Task Phrase_is_found_in_every_block_and_never_across_rows(int slop)
    {
        string[] cycle = ["a b", "a", "b"];
        var texts = Enumerable.Range(0, PostingBlock.RowsMax + 100).Select(row => cycle[row % 3]).ToArray();
        var column = new StringColumn(default, texts);
        var file = await TextPostingsWriter.BuildAsync(column, s_analyzer, new Threads(), default);
        var cold = await ColdPostingsWriter.BuildAsync(column, file, 0, new Threads(), default);
        var query = TextQuery.Phrase(s_analyzer, "a b", slop);

        Assert.All([TextPostings.Open(file, texts.Length).Find(query), MatchCold(cold, texts.Length, query)],
            rows => Assert.Equal(Enumerable.Range(0, texts.Length).Where(row => row % 3 == 0), RowsOf(rows)));
    }

    [Theory]
    [InlineData(0), InlineData(100)]
    public async Task Search_stops_at_its_deadline(int slop)
    {
        var column = new StringColumn(default, Enumerable.Repeat("a b", 100).ToArray());
        var postings = TextPostings.Open(await TextPostingsWriter.BuildAsync(column, s_analyzer, new Threads(), default), column.Count);

        Assert.Throws<OperationCanceledException>(
            () => postings.Find(TextQuery.Phrase(s_analyzer, "a b", slop), new CancellationToken(canceled: true)));
    }

    private static IEnumerable<int> RowsOf(BitSet rows) => Enumerable.Range(0, rows.Length).Where(rows.Get);

    private static BitSet MatchCold((ReadOnlyMemory<byte> File, int HeadBytes) cold, int rows, TextQuery query)
    {
        var postings = new ColdPostings(cold.File.Span[..cold.HeadBytes], rows, columnChecksum: 0);
        postings.Plan([query]).ForEach(range => postings.Add(range, cold.File.Slice(range.Offset, range.Bytes)));
        return postings.Match(query, default);
    }
}
