using MiniMilvus.Core.Texts;

namespace MiniMilvus.Analysis.Tests;

/// <summary>Pins the output of analyzer version 2. Stored rows depend on it, so a difference here requires a new version.</summary>
public sealed class TokenTests
{
    [Theory]
    [InlineData("", "Grüße, İzmir! e-mail", "grüße|i\u0307zmir|e|mail")]
    [InlineData("{'type':'standard','stop_words':['of']}", "The end OF it", "the|end|it")]
    [InlineData("{'type':'english'}", "The news of its skies came quickly", "news|sky|came|quick")]
    [InlineData("{'type':'english','stop_words':['run']}", "running dogs", "dog")]
    [InlineData("{'type':'english','tokenizer':'standard','filter':['asciifolding']}", "Cafés", "cafe")]
    [InlineData("{'type':'chinese'}", "Milvus 是一个高性能、可扩展的向量数据库！", "Milvus|是|一个|高性|性能|高性能|可|扩展|的|向量|数据|据库|数据库")]
    [InlineData("{'tokenizer':'whitespace'}", "Keep-It \tas\u00A0is.", "Keep-It|as\u00A0is.")]
    [InlineData("{'tokenizer':'icu'}", "Привет!  Как дела?", "Привет|!|  |Как| |дела|?")]
    [InlineData("{'tokenizer':'icu'}", "ພາສາລາວງ່າຍ ខ្ញុំស្រលាញ់អ្នក", "ພາສາ|ລາວ|ງ່າຍ| |ខ្ញុំ|ស្រលាញ់|អ្នក")]
    [InlineData("{'tokenizer':'icu'}", "ကျွန်တော်ကျောင်းသွားမယ် 한국어 コーヒーを", "ကျွန်တော်|ကျောင်း|သွား|မယ်| |한국어| |コーヒー|を")]
    [InlineData("{'tokenizer':{'type':'icu'},'filter':['removepunct']}", "東京で寿司。 ภาษาไทย", "東京|で|寿司|ภาษา|ไทย")]
    public void Analyzers_and_tokenizers_produce_these_tokens(string parameters, string text, string tokens) =>
        Assert.Equal(tokens, Analyzer(parameters).Join(text));

    [Theory]
    [InlineData("", "中国科学院，v2.5\r\n𠮷😀", "中国|科学|学院|科学院|中国科学院|，|v2.5|\r\n|𠮷|😀")]
    [InlineData(",'mode':'exact'", "他来到了网易杭研大厦", "他|来到|了|网易|杭研|大厦")]
    [InlineData(",'mode':'exact','hmm':false", "他来到了网易杭研大厦", "他|来到|了|网易|杭|研|大厦")]
    [InlineData(",'mode':'exact','hmm':false,'dict':['结巴分词器']", "milvus结巴分词器中文测试", "milvus|结巴分词器|中|文|测|试")]
    [InlineData(",'hmm':false,'dict':['_default_','','结巴分词器']", "结巴分词器中文测试", "结巴|分词|分词器|结巴分词器|中文|测试")]
    [InlineData(",'dict':[],'hmm':false,'not_in_milvus':1", "中文", "中|文")]
    public void Jieba_applies_its_options(string options, string text, string tokens) =>
        Assert.Equal(tokens, Analyzer($"{{'tokenizer':{{'type':'jieba'{options}}}}}").Join(text));

    [Fact]
    public void Custom_words_do_not_leak_into_other_analyzers()
    {
        Assert.Equal("向量数据库", Analyzer("{'tokenizer':{'type':'jieba','mode':'exact','dict':['_default_','向量数据库']}}").Join("向量数据库"));
        Assert.Equal("向量|数据库", Analyzer("{'tokenizer':{'type':'jieba','mode':'exact'}}").Join("向量数据库"));
    }

    [Theory]
    [InlineData("'asciifolding'", "Café Straße Æon 北京", "Cafe|Strasse|AEon|北京")]
    [InlineData("'alphanumonly'", "a1 café x-y B", "a1|B")]
    [InlineData("'cncharonly'", "北京 a 京a の", "北京|京a")]
    [InlineData("'cnalphanumonly'", "北京 a! ， да 7", "北京|a!|7")]
    [InlineData("'removepunct'", "a b, 。 c+d", "a|c+d")]
    [InlineData("{'type':'length','max':4}", "four fives café né", "four|né")]
    [InlineData("{'type':'stop'}", "the The end", "The|end")]
    [InlineData("{'type':'stop','stop_words':[]}", "the end", "the|end")]
    [InlineData("{'type':'stop','stop_words':['_german_','_french_','x']}", "für les x été the", "été|the")]
    [InlineData("{'type':'decompounder','word_list':['dampf','schi','schiff','fahrt']}", "dampfschifffahrt dampfer",
        "dampf|schiff|fahrt|dampfer")]
    [InlineData("{'type':'stemmer','language':'English'},'lowercase'", "RUNNING running", "running|run")]
    public void Filters_apply_in_order(string filters, string text, string tokens) =>
        Assert.Equal(tokens, Analyzer($"{{'tokenizer':'whitespace','filter':[{filters}]}}").Join(text));

