using System.Globalization;
using ICU4N;
using ICU4N.Text;
using MiniMilvus.Core.Texts;
using static MiniMilvus.Analysis.Tests.Fields;

namespace MiniMilvus.Analysis.Tests;

/// <summary>Analyzer version 3. Stored rows depend on its output, so different tokens require a new version.</summary>
public sealed class SpellingTests
{
    private const string Prose = """
        The office’s first café opened in 1973, and it is well-known for C++ books.
        Große Straßen führen über die Brücke. ¿Cuándo llegó el niño? Η οδός είναι στενή. Самолёты летят на юг.
        中华人民共和国成立于1949年，他来到了网易杭研大厦，买了一件T恤。東京でデータベースを学ぶ。ฉันทำงานที่บ้าน 한국어를 배웁니다
        """;

    private static readonly string[][] s_words = [.. new[]
    {
        "café cafe\u0301 CAFÉ ｃａｆé", "Straße STRASSE STRAẞE Stra\u00ADße", "office o\uFB03ce of\u200Cfice \uFEFFoffice\u200E",
        "cœur coeur CŒUR", "l'été l’été L\u02BCÉTÉ l´été", "e-mail e\u2011mail", "İstanbul istanbul ISTANBUL I\u0307stanbul", "ışık IŞIK",
        "οδός ΟΔΟΣ οδος", "самолёты САМОЛЕТЫ самоле\u0308ты", "вода вода\u0301", "informa\u021Bii informa\u0163ii INFORMA\u021AII",
        "Việt Vie\u0302\u0323t", "كتاب کتاب كِتَاب كتـاب \uFEDB\uFE98\uFE8E\uFE8F", "أحمد احمد", "علي علی على", "مدرسة مدرسه",
        "2024 ２０２４ ٢٠٢٤ ۲۰۲۴", "שלום שָׁלוֹם", "データ ﾃﾞｰﾀ テ\u3099ータ", "文化 \u2F42化", "葛城 葛\U000E0100城",
        "한 \u1112\u1161\u11AB", "ทำงาน ท\u0E4D\u0E32งาน", "\u095Bरा ज\u093Cरा", "T恤 t恤 Ｔ恤", "H₂O h2o", "\u10D0\u10D1 \u1C90\u1C91",
    }.Select(spellings => spellings.Split(' '))];

    private static readonly Func<string, string>[] s_respellings =
    [
        text => text,
        text => Normalizer2.NFDInstance.Normalize(text),
        text => UChar.ToUpper(CultureInfo.InvariantCulture, text),
        text => string.Concat(text.Select(c => c is > ' ' and <= '~' ? (char)(c + 0xFEE0) : c)),
        text => string.Join('\u00AD', text.EnumerateRunes()),
        text => text.Replace(" ", "\u00A0\r\n", StringComparison.Ordinal),
    ];

    public static TheoryData<string> Tokenizers =>
        ["'standard'", "'whitespace'", "'icu'", "'jieba'", "{'type':'jieba','mode':'exact','hmm':false}"];

    [Theory]
    [MemberData(nameof(Tokenizers))]
    public void Spellings_of_a_word_have_the_same_tokens_in_every_language(string tokenizer)
    {
        var stemmers = AnalyzerComponents.StopLists.Select(list => list.Trim('_'))
            .Concat(["arabic", "greek", "romanian", "tamil", "turkish"]).Select(name => $",{{'type':'stemmer','language':'{name}'}}");
        foreach (var filter in stemmers.Append("").Append(",'asciifolding'"))
        {
            var analyzer = Analyzer($"{{'tokenizer':{tokenizer},'filter':['lowercase'{filter}]}}");
            Assert.All(s_words, spellings => Assert.NotEmpty(Assert.Single(spellings.Select(analyzer.Join).Distinct())));
        }
    }

