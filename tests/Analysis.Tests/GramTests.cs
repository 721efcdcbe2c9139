using MiniMilvus.Core.Texts;
using static MiniMilvus.Analysis.Tests.Fields;

namespace MiniMilvus.Analysis.Tests;

/// <summary>Scripts without spaces, in a field that names no analyzer.</summary>
public sealed class GramTests
{
    private readonly TextAnalyzer _default = Analyzer("{}");

    [Theory]
    [InlineData("数据库, ｶﾒﾗ", "数|数据|据|据库|库|カ|カメ|カメラ|メ|メラ|ラ")]
    [InlineData("iPhone15发布3月", "iphone15|发|发布|布|3|月")]
    [InlineData("𠮷野の家", "𠮷|𠮷野|野|野の|の|の家|家")]
    [InlineData("แมวน้ำ", "แม|แมว|แมวน้ำ|ว|วน้ำ|น้ำ")]
    [InlineData("ខ្មែរ", "ខ្មែ|ខ្មែរ|រ")]
    public void Stored_tokens_never_change(string text, string expected) => Assert.Equal(expected, _default.Join(text));

    [Theory]
    [InlineData("{}", AnalyzerVersions.Third)]
    [InlineData("{}", AnalyzerVersions.Second)]
    [InlineData("{}", AnalyzerVersions.First)]
    [InlineData("{'type': 'standard'}", AnalyzerVersions.Current)]
    [InlineData("{'tokenizer': 'standard', 'filter': ['lowercase']}", AnalyzerVersions.Current)]
    public void Earlier_versions_and_the_standard_analyzer_keep_a_run_whole(string parameters, int version) =>
        Assert.Equal("我爱北京|x", FieldAnalyzers.DefaultOf(Text(parameters, version: version)).Join("我爱北京 X"));

    [Fact]
    public void Scripts_with_spaces_have_the_tokens_of_the_standard_analyzer()
    {
        string[] pieces = ["Fox", "é", "ß", " ", ", ", "7", "ж", "한국어", "हिन्दी", "ệ", "€", "😀", "\u0301", "ქა", "ﬁ", "བོད་", "。"];
        var (standard, random) = (Analyzer("{'type': 'standard'}"), new Random(1));
        for (var round = 0; round < 500; round++)
        {
            var text = string.Concat(random.GetItems(pieces, 12));
            Assert.Equal(standard.Analyze(text), _default.Analyze(text));
            Assert.Equal(standard.Analyze(text + " 猫"), _default.Analyze(text + " 猫"));
        }
    }

    [Theory]
    [InlineData("我们在北京学习数据库", "北京", "东京")]
    [InlineData("我的猫很可爱", "猫", "熊猫")]
    [InlineData("中华人民共和国", "人民共和国", "国人")]
    [InlineData("新しいアプリケーションを使う", "アプリ", "アパート")]
    [InlineData("わたしはねこがすきです", "ねこ", "ねずみ")]
    [InlineData("ประเทศไทยมีงูหลายชนิด", "ประเทศ", "ประชาชน")]
    [InlineData("ประเทศไทยมีงูหลายชนิด", "งู", "ปู")]
    [InlineData("ຂ້ອຍຮັກພາສາລາວ", "ພາສາ", "ພາຍຸ")]
    [InlineData("ខ្ញុំស្រលាញ់ភាសាខ្មែរ", "ភាសា", "ភាគ")]
    [InlineData("မြန်မာစကားပြောတယ်", "စကား", "စာအုပ်")]
    public void Word_is_found_and_a_similar_one_is_not(string text, string word, string other)
    {
        Assert.True(TextQuery.AnyOf(_default, word, 1).IsMatch(text));
        Assert.True(TextQuery.Phrase(_default, word, 0).IsMatch(text));
        Assert.False(TextQuery.AnyOf(_default, other, 1).IsMatch(text));
        Assert.False(TextQuery.Phrase(_default, other, 0).IsMatch(text));
    }

    [Theory]
    [InlineData("北京天气", 0, false)]
    [InlineData("北京天气", 1, true)]
    [InlineData("北京 的天气 OK", 0, true)]
    [InlineData("京北", 1, false)]
    public void Slop_counts_characters(string phrase, int slop, bool expected) =>
        Assert.Equal(expected, TextQuery.Phrase(_default, phrase, slop).IsMatch("北京的天气，ok"));

    [Theory]
    [InlineData("締切は明日。本文は後で送る", "日本", false)]
    [InlineData("他个子很高，兴趣也很多", "很高兴", false)]
    [InlineData("日本の明日\n本日休業", "明日本日", false)]
    [InlineData("ไปหา ยาก", "หาย", false)]
    [InlineData("締切は明日。本文は後で送る", "明日。本文", true)]
    [InlineData("締切は明日。本文は後で送る", "明日 本文", true)]
    [InlineData("明日の本文", "明日。本文", false)]
    [InlineData("iPhone 15 发布", "15发布", true)]
    public void Phrase_joins_no_characters_that_the_text_separates(string text, string phrase, bool expected) =>
        Assert.Equal(expected, TextQuery.Phrase(_default, phrase, 0).IsMatch(text));

    [Fact]
    public void Every_part_of_a_text_is_found_by_its_index_terms()
    {
        string[] characters = ["北", "京", "𠮷", "の", "カ", "ー", "แม", "น้ำ", "ว", "ខ្មែ", " ok ", "。"];
        var random = new Random(2);
        for (var round = 0; round < 1000; round++)
        {
            var all = random.GetItems(characters, 12);
            var (text, part) = (string.Concat(all), string.Concat(all.Skip(random.Next(8)).Take(random.Next(1, 6))));
            var terms = _default.Tokens(text).ToHashSet();
            foreach (var query in new[] { TextQuery.AnyOf(_default, part, 1), TextQuery.Phrase(_default, part, 0) })
            {
                Assert.Equal(part.Trim('。').Length > 0, query.IsMatch(text));
                Assert.Subset(terms, query.Tokens.Select(t => t.Token).ToHashSet());
            }
        }
    }
}
