using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using MiniMilvus.Rag.Embedding;

namespace MiniMilvus.Rag.Language;

/// <summary>Identifies the language of a text by its script and its stop words.</summary>
internal static partial class LanguageDetector
{
    // Prose has 30 to 50% stop words. Fewer are often a coincidence: "van" in "van tyre pressure" is Dutch.
    private const double StopWordShareMin = 0.2;
    private const int StopWordsMin = 2;

    /// <summary>Fewer words than this do not show that a text is in a language without a stop list.</summary>
    private const int OtherWordsMin = 12;
    private const int CachedWordsMax = 30_000;

    // Running every language's analyzer on every word would dominate keyword indexing.
    private static readonly ConcurrentDictionary<string, TextLanguage[]> StopWordLanguages = new();

    /// <param name="expected">Wins unless another language has more stop words, because short texts fit several languages.</param>
    /// <returns>Null if the text gives no evidence, as keywords and most tables do.</returns>
    public static TextLanguage? Detect(string text, TextLanguage? expected = null)
    {
        var words = Word().Matches(text).Select(m => m.Value.ToLowerInvariant()).ToList();
        if (OtherScript().Count(text) > words.Count)
        {
            return Han().IsMatch(text) && !KanaOrHangul().IsMatch(text) ? TextLanguage.Chinese : TextLanguage.Other;
        }
        if (StopWordLanguages.Count > CachedWordsMax)
        {
            StopWordLanguages.Clear();
        }
        var counts = words.SelectMany(word => StopWordLanguages.GetOrAdd(
            word, static w => [.. TextLanguage.WithStopWords.Where(l => l.IsStopWord(w))])).CountBy(l => l).ToDictionary();
        var (best, count) = TextLanguage.WithStopWords.OrderByDescending(l => l == expected)
            .Select(l => (Language: l, Count: counts.GetValueOrDefault(l))).MaxBy(l => l.Count);
        // A language without a stop list cannot compete, so it takes more evidence to rule it out.
        if (count >= StopWordsMin && count >= (expected == TextLanguage.Other ? 2 : 1) * StopWordShareMin * words.Count)
        {
            return best;
        }
        // English tables and code have few stop words too, but the model's vocabulary has most of their words.
        return words.Count >= OtherWordsMin && words.Count(SentenceModel.Words.Contains) < words.Count / 3.0 ? TextLanguage.Other : null;
    }

    /// <summary>Whether a question and a passage are evidently in different languages.</summary>
    public static bool Differ(string question, string passage) =>
        Detect(passage, Detect(question)) is { } written && written != TextLanguage.Other // which may be a table of names
        && Detect(question, written) is { } asked && asked != written;

    // Latin and Cyrillic words that are not part of a code, such as "E12".
    [GeneratedRegex(@"(?<![\p{L}\d])(?>[\p{L}-[\u0370-\u03FF\u0530-\u1DFF\u1F00-\uFFFF]]+)(?!\d)")]
    private static partial Regex Word();

    [GeneratedRegex(@"[\p{L}-[\u0000-\u036F\u0400-\u052F\u1E00-\u1EFF]]")]
    private static partial Regex OtherScript();

    [GeneratedRegex(@"\p{IsCJKUnifiedIdeographs}")]
    private static partial Regex Han();

    [GeneratedRegex(@"[\p{IsHiragana}\p{IsKatakana}\p{IsHangulSyllables}-[・]]")]
    private static partial Regex KanaOrHangul();
}
