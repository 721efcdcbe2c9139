using System.Globalization;
using System.Text.RegularExpressions;

namespace MiniMilvus.Rag.Reading;

/// <summary>What stands at the edges of every page of a PDF: running titles and page numbers.</summary>
internal static partial class PdfDecoration
{
    private const int Edge = 2;

    /// <summary>What may be the header of a table stays where it stands first.</summary>
    /// <param name="pages">The lines of each page, from top to bottom.</param>
    public static List<PdfLine> Without(List<List<PdfLine>> pages, double bodySize)
    {
        var heads = PdfRunningHeads.Find(pages.ConvertAll(p => p.FindAll(l => l.Angle == 0)), bodySize);
        var repeated = pages.Count < 3 ? [] : pages
            .SelectMany(p => p.GroupBy(l => l.Angle).SelectMany(g => g.Take(Edge).Concat(g.TakeLast(Edge))).SelectMany(Shapes).Distinct())
            .GroupBy(s => s).Where(g => g.Count() * 2 > pages.Count).Select(g => g.Key).ToHashSet(StringComparer.Ordinal);
        var seen = new HashSet<string>(StringComparer.Ordinal);
        return [.. pages.SelectMany(p => p.GroupWhile((run, l) => l.Angle == run[0].Angle)).SelectMany(page => page.Where((line, i) =>
            (i >= Edge && i < page.Count - Edge) || !IsDecoration(line, isAboveRow: i + 1 < page.Count && page[i + 1].Cells.Count > 1)))];

        bool IsDecoration(PdfLine line, bool isAboveRow) =>
            heads.Contains(line)
            || (repeated.Contains(line.Text)
                ? !(line.Cells.Count > 1 && isAboveRow && seen.Add(line.Text))
                : Shapes(line).Any(repeated.Contains))
            || (pages.Count > 1 && PageNumber().IsMatch(line.Text));
    }

    /// <summary>
    /// The line itself, and once for each of its numbers what it looks like if that one counts the pages. Rows of a table that differ in
    /// their numbers have no shape in common.
    /// </summary>
    private static IEnumerable<string> Shapes(PdfLine line) => Number().Matches(line.Text)
        .Select(n => line.Text[..n.Index]
            + string.Create(CultureInfo.InvariantCulture, $"#{long.Parse(n.Value, CultureInfo.InvariantCulture) - line.Page}#")
            + line.Text[(n.Index + n.Length)..])
        .Prepend(line.Text);

    // Not \d, which matches the digits of every script; those are no numbers to long.Parse.
    [GeneratedRegex("(?<![0-9])[0-9]{1,5}(?![0-9])")]
    private static partial Regex Number();

    [GeneratedRegex(@"^\W*(page|seite|p\.|s\.)?\s*\d+(\s*(of|von|/)\s*\d+)?\W*$|^\W*(?-i:[ivx]{1,6})\W*$", RegexOptions.IgnoreCase)]
    private static partial Regex PageNumber();
}