    [Theory]
    [MemberData(nameof(Tokenizers))]
    public void Offsets_refer_to_the_original_text(string tokenizer)
    {
        const string Before = "\uFB03 e\u0301\u00AD 𠮷 ";
        var analyzer = Analyzer($"{{'tokenizer':{tokenizer},'filter':['lowercase']}}");
        Assert.All(s_words.SelectMany(spellings => spellings), word =>
        {
            var text = $"{Before}{word} ß";
            var found = analyzer.Analyze(text).Where(token => analyzer.Tokens(word).Contains(token.Text)).ToList();
            Assert.Equal(word.TrimStart('\uFEFF'), text[found.Min(t => t.Start)..found.Max(t => t.Start + t.Length)]);
        });
    }

    /// <summary>MINIMILVUS_TEXTS names a folder with more text in .md files.</summary>
    [Theory]
    [MemberData(nameof(Tokenizers))]
    [Trait("Speed", "Slow")]
    public void Phrase_from_a_text_is_found_however_either_is_spelled(string tokenizer)
    {
        var lines = Environment.GetEnvironmentVariable("MINIMILVUS_TEXTS") is { } folder
            ? Directory.EnumerateFiles(folder, "*.md", SearchOption.AllDirectories).SelectMany(File.ReadLines)
            : Enumerable.Repeat(Prose, 50).SelectMany(text => text.Split('\n'));
        var random = new Random(1);
        foreach (var filters in new[] { "", ",'removepunct','stop',{'type':'stemmer','language':'english'},'asciifolding'" })
        {
            var analyzer = Analyzer($"{{'tokenizer':{tokenizer},'filter':['lowercase'{filters}]}}");
            Assert.All(lines, line =>
            {
                var words = analyzer.Analyze(line).Where(t => t.Text.Any(char.IsLetterOrDigit)).ToList();
                foreach (var run in words.Chunk(random.Next(1, 6)).OrderBy(_ => random.Next()).Take(4))
                {
                    var phrase = Respell(line[run.Min(t => t.Start)..run.Max(t => t.Start + t.Length)]);
                    Assert.True(HasPhrase(analyzer, Respell(line), phrase), phrase);
                }
            });
        }

        string Respell(string text) => s_respellings[random.Next(s_respellings.Length)](text);
    }

    [Theory]
    [InlineData("running dogs", "run dog", 0, true)]
    [InlineData("red,  fox", "red fox", 0, true)]
    [InlineData("catch the fox", "catch a fox", 0, true)]
    [InlineData("catch the fox", "catch fox", 0, false)]
    [InlineData("red sleepy fox", "red fox", 1, true)]
    [InlineData("fox red", "red fox", 1, false)]
    [InlineData("中华人民共和国", "人民共和国", 0, true)]
    [InlineData("研究生命起源", "研究生", 0, true)]
    [InlineData("东北，京城", "北京", 9, false)]
    [InlineData("北京的历史", "北京历史", 0, false)]
    [InlineData("北京的历史", "北京 历史", 1, true)]
    [InlineData("过了15年", "5年", 0, false)]
    public void Phrases_do_not_depend_on_word_length_or_segmentation(string text, string phrase, int slop, bool isMatch) =>
        Assert.All(["icu", "jieba"], tokenizer => Assert.Equal(isMatch, HasPhrase(
            Analyzer($"{{'tokenizer':'{tokenizer}','filter':['stop',{{'type':'stemmer','language':'english'}}]}}"), text, phrase, slop)));

