using MiniMilvus.Rag.Language;
using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Answering;

/// <summary>A question with its language, which decides how sentences are ranked.</summary>
internal sealed record Question(string Text, TextLanguage Language, Scoring Scoring)
{
    private const int DetectedPassagesMax = 5;

    public string[] Terms { get; } = Language.Terms(Text);

    /// <param name="found">Best first. A question that is too short to identify is taken to be in their language.</param>
    /// <param name="isBuiltIn">Whether the built-in model embeds the texts.</param>
    public static Question Of(string text, IEnumerable<StoredPassage> found, bool isBuiltIn)
    {
        var documents = LanguageDetector.Detect(string.Join('\n', found.Take(DetectedPassagesMax).Select(p => p.Passage.CleanText)));
        var language = LanguageDetector.Detect(text, documents) ?? documents ?? TextLanguage.English;
        // German reaches the English models through a glossary.
        var isKnown = language == TextLanguage.English || language == TextLanguage.German;
        return new Question(text, language, isKnown ? Scoring.Models : isBuiltIn ? Scoring.Words : Scoring.Endpoint);
    }

    /// <summary>The query text for full-text search.</summary>
    public static string SearchTextOf(string text) =>
        string.Join(' ', (LanguageDetector.Detect(text) ?? TextLanguage.English).SearchTerms(text).Distinct(StringComparer.Ordinal));
}
