using UglyToad.PdfPig.Content;
using UglyToad.PdfPig.Core;

namespace MiniMilvus.Rag.Reading;

/// <summary>Words that stand close together on a line of a PDF page; a wide gap begins the next cell.</summary>
/// <param name="Order">The position in the page's content order.</param>
internal sealed record PdfCell(double Left, double Right, double Baseline, string Text, int Words, double Size, bool IsBold, int Order = 0)
{
    public bool Overlaps(PdfCell other) => Left < other.Right && Right > other.Left;
}

/// <summary>A line of a PDF page, in points. The page is rotated and mirrored so that the line runs from left to right.</summary>
internal sealed record PdfLine(int Page, double Baseline, double Size, bool IsBold, IReadOnlyList<PdfCell> Cells)
{
    private const double CellGap = 1.2, GutterMin = 0.6;
    private const double SameLine = 0.4, Superscript = 0.55;

    public double Left => Cells[0].Left;
    public double Right => Cells[^1].Right;
    public string Text { get; } = string.Join(' ', Cells.Select(c => c.Text));

    /// <summary>Where its column ends: at the next column, or with the longest line of the page.</summary>
    public double ColumnRight { get; init; }

    /// <summary>In degrees, relative to most of the page's text.</summary>
    public int Angle { get; init; }

    /// <summary>The lines of a page from top to bottom, followed by sideways ones. A line spans all columns.</summary>
    public static List<PdfLine> Of(Page page, PdfLayers layers, PdfStrikes strikes)
    {
        const int labelWordsMax = 4;
        var isRightToLeft = RightToLeft.Predominates(page.Text);
        var directions = PdfWords.Of(layers.Letters(page), strikes).OrderByDescending(d => d.Words.Sum(w => w.Text.Length))
            .Select(d => (d.Angle, Cells: CellsOf(d.Words, new PdfRules(page, d.Angle)))).ToList();
        foreach (var (angle, cells) in directions.Skip(1).Where(d => d.Angle % 90 == 0))
        {
            // Short labels above other text are the rotated headers of a table, and stay in their row.
            var (body, rotation) = (directions[0].Cells, TransformationMatrix.GetRotationMatrix(angle - directions[0].Angle));
            var labels = cells.Select(c => (Cell: c, At: rotation.Transform(new PdfPoint(c.Left, c.Baseline + (c.Size / 3)))))
                .Select(l => l.Cell with { Left = l.At.X - (l.Cell.Size / 2), Right = l.At.X + (l.Cell.Size / 2), Baseline = l.At.Y })
                .ToList();
            if (cells.Sum(c => c.Words) <= labelWordsMax * Of(0, cells).Count() && labels.Count(l => body.Exists(l.Overlaps)) > 1)
            {
                body.AddRange(labels);
                cells.Clear();
            }
        }
        return [.. directions.SelectMany(d => Of(page.Number, d.Cells.Select(Logical))
            .Select(line => line with { Angle = d.Angle - directions[0].Angle }))];

        PdfCell Logical(PdfCell c) =>
            (isRightToLeft ? c with { Left = -c.Right, Right = -c.Left } : c) with { Text = RightToLeft.Logical(c.Text, isRightToLeft) };
    }

    public static IEnumerable<PdfLine> Of(int page, IEnumerable<PdfCell> cells) => cells.OrderByDescending(c => c.Baseline)
        .GroupWhile((row, next) => Offset(row[0], next) <= SameLine)
        .Select(row => new PdfLine(page, row[0].Baseline, row.Max(c => c.Size), row.All(c => c.IsBold), [.. row.OrderBy(c => c.Left)]));

    /// <summary>A gutter can be as narrow as a wide space, but the words on its two sides are not drawn in sequence.</summary>
    private static List<PdfCell> CellsOf(List<PdfCell> words, PdfRules rules)
    {
        // A common baseline keeps superscripts in their line, whatever the next column has at their height.
        var placed = words.GroupWhile((run, next) => Offset(run[^1], next) <= (run[^1].Size == next.Size ? SameLine : Superscript)
                && IsNear(run[^1], next, CellGap))
            .Select(run => (Words: run, run.MaxBy(w => (Math.Round(w.Size), w.Text.Length))!.Baseline))
            .SelectMany(run => run.Words.Select(w => w with { Baseline = run.Baseline, Order = run.Words[0].Order }));
        return [.. Of(0, placed).SelectMany(line => JoinStretched(line.Cells
            .GroupWhile((cell, next) => cell.Exists(w => IsNear(w, next, w.Order == next.Order ? CellGap : GutterMin)))
            .ConvertAll(cell => cell.Aggregate(Join))))];

        bool IsNear(PdfCell a, PdfCell b, double gapEm) => Math.Max(b.Left - a.Right, a.Left - b.Right) < gapEm * Math.Min(a.Size, b.Size)
            && !rules.IsBetween(a.Right, b.Left, a.Baseline);
    }

    private static double Offset(PdfCell a, PdfCell b) => Math.Abs(a.Baseline - b.Baseline) / Math.Max(a.Size, b.Size);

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
        left.Words + right.Words, Math.Max(left.Size, right.Size), left.IsBold && right.IsBold, Math.Min(left.Order, right.Order));
}
