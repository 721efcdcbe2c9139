using System.Text;
using MiniMilvus.Rag.Language;
using MiniMilvus.Rag.Passages;

namespace MiniMilvus.Rag.Store;

/// <summary>The terms by which full-text search finds a passage.</summary>
internal static class PassageTerms
{
    private const int CharsMax = PassageSchema.TextBytesMax / 3;

    /// <summary>The stems of the headings and the text, and any further ones of the path, separated by spaces.</summary>
    public static string Of(string path, Passage passage)
    {
        var language = LanguageDetector.Detect(passage.CleanText.Length > 0 ? passage.CleanText : passage.Text) ?? TextLanguage.English;
        var own = language.SearchTerms($"{passage.Heading}\n{passage.KeywordText()}").ToList();
        var terms = string.Join(' ', OfPath(path).Except(own).Concat(own));
        return terms.Length <= CharsMax ? terms : terms[..Math.Max(0, terms.LastIndexOf(' ', CharsMax))];
    }

    /// <summary>Each name counts both whole and split at punctuation, because an analyzer may take "tax_2024.md" for one word.</summary>
    public static IEnumerable<string> OfPath(string path) => path.Split('/', StringSplitOptions.RemoveEmptyEntries).SelectMany(name =>
        ((Ascii.IsValid(name) ? null : LanguageDetector.Detect(name)) ?? TextLanguage.English)
            .SearchTerms($"{name} {name.Replace('_', ' ').Replace('.', ' ')}"));

    public static string FolderOf(string path) => path[..Math.Max(0, path.LastIndexOf('/'))];
}
