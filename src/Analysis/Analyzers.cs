using MiniMilvus.Analysis.Filters;
using MiniMilvus.Analysis.Normalization;
using MiniMilvus.Analysis.Tokenizers;
using MiniMilvus.Core.Texts;

namespace MiniMilvus.Analysis;

/// <summary>Builds an analyzer from <c>analyzer_params</c>: normalization, a tokenizer, and filters in the given order.</summary>
internal static class Analyzers
{
    private const int FiltersMax = 100;

    private static readonly string[] s_options = ["tokenizer", "filter", "stop_words"];

    private static readonly Dictionary<string, (string Tokenizer, string Filters)> s_builtIn = new()
    {
        ["standard"] = ("standard", """["lowercase"]"""),
        ["english"] = ("standard", """["lowercase", {"type": "stemmer", "language": "english"}, "stop"]"""),
        ["chinese"] = ("jieba", """["cnalphanumonly"]"""),
    };

    public static IEnumerable<AnalyzerComponent> Describe() =>
        s_builtIn.Keys.Select(name => new AnalyzerComponent("analyzer", name, [.. s_options]));

    public static TextAnalyzer Create(AnalyzerOptions options, int version)
    {
        options.RejectOtherThan(["type", .. s_options]);
        var (tokenizer, filters) = Base(options);
        var context = new AnalyzerContext(version);
        var pipeline = filters.Concat(options.Find("filter")?.Items() ?? []).Take(FiltersMax + 1)
            .Select(filter => FilterTable.Components.Create(filter, context)).ToList();
        if (options.Find("stop_words") is { } stopWords)
        {
            pipeline.Add(FilterTable.Stop(stopWords, context));
        }

        if (pipeline.Count > FiltersMax)
        {
            throw options.Unexpected($"at most {FiltersMax} filters");
        }

        var definition = $"{version} {options.Json}";
        var cache = new WordCache(definition, word => Filter(word, pipeline));
        var isStandard = tokenizer.IsText && tokenizer.AsText() == "standard" && pipeline.Count == 1 && context.IgnoresCase;
        if (version >= AnalyzerVersions.Fourth && options.Find("type") is null && options.Find("tokenizer") is null)
        {
            var all = ByGrams(Grams.All);
            var ofPhrases = version >= AnalyzerVersions.Fifth ? Grams.SingleAndPairs : Grams.Single;
            return new TextAnalyzer(all.Analyze)
            {
                Feed = all.Feed,
                IsStandard = isStandard,
                ForIndexing = With(normalized => GramTokenizer.TokenizeForIndexing(normalized, ofPhrases)),
                ForRanking = ByGrams(Grams.PairsAndLonger),
                ForMatching = ByGrams(Grams.Longest),
                Phrases = new PhraseRules(ByGrams(Grams.Single), CharacterTerms: _ => [], Literal: text => text)
                {
                    WordsWithoutSlop = ByGrams(ofPhrases),
                },
            };
        }

        var tokenize = TokenizerTable.Components.Create(tokenizer, context);
        if (context is not { Normalizes: true, UsesDictionary: true })
        {
            return With(tokenize);
        }

        var renumbered = With(normalized => DictionaryPhrases.Renumber(normalized, tokenize));
        var words = new TextAnalyzer(text => renumbered.Analyze(text).Where(token => token.Position != TextToken.NoPosition));
        return new TextAnalyzer(text => Analyze(text, tokenize))
        {
            Feed = (text, sink) => Feed(text, tokenize, sink),
            ForIndexing = renumbered,
            Phrases = new PhraseRules(words, DictionaryPhrases.CharacterTerms, text => DictionaryPhrases.Delimit(context.Respell(text))),
        };

        TextAnalyzer ByGrams(Grams grams) => With(normalized => GramTokenizer.Tokenize(normalized, grams));

        TextAnalyzer With(Tokenizer split) =>
            new(text => Analyze(text, split)) { Feed = (text, sink) => Feed(text, split, sink), IsStandard = isStandard };

        IEnumerable<TextToken> Analyze(string text, Tokenizer split)
        {
            var normalized = Normalize(text);
            return normalized.WithOriginalOffsets(cache.TokensOf(normalized.Text, split(normalized.Text)));
        }

        void Feed(string text, Tokenizer split, ITokenSink sink)
        {
            var normalized = Normalize(text).Text;
            cache.Feed(normalized, split(normalized), sink);
        }

        RewrittenText Normalize(string text)
        {
            AnalysisEvents.Log.TextAnalyzed(definition, text.Length);
            return context.Normalizes ? Spellings.Normalized.Rewrite(text) : new(text, Origins: null);
        }
    }

    private static string[] Filter(string word, List<TokenFilter> pipeline)
    {
        List<string> tokens = [word];
        foreach (var filter in pipeline)
        {
            filter(tokens);
        }

        return [.. tokens];
    }

    /// <summary>The tokenizer, and the filters that a built-in analyzer applies before any given ones.</summary>
    private static (AnalyzerOptions Tokenizer, IEnumerable<AnalyzerOptions> Filters) Base(AnalyzerOptions options)
    {
        var (type, tokenizer) = (options.Find("type")?.AsText(), options.Find("tokenizer"));
        if (type is null && tokenizer is not null)
        {
            return (tokenizer, []);
        }

        type ??= "standard";
        if (!s_builtIn.TryGetValue(type, out var builtIn))
        {
            throw options.Unsupported("analyzer type", type, s_builtIn.Keys);
        }

        return tokenizer is null || (tokenizer.IsText && tokenizer.AsText() == builtIn.Tokenizer)
            ? (AnalyzerOptions.Parse($"\"{builtIn.Tokenizer}\"", type), AnalyzerOptions.Parse(builtIn.Filters, type).Items())
            : throw tokenizer.Unexpected($"\"{builtIn.Tokenizer}\", the tokenizer of the analyzer type {type}");
    }
}
