using UglyToad.PdfPig.Content;

namespace MiniMilvus.Rag.Reading;

/// <summary>Words that stand close together on a line of a PDF page; a wide gap begins the next cell.</summary>
internal sealed record PdfCell(double Left, double Right, double Baseline, string Text, int Words, double Size, bool IsBold);

/// <summary>A line of a PDF page, in points from its lower left corner.</summary>
internal sealed record PdfLine(int Page, double Baseline, double Size, bool IsBold, IReadOnlyList<PdfCell> Cells)
{
    private const double CellGap = 1.2;
    private const double SameLine = 0.4;

    public double Left => Cells[0].Left;
    public double Right => Cells[^1].Right;
    public string Text { get; } = string.Join(' ', Cells.Select(c => c.Text));

    /// <summary>Where its column ends, if another one follows.</summary>
    public double? ColumnRight { get; init; }

    /// <summary>The lines of a page from top to bottom. A line spans all columns.</summary>
    public static List<PdfLine> Of(Page page)
    {
        var words = PdfWords.Of(page).Where(w => !string.IsNullOrWhiteSpace(w.Text))
            .Select(w => (Word: w, Y: BaselineOf(w), Size: Math.Max(1, w.Letters[0].PointSize)))
            .OrderByDescending(w => w.Y).ToList();
        var rules = new PdfRules(page);
        var lines = new List<PdfLine>();
        var line = new List<(Word Word, double Y, double Size)>();
        foreach (var word in words)
        {
            if (line.Count > 0 && line[0].Y - word.Y > SameLine * Math.Max(line[0].Size, word.Size))
            {
                lines.Add(Make(page.Number, line, rules));
                line.Clear();
            }
            line.Add(word);
        }
        if (line.Count > 0)
        {
            lines.Add(Make(page.Number, line, rules));
        }
        return lines;
    }

    /// <summary>A line, or what of one belongs to a column: the lines of two columns may stand a little higher or lower.</summary>
    public static PdfLine Of(int page, IReadOnlyList<PdfCell> cells) =>
        new(page, cells.Max(c => c.Baseline), cells.Max(c => c.Size), cells.All(c => c.IsBold), cells);

    private static PdfLine Make(int page, List<(Word Word, double Y, double Size)> words, PdfRules rules)
    {
        var cells = new List<PdfCell>();
        foreach (var (word, baseline, size) in words.OrderBy(w => PlaceOf(w.Word).Left))
        {
            var (left, right) = PlaceOf(word);
            var isBold = word.Letters[0].FontName?.Contains("Bold", StringComparison.OrdinalIgnoreCase) == true;
            // A heading beside a text has larger letters, and no more room between them.
            if (cells.Count > 0 && left - cells[^1].Right < CellGap * Math.Min(size, cells[^1].Size)
                && !rules.IsBetween(cells[^1].Right, left, words[0].Y))
            {
                cells[^1] = Join(cells[^1], new PdfCell(left, right, baseline, word.Text, 1, size, isBold));
            }
            else
            {
                cells.Add(new PdfCell(left, right, baseline, word.Text, 1, size, isBold));
            }
        }
        return Of(page, JoinStretched(cells));
    }

    /// <summary>
    /// A justified line of a narrow column can have gaps as wide as those of a table. They are all equal, whereas the gaps of a table
    /// depend on the width of its words.
    /// </summary>
    private static List<PdfCell> JoinStretched(List<PdfCell> cells)
    {
        const double equalMax = 0.4, gapMax = 5;
        var joined = new List<PdfCell>();
        for (int first = 0, last = 0; first < cells.Count; first = ++last)
        {
            while (last + 1 < cells.Count && cells[last].Words + cells[last + 1].Words == 2 && GapAfter(last) < gapMax * cells[last].Size
                && Math.Abs(GapAfter(last) - GapAfter(first)) < equalMax)
            {
                last++;
            }
            var run = cells[first..(last + 1)];
            var isStretched = run.Count > 2 && run.SkipLast(1).Max(Width) - run.SkipLast(1).Min(Width) > 2 * equalMax;
            joined.Add(isStretched ? run.Aggregate(Join) : cells[last = first]);
        }
        return joined;

        double GapAfter(int cell) => cells[cell + 1].Left - cells[cell].Right;

        static double Width(PdfCell cell) => cell.Right - cell.Left;
    }

    private static PdfCell Join(PdfCell left, PdfCell right) => new(
        left.Left, Math.Max(left.Right, right.Right), left.Baseline, PdfLineJoiner.JoinWords(left.Text, right.Text),
        left.Words + right.Words, Math.Max(left.Size, right.Size), left.IsBold && right.IsBold);

    // An accent without width may be raised.
    private static double BaselineOf(Word word) => (word.Letters.FirstOrDefault(l => l.Width > 0) ?? word.Letters[0]).StartBaseLine.Y;

    // The left side of a word that was turned may lie right of its right side.
    private static (double Left, double Right) PlaceOf(Word word) =>
        (Math.Min(word.BoundingBox.Left, word.BoundingBox.Right), Math.Max(word.BoundingBox.Left, word.BoundingBox.Right));
}
