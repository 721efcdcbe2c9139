using System.Globalization;
using System.Text.RegularExpressions;

namespace MiniMilvus.Rag.Reading;

/// <summary>Finds page headers and footers: lines at the edge of a page that recur on most pages or carry the page number.</summary>
internal static partial class PdfRunningHeads
{
    private const int EdgeLines = 2, PagesMin = 3;

    /// <summary>Removes the headers and footers from the pages, so that sentences and tables continue across page breaks.</summary>
    /// <param name="pages">The lines of each page, from top to bottom.</param>
    /// <returns>The first occurrence of each removed line, except bare page numbers.</returns>
    public static List<(PdfLine Line, bool IsHeader)> Extract(List<List<PdfLine>> pages, double headingSize)
    {
        var edges = pages.SelectMany(page => page.GroupBy(l => l.Angle, (_, lines) => lines.ToList())).SelectMany(lines => lines
            .Select((line, i) => (Line: line, IsHeader: i * 2 < lines.Count, Below: lines.ElementAtOrDefault(i + 1)))
            .Where((_, i) => i < EdgeLines || i >= lines.Count - EdgeLines)).ToList();
        var texts = edges.DistinctBy(e => (e.Line.Page, e.Line.Text)).CountBy(e => e.Line.Text).ToDictionary();
        var offsets = edges.SelectMany(e => Numbers(e.Line).Select(n => n.Position).Distinct()).CountBy(p => p).ToDictionary();
        var (seen, kept) = (new HashSet<string>(StringComparer.Ordinal), new List<(PdfLine, bool)>());
        foreach (var (line, isHeader, below) in pages.Count > 1 ? edges : [])
        {
            // "Day 2" in large type is a heading, even on page 2.
            var (isLarge, isBare) = (line.Size > headingSize, BarePageNumber().IsMatch(line.Text));
            var (number, position) = Numbers(line).FirstOrDefault(n => !isLarge
                && (offsets[n.Position] >= (isBare ? 2 : PagesMin) || (isBare && n.Position.Offset == 0)));
            var isRoman = isBare && !line.Text.Any(char.IsDigit);
            if (number is null && !isRoman && (pages.Count < PagesMin || texts[line.Text] * 2 <= pages.Count))
            {
                continue;
            }
            // A number above the page's position in the file may count something else, such as invoices.
            var isPageNumber = number is not null && position.Offset <= 0;
            var isFirst = !isRoman && !(isBare && isPageNumber)
                && seen.Add(isPageNumber ? line.Text.Remove(number!.Index, number.Length).Trim() : line.Text);
            // A letterhead, a title or the header row of a table belongs to the text below it.
            var isTableHeader = number is null && line.Cells.Count > 1 && below?.Cells.Count > 1;
            if (!isFirst || !(isLarge || isTableHeader || (isHeader && line.Page == 1)))
            {
                pages[line.Page - 1].Remove(line);
                kept.AddRange(isFirst ? [(line, isHeader)] : []);
            }
        }
        return kept;
    }

    /// <summary>Page numbers share a baseline, and differ from the position in the file by a constant offset.</summary>
    private static IEnumerable<(Match Number, (double Baseline, int Offset) Position)> Numbers(PdfLine line) => Number().Matches(line.Text)
        .Select(n => (n, (Math.Round(line.Baseline), int.Parse(n.ValueSpan, CultureInfo.InvariantCulture) - line.Page)));

    // Not \d, which also matches digits that int.Parse rejects.
    [GeneratedRegex(@"(?<![0-9][.,:]?)[0-9]{1,5}(?![.,:]?[0-9])")]
    private static partial Regex Number();

    [GeneratedRegex(@"^[\p{P} ]*((page|seite|p\.|s\.)? ?\d+( ?(of|von|/) ?\d+)?|(?-i:[ivx]{1,6}))[\p{P} ]*$", RegexOptions.IgnoreCase)]
    private static partial Regex BarePageNumber();
}
