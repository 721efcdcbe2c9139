using System.Text.RegularExpressions;
using CsvHelper;

namespace MiniMilvus.Rag.Reading;

/// <summary>
/// The separator of a CSV file, and the lines of prose above its table. CsvHelper detects the separator by a vote of the lines, so it
/// must see only the table:
/// <code>
/// Price list, spring     prose: a space follows the comma
/// Total;12,50            fewer separators than the table
/// Item;Weight;Price      the vote starts here
/// Rye;1000 g;4,90
/// </code>
/// </summary>
/// <param name="Separator">Null if the file names it in a first line such as "sep=;", which CsvHelper applies.</param>
/// <param name="Prose">The first lines of the file, in which the separator is only punctuation.</param>
internal sealed partial record TableDialect(char? Separator, IReadOnlyList<string> Prose)
{
    private const int SampleLines = 64;

    /// <summary>The first candidate wins a tie, so the comma of "Rye;4,90" is a decimal mark.</summary>
    private const string Candidates = ";\t,|";

    public static TableDialect Detect(string text)
    {
        if (text.StartsWith("sep=", StringComparison.OrdinalIgnoreCase))
        {
            return new(Separator: null, Prose: []);
        }
        var lines = text.Split('\n', SampleLines + 1).Take(SampleLines).ToList();
        var options = new CsvReaderOptions { SeparatorCandidates = Candidates, HasHeader = false, SkipLines = FirstTableLine(lines) };
        using var reader = CsvReader.FromText(text, options);
        return new(reader.Separator, ProseAbove(lines, reader.Separator));
    }

    /// <summary>The index of the first line that has at least the usual number of separators.</summary>
    private static int FirstTableLine(List<string> lines)
    {
        var counts = lines.ConvertAll(line => LikelySeparator().Count(line));
        var usual = counts.Where(count => count > 0).Order().ToList();
        return usual.Count == 0 ? 0 : counts.FindIndex(count => count >= usual[usual.Count / 2]);
    }

    private static List<string> ProseAbove(List<string> lines, char separator)
    {
        var prose = lines.TakeWhile(line => !LikelySeparator().Matches(line).Any(match => match.Value[0] == separator)).ToList();
        // If the table has spaces after its separators too, they do not identify prose.
        var isTight = lines.Skip(prose.Count).Where(line => line.Length > 0).Take(2).Count(line => HasTight(line, separator)) == 2;
        return isTight ? prose : [];
    }

    private static bool HasTight(string line, char separator) =>
        line.AsSpan().Count(separator) > line.AsSpan().Count($"{separator} ");

    /// <summary>A candidate that is neither followed by a space nor a comma inside a number.</summary>
    [GeneratedRegex(@"\t|[;|](?! )|(?<!\d),(?! )|,(?![ \d])")]
    private static partial Regex LikelySeparator();
}
