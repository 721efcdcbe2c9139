using System.Collections.Immutable;
using MiniMilvus.Analysis;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Texts;
using MiniMilvus.Rag.Reading;

namespace MiniMilvus.Rag.Language;

/// <summary>A language and the database's analyzer for it. It runs in this process, so search and ranking use the same terms.</summary>
internal sealed class TextLanguage
{
    // The built-in English stop list has no pronouns, auxiliary verbs or question words, and there is no Chinese list.
    private const string EnglishStopWords =
        "a an the is are was were be been being am do does did done doing have has had having i me my we our us you your he him his she "
        + "her it its they them their this that these those what which who whom whose when where why how and or but if then than so of "
        + "in on at by for with about against between into through during before after above below to from up down out off over under "
        + "again there here all any both each few more most other some such no nor not only own same too very can could will would "
        + "shall should might must just also get got gets now s t m re ve ll d don one much many as";

    private const string ChineseStopWords =
        "的 了 是 在 和 与 有 被 为 吗 呢 什么 时候 谁 哪 哪个 哪些 哪里 哪种 哪一 多少 几 为什么 怎么 怎样 如何 何时";

    private readonly Lazy<TextAnalyzer> _terms;
    private readonly Lazy<TextAnalyzer> _withoutStopWords;

    private TextLanguage(string name, string tokenizer, string stopWords, string? stemmer)
    {
        Name = name;
        var stop = $$"""{"type": "stop", "stop_words": ["{{stopWords.Replace(" ", "\", \"", StringComparison.Ordinal)}}"]}""";
        var stem = stemmer is null ? "" : $$""", {"type": "stemmer", "language": "{{stemmer}}"}""";
        _terms = new(() => Analyzer(tokenizer, $""" "removepunct", "lowercase", {stop}{stem}, "asciifolding" """));
        _withoutStopWords = new(() => Analyzer("whitespace", stop));
    }

    public static TextLanguage English { get; } = new("English", "standard", EnglishStopWords, "english");

    public static TextLanguage German { get; } = Snowball("German");

    public static TextLanguage Chinese { get; } = new("Chinese", "jieba", ChineseStopWords, stemmer: null);

    /// <summary>Any language without an analyzer of its own: Unicode word boundaries and no stemming.</summary>
    public static TextLanguage Other { get; } = new("this language", "icu", EnglishStopWords, stemmer: null);

    /// <summary>The languages that stop words identify.</summary>
    public static ImmutableArray<TextLanguage> WithStopWords { get; } =
    [
        English, German,
        .. "Spanish French Italian Portuguese Dutch Swedish Danish Norwegian Finnish Hungarian Russian".Split(' ').Select(Snowball),
    ];

    public string Name { get; }

    /// <summary>The stems of a text, in order and without stop words.</summary>
    public string[] Terms(string text) => [.. _terms.Value.Analyze(text).Where(t => !IsAccentedStopWord(text, t)).Select(t => t.Text)];

    /// <summary>The tokens of a text that have one of the given stems.</summary>
    public IEnumerable<TextToken> Find(string text, string[] terms) => _terms.Value.Analyze(text).Where(t => terms.Contains(t.Text));

    /// <summary>
    /// The terms for full-text search. A short question or a table may be taken for English, so each word also appears with its English
    /// stem; it then matches whichever side was misjudged.
    /// </summary>
    public IEnumerable<string> SearchTerms(string text)
    {
        var terms = Terms(text);
        var english = English._terms.Value.Analyze(text).Where(t => !IsStopWord(text.Substring(t.Start, t.Length))).Select(t => t.Text);
        return this == English || this == Chinese ? terms : terms.Concat(english.Except(terms));
    }

    public bool IsStopWord(string word) =>
        !_withoutStopWords.Value.Analyze(word.ToLowerInvariant()).Any() || !_withoutStopWords.Value.Analyze(Letters.Fold(word)).Any();

    // Spanish question words are stop words with an accent: "cuándo", "quién".
    private bool IsAccentedStopWord(string text, TextToken token) =>
        !System.Text.Ascii.IsValid(text.AsSpan(token.Start, token.Length)) && IsStopWord(text.Substring(token.Start, token.Length));

    private static TextLanguage Snowball(string name) =>
        new(name, "standard", $"_{name.ToLowerInvariant()}_", name.ToLowerInvariant());

    private static TextAnalyzer Analyzer(string tokenizer, string filters) => FieldAnalyzers.DefaultOf(new FieldSchema
    {
        Id = default, Name = "text", Type = DataType.VarChar, AnalyzerVersion = AnalyzerVersions.Second, // Stored terms depend on it.
        TypeParams = ImmutableSortedDictionary<string, string>.Empty
            .Add("analyzer_params", $$"""{"tokenizer": "{{tokenizer}}", "filter": [{{filters}}]}"""),
    });
}
