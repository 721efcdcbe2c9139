using System.Text.RegularExpressions;
using MiniMilvus.Rag.Reading;

namespace MiniMilvus.Rag.Language;

/// <summary>
/// Puts typing errors right: a word that nobody knows becomes one that is nearly spelled so, of the texts if they have it, else of everyday
/// language. "wich company repairs the lfit" asks for a lift.
/// </summary>
internal static partial class Spelling
{
    private const int WordMin = 4;

    /// <summary>Up to this length, another letter makes another word more often than an error: "wean" is not "weak".</summary>
    private const int ShortMax = 5;

    /// <summary>From this length on, two letters may be wrong.</summary>
    private const int LongMin = 8;

    /// <summary>Words of questions that texts may not have.</summary>
    private static readonly string[] Asking = "often which what when where while there does much many long".Split(' ');

    // A letter that is missing, too many or swapped is likelier than a wrong one: "wher" is "where" and not "when".
    private const int Slip = 2;
    private const int WrongLetter = 3;

    /// <param name="texts">Those that may answer the question.</param>
    public static string Correct(string question, IEnumerable<string> texts)
    {
        var isGerman = GermanGlossary.IsGerman(question);
        var said = new Lazy<HashSet<string>>(() => [.. texts.SelectMany(t => Word().Matches(t)).Select(m => m.Value)]);
        return Word().Replace(question, match =>
        {
            var word = Letters.Fold(match.Value);
            if (word is "whats" or "wheres" or "whens")
            {
                return match.Value[..^1];
            }
            if (word.Length < WordMin || KnownWords.Has(word) || (isGerman && GermanGlossary.Knows(match.Value)))
            {
                return match.Value;
            }
            var meant = Nearest(word, said.Value.Concat(Asking), word.Length >= LongMin ? 2 : 1)
                ?? Nearest(word, GermanGlossary.Everyday(isGerman), errors: 1);
            return meant is null || Letters.Fold(meant) == word ? match.Value : meant;
        });
    }

    private static string? Nearest(string word, IEnumerable<string> said, int errors)
    {
        var (nearest, least) = ((string?)null, (errors * (word.Length <= ShortMax ? Slip : WrongLetter)) + 1);
        foreach (var other in said)
        {
            // Hardly anybody mistypes the first letter, and other words begin with another one.
            if (Math.Abs(other.Length - word.Length) <= errors && Letters.Fold(other[0]) == word[0]
                && Distance(word, Letters.Fold(other)) is var distance && distance < least)
            {
                (nearest, least) = (other, distance);
            }
        }
        return nearest;
    }

    /// <summary>The letters that are missing, too many, wrong or swapped, by their weight.</summary>
    private static int Distance(string a, string b)
    {
        var rows = new int[a.Length + 1, b.Length + 1];
        for (var i = 0; i <= a.Length; i++)
        {
            for (var j = 0; j <= b.Length; j++)
            {
                rows[i, j] = i == 0 || j == 0 ? (i + j) * Slip : Math.Min(
                    Math.Min(rows[i - 1, j], rows[i, j - 1]) + Slip, rows[i - 1, j - 1] + (a[i - 1] == b[j - 1] ? 0 : WrongLetter));
                if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
                {
                    rows[i, j] = Math.Min(rows[i, j], rows[i - 2, j - 2] + Slip);
                }
            }
        }
        return rows[a.Length, b.Length];
    }

    [GeneratedRegex(@"(?<![\p{L}\d-])\p{L}+(?![\p{L}\d-])")]
    private static partial Regex Word();
}