    /// <summary>Except for Arabic, the expected stems are the output of Snowball 2.2.</summary>
    [Theory]
    [InlineData("arabic", "الكتاب والمعلمون", "كتاب|معلم")]
    [InlineData("danish", "hundene bøgerne", "hund|bøg")]
    [InlineData("dutch", "katten lichamelijke", "kat|licham")]
    [InlineData("english", "quickly news skies generously", "quick|news|sky|generous")]
    [InlineData("finnish", "taloissa aarteeseen", "talo|aart")]
    [InlineData("french", "chevaux continuellement", "cheval|continuel")]
    [InlineData("german", "katzen häuser ergebnisse ergebnis", "katz|haus|ergebnis|ergebnis")]
    [InlineData("greek", "ανθρώπων άνθρωπος", "ανθρωπ|ανθρωπ")]
    [InlineData("hungarian", "házakban akikről", "ház|ak")]
    [InlineData("italian", "gatti abbandonata", "gatt|abbandon")]
    [InlineData("norwegian", "bøkene hundene", "bøk|hund")]
    [InlineData("portuguese", "evolução evoluções tecnologia gatos", "evolu|evolu|tecnolog|gat")]
    [InlineData("romanian", "copiilor frumoasele", "cop|frumoas")]
    [InlineData("russian", "книгами красивая", "книг|красив")]
    [InlineData("spanish", "corriendo canciones", "corr|cancion")]
    [InlineData("swedish", "flickorna hundarna", "flick|hund")]
    [InlineData("tamil", "மரங்கள் புத்தகங்களில் படித்தான் அவ்வூரில்", "மரங்|புத்தகம்|படி|ஊர்")]
    [InlineData("turkish", "kitapları evlerinden", "kitap|ev")]
    public void Stemmers_produce_these_stems(string language, string text, string stems) =>
        Assert.Equal(stems, Analyzer($"{{'tokenizer':'standard','filter':[{{'type':'stemmer','language':'{language}'}}]}}").Join(text));

    [Fact]
    public void Every_stop_list_removes_a_word_of_its_language()
    {
        string[] words = ["og", "het", "the", "tällä", "avec", "und", "hogy", "della", "ikkje", "não", "что", "pero", "sitt"];
        Assert.Equal(words.Length, AnalyzerComponents.StopLists.Count());
        Assert.All(AnalyzerComponents.StopLists.Zip(words), pair =>
            Assert.Equal("milvus", Analyzer($"{{'stop_words':['{pair.First}']}}").Join($"{pair.Second} milvus")));
    }

    [Theory]
    [InlineData("{'type':'chinese'}", "我们在北京大学学习数据库", "北京大学", true)]
    [InlineData("{'type':'chinese'}", "学习中华人民共和国", "学习中华人民共和国", true)]
    [InlineData("{'type':'chinese'}", "我们在北京大学学习数据库", "北京学习", false)]
    [InlineData("{'tokenizer':'icu'}", "東京で寿司を食べる", "寿司を", true)]
    [InlineData("{'tokenizer':'icu'}", "東京で寿司を食べる", "寿司で", false)]
    [InlineData("{'filter':[{'type':'decompounder','word_list':['dampf','schiff']}]}", "ein dampfschiff fährt", "schiff fährt", true)]
    public void Phrases_match_with_overlapping_tokens(string parameters, string text, string phrase, bool isMatch) =>
        Assert.Equal(isMatch, TextQuery.Phrase(Analyzer(parameters), phrase, 0).IsMatch(text));

    [Theory]
    [InlineData("'icu'")]
    [InlineData("{'type':'jieba','mode':'exact'}")]
    [InlineData("{'type':'jieba','mode':'exact','hmm':false,'dict':['𠮷野家']}")]
    public void Tokens_cover_random_text_without_splitting_a_character(string tokenizer)
    {
        string[] pieces = ["北京", "的", "杭", "龘", "𠮷", "野家", "a", "7", ".", "%", "-", " ", "\r\n", "😀", "ภา", "ー", "\u0301", "㐀"];
        var (analyzer, random) = (Analyzer($"{{'tokenizer':{tokenizer}}}"), new Random(1));
        for (var i = 0; i < 500; i++)
        {
            var text = string.Concat(random.GetItems(pieces, random.Next(12)));
            var tokens = analyzer.Analyze(text).ToList();
            Assert.Equal(text, string.Concat(tokens.Select(t => t.Text)));
            Assert.All(tokens, t => Assert.Equal(t.Text, text.Substring(t.Start, t.Length)));
            Assert.DoesNotContain(tokens, t => char.IsLowSurrogate(t.Text[0]));
        }
    }

    [Fact]
    public void Analyzers_are_thread_safe()
    {
        var analyzer = Analyzer("{'tokenizer':'icu','filter':[{'type':'stemmer','language':'finnish'}]}");
        var texts = Enumerable.Range(0, 2000).Select(i => $"taloissa {i} aarteeseen 東京で寿司").ToList();
        Assert.Equal(texts.Select(analyzer.Join), texts.AsParallel().AsOrdered().Select(analyzer.Join));
    }

    private static TextAnalyzer Analyzer(string parameters) =>
        FieldAnalyzers.DefaultOf(Fields.Text(parameters, version: AnalyzerVersions.Second));
}
