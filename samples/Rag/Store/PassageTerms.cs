using System.Text;
using System.Text.RegularExpressions;
using MiniMilvus.Rag.Language;
using MiniMilvus.Rag.Passages;

namespace MiniMilvus.Rag.Store;

/// <summary>The terms by which full-text search finds a passage.</summary>
internal static partial class PassageTerms
{
    private const int CharsMax = PassageSchema.TextBytesMax / 3;

    /// <summary>The stems of the headings and the text, and any further ones of the path, separated by spaces.</summary>
    public static string Of(string path, Passage passage)
    {
        var language = LanguageDetector.Detect(passage.CleanText.Length > 0 ? passage.CleanText : passage.Text) ?? TextLanguage.English;
        var text = Base64().Replace(passage.KeywordText(), " ");
        // A pasted image fills many passages, and each would be found by the name of its file.
        var isNamed = passage.CleanText.Length > 0 || passage.Ordinal == 0 || text.Length > passage.Text.Length / 2;
        var own = language.SearchTerms(isNamed ? $"{passage.Heading}\n{text}" : text).ToList();
        var terms = string.Join(' ', OfPath(isNamed ? path : "").Except(own).Concat(own));
        return terms.Length <= CharsMax ? terms : terms[..Math.Max(0, terms.LastIndexOf(' ', CharsMax))];
    }

    /// <summary>Each name counts both whole and split at punctuation, because an analyzer may take "tax_2024.md" for one word.</summary>
    public static IEnumerable<string> OfPath(string path) => path.Split('/', StringSplitOptions.RemoveEmptyEntries).SelectMany(name =>
        ((Ascii.IsValid(name) ? null : LanguageDetector.Detect(name)) ?? TextLanguage.English)
            .SearchTerms($"{name} {name.Replace('_', ' ').Replace('.', ' ')}"));

    public static string FolderOf(string path) => path[..Math.Max(0, path.LastIndexOf('/'))];

    [GeneratedRegex("[A-Za-z0-9+/]{200,}")]
    private static partial Regex Base64();
}
