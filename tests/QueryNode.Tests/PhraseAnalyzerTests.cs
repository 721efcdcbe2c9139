using MiniMilvus.Analysis;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Texts;
using MiniMilvus.Index.Postings;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>One analysis builds the index, although phrases may use other tokens and positions than text_match.</summary>
public sealed class PhraseAnalyzerTests
{
    private static readonly string[] s_parts =
    [
        "中华", "人民", "共和国", "数据库", "的", "𠮷", "哈哈", "カメラ", "แมว", "น้ำ", "5", "15", "年", "，", " ", " ", ". ",
        " the ", " Red ", " foxes ", "é", "ＡＩ", " Fußball ", " bonbon ",
    ];

    [Theory]
    [InlineData(AnalyzerVersions.Fourth, "0 -1 -1 1 -1 2 3")]
    [InlineData(AnalyzerVersions.Fifth, "0 0 -1 1 1 2 3")]
    public void Stored_positions_of_the_default_analyzer_never_change(int version, string positions)
    {
        var analyzer = FieldAnalyzers.DefaultOf(new() { Id = default, Name = "text", Type = DataType.VarChar, AnalyzerVersion = version });
        Assert.Equal(positions, string.Join(' ', analyzer.ForIndexing.Places("カメラ。本").Select(token => token.Place)));
    }

    [Theory]
    [InlineData("{}")]
    [InlineData("{}", AnalyzerVersions.Fourth)]
    [InlineData("{'type':'english'}")]
    [InlineData("{'type':'chinese'}")]
    [InlineData("{'tokenizer':'jieba','filter':['lowercase']}")]
    [InlineData("{'tokenizer':'icu','filter':['lowercase','asciifolding'],'stop_words':['the']}")]
    [InlineData("{'filter':[{'type':'decompounder','word_list':['fuß','ball','bon','人','民']}]}")]
    [Trait("Speed", "Slow")]
    public async Task Index_finds_the_rows_of_a_scan(string parameters, int version = AnalyzerVersions.Current)
    {
        var field = new FieldSchema { Id = default, Name = "text", Type = DataType.VarChar, AnalyzerVersion = version };
        var analyzer = FieldAnalyzers.DefaultOf(
            field with { TypeParams = field.TypeParams.Add("analyzer_params", parameters.Replace('\'', '"')) });
        var random = new Random(1);
        var texts = Enumerable.Range(0, 120).Select(_ => string.Concat(random.GetItems(s_parts, random.Next(14)))).ToArray();
        var file = await TextPostingsWriter.BuildAsync(new StringColumn(default, texts), analyzer, new TestPool(), default);
        var postings = TextPostings.Open(file, texts.Length);
        var matches = 0;
        for (var round = 0; round < 400; round++)
        {
            var runes = texts[random.Next(texts.Length)].EnumerateRunes().Skip(random.Next(8)).Take(random.Next(1, 14));
            var part = string.Concat(runes);
            var query = round % 4 == 0 ? TextQuery.AnyOf(analyzer, part, 1) : TextQuery.Phrase(analyzer, part, random.Next(3));
            var expected = Enumerable.Range(0, texts.Length).Where(row => query.IsMatch(texts[row])).ToList();
            var found = postings.Find(query);
            Assert.True(expected.SequenceEqual(Enumerable.Range(0, texts.Length).Where(found.Get)), $"round {round}: '{part}'");
            matches += query.HasOrder ? expected.Count : 0;
        }

        Assert.InRange(matches, 20, 20_000);
    }
}
