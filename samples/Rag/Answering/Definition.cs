using System.Text.RegularExpressions;

namespace MiniMilvus.Rag.Answering;

/// <summary>
/// Finds what answers "What is a timetick?": "A timetick is the …", or the table's row that begins with that word. Such a question is near
/// to everything that has the word, and the models don't tell which of them explains it.
/// </summary>
internal static partial class Definition
{
    /// <param name="question">In English.</param>
    /// <returns>What the sentence, in English, looks like; null for other questions.</returns>
    public static Regex? For(string question)
    {
        if (Asking().Match(question) is not { Success: true } match)
        {
            return null;
        }
        var term = Regex.Escape(match.Groups["term"].Value);
        return new Regex(
            $@"^((an?|the) )?{term} (means|stands for|(is|are) (an?|the))\b|^[^:;]+: {term}[^\w;]*;",
            RegexOptions.IgnoreCase | RegexOptions.CultureInvariant);
    }

    [GeneratedRegex(@"(?i)^\W*what('s| is| are)( an?| the)? (?<term>[\w-]+( [\w-]+){0,2})\W*$")]
    private static partial Regex Asking();
}
