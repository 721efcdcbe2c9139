using System.Text;
using Lucene.Net.Analysis.Miscellaneous;
using MiniMilvus.Analysis.Normalization;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Analysis.Filters;

/// <summary>Changes, removes or splits the tokens of one word. The result is cached, so it must depend on nothing else.</summary>
internal delegate void TokenFilter(List<string> tokens);

/// <summary>The supported token filters.</summary>
internal static class FilterTable
{
    public static ComponentTable<TokenFilter> Components { get; } = new(
        "filter",
        new("lowercase", [], (_, context) => Lowercase(context)),
        new("asciifolding", [], (_, context) => Map(context.AddFolding(context.Normalizes ? FoldWithMarks : FoldToAscii)))
        {
            Package = OptionalPackage.Languages,
        },
        new("alphanumonly", [], (_, _) => Keep(token => token.All(char.IsAsciiLetterOrDigit))),
        new("cncharonly", [], (_, _) => Keep(token => token.EnumerateRunes().Any(IsHan))),
        new("cnalphanumonly", [], (_, _) => Keep(token => token.Any(char.IsAsciiLetterOrDigit) || token.EnumerateRunes().Any(IsHan))),
        new("removepunct", [], (_, context) => Keep(token => !HasPunctuation(token) || (context.Normalizes && IsOneWord(token)))),
        new("length", ["max"], (options, _) => Length(options.Get("max").AsCount())),
        new("stop", ["stop_words"], (options, context) => Stop(options.Find("stop_words"), context)),
        new("stemmer", ["language"], (options, context) => Map(Stemmers.Of(options.Get("language"), context)))
        {
            Package = OptionalPackage.Languages,
        },
        new("decompounder", ["word_list"], (options, context) => new Decompounder(options.Get("word_list"), context).Filter));

    /// <param name="words">Null selects the English list.</param>
    public static TokenFilter Stop(AnalyzerOptions? words, AnalyzerContext context)
    {
        var stopWords = (words is null ? StopWords.English : StopWords.Of(words)).Select(context.Respell).ToHashSet();
        return Keep(token => !stopWords.Contains(token));
    }

    private static TokenFilter Lowercase(AnalyzerContext context)
    {
        context.IgnoresCase = context.Normalizes;
        return Map(context.AddFolding(context.Normalizes ? Spellings.CaseFolded.Apply : ToLower));
    }

    private static TokenFilter Length(long bytesMax) => Keep(token => Encoding.UTF8.GetByteCount(token) <= bytesMax);

    private static TokenFilter Keep(Func<string, bool> isKept)
    {
        Predicate<string> isRemoved = token => !isKept(token);
        return tokens => tokens.RemoveAll(isRemoved);
    }

    private static TokenFilter Map(Func<string, string> map) => tokens =>
    {
        for (var i = 0; i < tokens.Count; i++)
        {
            tokens[i] = map(tokens[i]);
        }

        tokens.RemoveAll(token => token.Length == 0);
    };

    private static bool HasPunctuation(string token) => token.EnumerateRunes().Any(r => Rune.IsPunctuation(r) || Rune.IsWhiteSpace(r));

    /// <summary>A word or number with punctuation of its own, such as "don't", "3.5" or "20%".</summary>
    private static bool IsOneWord(string token) =>
        char.IsLetterOrDigit(token[0]) && (char.IsLetterOrDigit(token[^1]) || token[^1] == '%');

    /// <summary>Unicode maps the dotted capital I to two characters. .NET leaves it unchanged.</summary>
    private static string ToLower(string token) => token.ToLowerInvariant().Replace("\u0130", "i\u0307", StringComparison.Ordinal);

    /// <summary>Also removes accents that have no precomposed form.</summary>
    private static string FoldWithMarks(string token) =>
        Ascii.IsValid(token) ? token : string.Concat(FoldToAscii(token).Where(c => c is < '\u0300' or > '\u036F'));

    private static string FoldToAscii(string token)
    {
        var folded = new char[4 * token.Length]; // One character folds to at most four.
        return new string(folded, 0, ASCIIFoldingFilter.FoldToASCII(token.ToCharArray(), 0, folded, 0, token.Length));
    }

    /// <summary>The Unicode script Han, for which .NET has no property.</summary>
    private static bool IsHan(Rune rune) => rune.Value is (>= 0x2E80 and <= 0x2FD5) or 0x3005 or 0x3007 or (>= 0x3021 and <= 0x3029)
        or (>= 0x3038 and <= 0x303B) or (>= 0x3400 and <= 0x4DBF) or (>= 0x4E00 and <= 0x9FFF) or (>= 0xF900 and <= 0xFAD9)
        or (>= 0x20000 and <= 0x323AF);
}