    [Theory]
    [InlineData("", "Grüße İzmir ΟΔΌΣ ёж й Java™ 1½ ș أَ a\u200Bb", "grüsse|izmir|οδοσ|еж|й|java|1½|ş|ا|a|b")]
    [InlineData("{'tokenizer':'whitespace'}", "Ｃafe\u0301\u00A0It’s", "Café|It's")]
    [InlineData("{'tokenizer':'icu'}", "ฉันทำงาน", "ฉัน|ทำงาน")]
    [InlineData("{'type':'chinese'}", "Müller的数据库，ｖ２.５", "Müller|的|数据|据库|数据库|v2.5")]
    [InlineData("{'filter':['asciifolding']}", "Ọ\u0300yọ\u0301", "oyo")]
    [InlineData("{'stop_words':['_german_','_russian_','CAFE\u0301']}", "daß DASS fu\u0308r её café x", "x")]
    [InlineData("{'filter':['asciifolding'],'stop_words':['_german_']}", "für x", "x")]
    [InlineData("{'tokenizer':'standard','stop_words':['The']}", "The the", "the")]
    [InlineData("{'filter':[{'type':'decompounder','word_list':['Fuß','ball']}]}", "FUSSBALL", "fuss|ball")]
    [InlineData("{'tokenizer':{'type':'jieba','dict':['ＡＩ芯片','AI']},'filter':['lowercase']}", "Ai芯片said", "ai|ai芯片|said")]
    [InlineData("{'tokenizer':'jieba','filter':['lowercase']}", "t恤web超", "t恤|web|超")]
    [InlineData("{'filter':[{'type':'stemmer','language':'turkish'}]}", "KİTAPLARI kitaptaki KIZLAR EVLERINDEN", "kitap|kitap|kiz|ev")]
    [InlineData("{'filter':[{'type':'stemmer','language':'romanian'}]}", "informa\u021Bii informa\u021Bie", "inform|inform")]
    [InlineData("{'tokenizer':'whitespace','filter':['removepunct']}", "don’t 3.5 20％ % b, ...", "don't|3.5|20%")]
    public void Analyzers_and_word_lists_produce_these_tokens(string parameters, string text, string tokens) =>
        Assert.Equal(tokens, Analyzer(parameters).Join(text));

    [Theory]
    [InlineData("the report² says", "report")]
    [InlineData("①2020 rose", "2020")]
    [InlineData("50㎏", "50 kg")]
    [InlineData("1990–2000", "2000")]
    [InlineData("COVID\u201119", "covid")]
    [InlineData("کتاب\u200Cها", "کتاب")]
    [InlineData("می\u200Cروم", "می روم")]
    public void Normalization_does_not_join_a_word_to_its_neighbor(string text, string phrase) => Assert.All(["standard", "icu", "jieba"],
        tokenizer => Assert.True(HasPhrase(Analyzer($"{{'tokenizer':'{tokenizer}','filter':['lowercase']}}"), text, phrase)));

    [Theory]
    [InlineData("parti partiler partide partiye")]
    [InlineData("cami camiye")]
    [InlineData("vali valiye")]
    public void Forms_of_a_Turkish_loanword_share_a_stem(string forms) =>
        Assert.Single(Analyzer("{'filter':[{'type':'stemmer','language':'turkish'}]}").Tokens(forms).Distinct());

    [Fact]
    [Trait("Speed", "Slow")]
    public void Every_character_has_the_tokens_of_its_decomposition()
    {
        var analyzer = Analyzer("{'tokenizer':'whitespace','filter':['lowercase']}");
        Assert.All(Enumerable.Range(0, 0x20000).Where(System.Text.Rune.IsValid).Select(c => $"a{char.ConvertFromUtf32(c)}"),
            text => Assert.Equal(analyzer.Join(text), analyzer.Join(Normalizer2.NFDInstance.Normalize(text))));
    }

    /// <summary>Also checks that an index without positions would not have excluded a matching row.</summary>
    private static bool HasPhrase(TextAnalyzer analyzer, string text, string phrase, int slop = 0)
    {
        var query = TextQuery.Phrase(analyzer, phrase, slop);
        var isMatch = query.IsMatch(text);
        var terms = analyzer.Tokens(text).Concat(analyzer.Phrases?.CharacterTerms(text) ?? []);
        Assert.False(isMatch && query.Tokens.Select(t => t.Token).Except(terms).Any());
        return isMatch;
    }
}
