using System.Text.RegularExpressions;

namespace MiniMilvus.Rag.Reading;

/// <summary>
/// The separator of a CSV file, and the lines of prose above its table. CsvHelper's detection lets every line vote, so titles and
/// decimal commas together outvote the table. Here only consecutive lines count, and a character that may be punctuation counts little:
/// <code>
///                        ,  ;
/// Price list, spring     1
/// Miller, High Street    1
/// Item;Price                4      the header ends the run of commas
/// Rye;4,90               1  4
/// </code>
/// </summary>
/// <param name="Separator">Null if the file names it in a first line such as "sep=;", which CsvHelper applies.</param>
/// <param name="Prose">The first lines of the file, in which the separator is only punctuation.</param>
internal sealed partial record TableDialect(char? Separator, IReadOnlyList<string> Prose)
{
    private const int SampleChars = 64 * 1024;
    private const int SeparatorWeight = 4;
    private const string Candidates = ";\t,|";

    public static TableDialect Detect(string text)
    {
        if (text.StartsWith("sep=", StringComparison.OrdinalIgnoreCase))
        {
            return new(Separator: null, Prose: []);
        }
        var sample = text[..Math.Min(text.Length, SampleChars)];
        var lines = QuotedCell().Replace(sample, "x").Split('\n', StringSplitOptions.RemoveEmptyEntries);
        var separator = Candidates.MaxBy(candidate => (BestRun(lines, candidate), lines.Sum(line => line.AsSpan().Count(candidate))));
        return new(separator, ProseAbove(sample.Split('\n'), separator));
    }

    private static int BestRun(string[] lines, char candidate)
    {
        var best = 0;
        var run = 0;
        foreach (var line in lines)
        {
            if (!line.Contains(candidate, StringComparison.Ordinal))
            {
                run = 0;
                continue;
            }
            var withoutPunctuation = DecimalComma().Replace(Punctuation().Replace(line, ""), "");
            run += withoutPunctuation.Contains(candidate, StringComparison.Ordinal) ? SeparatorWeight : 1;
            best = Math.Max(best, run);
        }
        return best;
    }

    private static string[] ProseAbove(string[] lines, char separator)
    {
        var count = lines.TakeWhile(line => !IsSeparated(line)).Count();
        // If the table has spaces after its separators too, they do not identify prose.
        var isTable = lines.Skip(count).Where(line => line.Length > 0).Take(2).Count(IsSeparated) == 2;
        return isTable ? lines[..count] : [];

        bool IsSeparated(string line) => Punctuation().Replace(line, "").Contains(separator, StringComparison.Ordinal);
    }

    [GeneratedRegex("""(?<=(^|[;\t,|]) ?)"[^"]*(""[^"]*)*"(?= ?($|[;\t,|]))""", RegexOptions.Multiline)]
    private static partial Regex QuotedCell();

    /// <summary>A candidate before a space, or the comma of "1,234 items".</summary>
    [GeneratedRegex("""[;,|] (?!")|(?<=\d),(?=\d{3} )""")]
    private static partial Regex Punctuation();

    [GeneratedRegex(@"(?<=\d),(?=\d)")]
    private static partial Regex DecimalComma();
}
