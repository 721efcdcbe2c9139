using System.Globalization;
using System.Text.RegularExpressions;

namespace MiniMilvus.Rag.Reading;

/// <summary>
/// Finds running heads and feet whose text changes with the chapter. They are recognized by position: a baseline that holds only the
/// outermost line of a page, set apart from the text, where most lines recur or carry the page number.
/// </summary>
internal static partial class PdfRunningHeads
{
    private const int PagesMin = 3;
    private const double GapEmMin = 1.5;

    /// <summary>Larger text is a title, as on slides.</summary>
    private const double SizeRatioMax = 1.12;

    /// <param name="pages">The lines of each page, from top to bottom.</param>
    public static HashSet<PdfLine> Find(List<List<PdfLine>> pages, double bodySize)
    {
        var linesAt = pages.SelectMany(p => p).CountBy(BaselineOf).ToDictionary();
        var candidates = pages.Where(p => p.Count > 0).SelectMany(p => new[] { Outermost(p), Outermost(Enumerable.Reverse(p)) })
            .Distinct().Where(c => c.IsApart && c.Line.Size <= SizeRatioMax * bodySize).ToList();
        var baselines = candidates.GroupBy(c => BaselineOf(c.Line))
            .Where(band => band.Count() >= Math.Max(PagesMin, 0.8 * linesAt[band.Key])
                && band.Count(c => c.IsRow) * 2 < band.Count() && Recurs([.. band.Select(c => c.Line)]))
            .Select(band => band.Key).ToList();
        // A tall glyph may shift a head by a point.
        return [.. candidates.Select(c => c.Line).Where(line => baselines.Exists(b => Math.Abs(b - BaselineOf(line)) <= 1))];
    }

    private static double BaselineOf(PdfLine line) => Math.Round(line.Baseline);

    /// <summary>The rows of a table may be far apart too, but they are evenly spaced.</summary>
    private static (PdfLine Line, bool IsApart, bool IsRow) Outermost(IEnumerable<PdfLine> inward)
    {
        var line = inward.First();
        var gaps = inward.Skip(1).Take(2).Select(l => Math.Abs(l.Baseline - line.Baseline)).ToList();
        return (line, gaps.Count == 0 || gaps[0] > GapEmMin * line.Size, gaps.Count == 2 && gaps[0] < 1.2 * (gaps[1] - gaps[0]));
    }

    private static bool Recurs(List<PdfLine> band)
    {
        var texts = band.CountBy(l => l.Text).ToDictionary();
        var firstCells = band.CountBy(l => l.Cells[0].Text).ToDictionary();
        var offsets = band.SelectMany(PageOffsets).CountBy(offset => offset).ToDictionary();
        // A first cell that never changes, beside one that always does, is the label of a form field.
        return band.Count(l => texts[l.Text] > 1 || (firstCells.Count > 1 && firstCells[l.Cells[0].Text] > 1)
            || PageOffsets(l).Any(offset => offsets[offset] >= PagesMin)) * 2 > band.Count;
    }

    private static IEnumerable<int> PageOffsets(PdfLine line) =>
        OuterNumber().Matches(line.Text).Select(n => line.Page - int.Parse(n.ValueSpan, CultureInfo.InvariantCulture)).Distinct();

    [GeneratedRegex(@"(?<=^\W*)[0-9]{1,5}(?= |\W*$)|(?<= )[0-9]{1,5}(?=( / [0-9]+)?\W*$)")]
    private static partial Regex OuterNumber();
}
