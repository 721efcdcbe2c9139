using MiniMilvus.Analysis;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Texts;
using MiniMilvus.Index.Postings;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>One analysis in the proxy gives the same BM25 vectors and the same text index as an analysis for each.</summary>
public sealed class SharedAnalysisTests
{
    private static readonly string[] s_parts =
    [
        "中华", "人民", "共和国", "数据库", "的", "𠮷", "哈哈", "カメラ", "แมว", "น้ำ", "5", "15", "年", "，", " ", " ", ". ",
        " the ", " Red ", " foxes ", "é", "ＡＩ", " Fußball ", " bonbon ",
        " costarring ", " liquid ", // These two have the same hash.
        string.Concat(Enumerable.Repeat(" the", 300)) + " ", // A gap that is too long for a step.
    ];

    [Theory]
    [InlineData("{'type':'english'}", AnalyzerVersions.First)]
    [InlineData("{'type':'chinese'}", AnalyzerVersions.Second)]
    [InlineData("{}")]
    [InlineData("{'type':'standard'}")]
    [InlineData("{'type':'english'}")]
    [InlineData("{'type':'chinese'}")]
    [InlineData("{'tokenizer':'icu','filter':['lowercase','asciifolding'],'stop_words':['the']}")]
    [InlineData("{'filter':[{'type':'decompounder','word_list':['fuß','ball','bon','人','民']}]}")]
    public async Task Vectors_and_index_file_are_those_of_separate_analyses(string parameters, int version = AnalyzerVersions.Current)
    {
        var field = new FieldSchema { Id = default, Name = "text", Type = DataType.VarChar, AnalyzerVersion = version };
        var analyzer = FieldAnalyzers.DefaultOf(
            field with { TypeParams = field.TypeParams.Add("analyzer_params", parameters.Replace('\'', '"')) });
        var random = new Random(1);
        var texts = Enumerable.Range(0, 200).Select(row => string.Concat(random.GetItems(s_parts, random.Next(14)))).ToArray();

        // The smallest table, so that it overflows.
        var shared = new SharedAnalysis(default, analyzer, characters: 0);
        Assert.All(texts, text => Assert.Equal(TokenCounts.Of(analyzer, text).ToArray(), shared.Add(text).ToArray()));

        // A shard gets some of the rows, in several messages.
        var rows = Enumerable.Range(0, texts.Length).Where(_ => random.Next(3) > 0).ToArray();
        var all = shared.ToTexts()!;
        var tokens = new TokenNumbers();
        var blocks = new List<TextBlock>();
        foreach (var step in rows.Chunk(30))
        {
            using var builder = new TextBlockBuilder(30 * blocks.Count, new TextAnalyzer(_ => throw new InvalidOperationException()));
            foreach (var message in step.Chunk(7).Select(chunk => all.Take(chunk)))
            {
                for (var row = 0; row < message.Rows; row++)
                {
                    builder.AddAnalyzed(message, row);
                }
            }

            blocks.Add(builder.Build(tokens));
        }

        var column = (StringColumn)new StringColumn(default, texts).Take(rows);
        var expected = await TextPostingsWriter.BuildAsync(column, analyzer, new TestPool(), default);
        var file = await TextPostingsWriter.EncodeAsync(tokens, [.. blocks], new TestPool(), default);
        Assert.Equal(expected.ToArray(), file!.Value.ToArray());
    }

    [Fact]
    public async Task Exported_blocks_are_merged_only_up_to_the_rows_of_a_block()
    {
        var analyzer = new TextAnalyzer(text => [new TextToken(text, 0, 0, text.Length)]);
        var column = new StringColumn(default, Enumerable.Range(0, 90_000).Select(row => $"{row % 7}").ToArray());
        var tokens = new TokenNumbers();
        var blocks = Enumerable.Range(0, column.Count).Chunk(30_000).Select(rows =>
        {
            using var builder = new TextBlockBuilder(rows[0], analyzer);
            Array.ForEach(rows, row => builder.Add(column, row));
            return builder.Build(tokens);
        });

        var file = await TextPostingsWriter.EncodeAsync(tokens, [.. blocks], new TestPool(), default);

        var postings = TextPostings.Open(file!.Value, column.Count);
        var found = postings.Find(TextQuery.AnyOf(analyzer, "3", 1));
        Assert.Equal([60_000, 30_000], postings.Blocks.Select(block => block.Rows));
        Assert.DoesNotContain(Enumerable.Range(0, column.Count), row => found.Get(row) != (row % 7 == 3));
    }
}
