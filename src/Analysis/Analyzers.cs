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

        var cache = new WordCache($"{version} {options.Json}", word => Filter(word, pipeline));
        var isStandard = tokenizer.IsText && tokenizer.AsText() == "standard" && pipeline.Count == 1 && context.IgnoresCase;
        if (version >= AnalyzerVersions.Fourth && options.Find("type") is null && options.Find("tokenizer") is null)
        {
            var all = ByGrams(Grams.All);
            return new TextAnalyzer(all.Analyze)
            {
                Hashes = all.Hashes,
                IsStandard = isStandard,
                ForIndexing = new TextAnalyzer(text => all.Analyze(text).Select(GramTokenizer.WithPhrasePosition)),
                ForRanking = ByGrams(Grams.PairsAndLonger),
                ForMatching = ByGrams(Grams.Longest),
                Phrases = new PhraseRules(ByGrams(Grams.Single), CharacterTerms: _ => [], Literal: text => text),
            };
        }

        var tokenize = TokenizerTable.Components.Create(tokenizer, context);
        if (context is not { Normalizes: true, UsesDictionary: true })
        {
            return new TextAnalyzer(text => Analyze(text, tokenize)) { Hashes = text => Hashes(text, tokenize), IsStandard = isStandard };
        }

        var renumbered = new TextAnalyzer(text => Analyze(text, normalized => DictionaryPhrases.Renumber(normalized, tokenize)));
        var words = new TextAnalyzer(text => renumbered.Analyze(text).Where(token => token.Position != TextToken.NoPosition));
        return new TextAnalyzer(text => Analyze(text, tokenize))
        {
            Hashes = text => Hashes(text, tokenize),
            ForIndexing = renumbered,
            Phrases = new PhraseRules(words, DictionaryPhrases.CharacterTerms, text => DictionaryPhrases.Delimit(context.Respell(text))),
        };

        TextAnalyzer ByGrams(Grams grams)
        {
            Tokenizer split = normalized => GramTokenizer.Tokenize(normalized, grams);
            return new TextAnalyzer(text => Analyze(text, split)) { Hashes = text => Hashes(text, split), IsStandard = isStandard };
        }

        IEnumerable<TextToken> Analyze(string text, Tokenizer split)
        {
            var normalized = Normalize(text);
            return normalized.WithOriginalOffsets(cache.TokensOf(normalized.Text, split(normalized.Text)));
        }

        List<uint> Hashes(string text, Tokenizer split)
        {
            var normalized = Normalize(text).Text;
            return cache.HashesOf(normalized, split(normalized));
        }

        RewrittenText Normalize(string text) => context.Normalizes ? Spellings.Normalized.Rewrite(text) : new(text, Origins: null);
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
