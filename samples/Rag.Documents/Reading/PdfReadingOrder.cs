namespace MiniMilvus.Rag.Reading;

/// <summary>
/// Orders a page by its content order: a column ends where drawing jumps up to a place beside earlier text. Each column is read from top
/// to bottom, so that table cells, form values and headings that were drawn late return to their rows.
/// </summary>
internal static class PdfReadingOrder
{
    private const int LinesMin = 5;
    private const double WordsMin = 3.5, WideEm = 16, RowEmMax = 25;

    public static IEnumerable<PdfLine> Of(IEnumerable<PdfLine> page) => page.GroupBy(l => (l.Page, l.Angle)).SelectMany(lines =>
    {
        var drawn = lines.SelectMany(l => l.Cells).OrderBy(c => c.Order).Select((cell, i) => cell with { Order = i });
        var columns = Columns([.. drawn]).SelectMany(SplitInterleaved).ToList();
        var edges = columns.ConvertAll(cells => IsProse(cells) ? cells.Select(c => c.Left).Order().ElementAt(cells.Count / 3) : double.NaN);
        var right = lines.Max(l => l.Right);
        return columns.SelectMany((cells, i) => PdfLine.Of(lines.Key.Page, cells)
            .Select(l => l with { Angle = lines.Key.Angle, ColumnRight = edges.Skip(i + 1).FirstOrDefault(e => e > l.Right, right) }));
    });

    private static List<List<PdfCell>> Columns(List<PdfCell> cells)
    {
        // A short jump leads to the next cell of a table row, unless both sides are as wide as columns.
        var flows = cells.GroupWhile((flow, next) => (next.Baseline - flow[^1].Baseline) / next.Size is var jump && jump < LinesMin
            && (jump < 0.9 || next.Overlaps(flow[^1]) || !IsWide(next) || !flow.Exists(c => IsWide(c) && IsBeside(c, next))));
        if (flows.Count > LinesMin && flows.Sum(f => f[0].Words) * LinesMin > cells.Sum(c => c.Words))
        {
            return [cells]; // drawn in no useful order
        }
        var (columns, current) = (new List<List<PdfCell>> { flows[0] }, flows[0]);
        foreach (var flow in flows.Skip(1))
        {
            var (earlier, later) = (Beside(current, flow), Beside(flow, current));
            var areColumns = IsProse(earlier) && IsProse(later);
            var sharesRows = later.Count(c => earlier.Exists(e => Math.Abs(e.Baseline - c.Baseline) < 0.25 * c.Size)) > 0.7 * later.Count;
            // Late text fills a gap in an existing column, but a move to the right never returns to an earlier one.
            var free = columns.Skip(earlier.Exists(c => c.Right < flow[0].Left) ? columns.IndexOf(current) : 0)
                .Where(column => column.Exists(flow[0].Overlaps) && Beside(flow, column).Count == 0).ToList();
            var host = sharesRows && (!areColumns || ContinuesTable(current, flow[0])) ? current
                : free.FindLast(column => column.Exists(c => c.Baseline > flow[0].Baseline)) ?? free.FirstOrDefault();
            if (host is null && areColumns && earlier.Count * 2 > current.Count && later[0].Right < earlier.Min(c => c.Left))
            {
                // The second column was drawn first. A title above it stays in front.
                columns.Insert(columns.IndexOf(current) + 1, current.FindAll(c => c.Baseline < flow[0].Baseline + c.Size));
                (host = current).RemoveAll(c => c.Baseline < flow[0].Baseline + c.Size);
            }
            if (host is null)
            {
                columns.Add(host = []);
            }
            (current = host).AddRange(flow);
        }
        return columns;
    }

    /// <summary>Whether a cell is next to the one drawn last, and below a row that is divided at the same place.</summary>
    private static bool ContinuesTable(List<PdfCell> drawn, PdfCell cell) => cell.Baseline - drawn[^1].Baseline < RowEmMax * cell.Size
        && drawn.Where(c => c.Overlaps(cell) && c.Baseline > cell.Baseline).MinBy(c => c.Baseline) is { } above
        && above.Left > cell.Left - 1 && Math.Abs(above.Size - cell.Size) <= 1 && drawn.Exists(c => IsBeside(c, above));

    /// <summary>Separates columns whose lines were not drawn in sequence, at an edge that has prose on both sides.</summary>
    private static IEnumerable<List<PdfCell>> SplitInterleaved(List<PdfCell> cells)
    {
        foreach (var edge in cells.CountBy(c => Math.Round(c.Left) - 1).Where(e => e.Value >= LinesMin).Select(e => e.Key).Order())
        {
            var bands = PdfLine.Of(0, cells).GroupWhile((band, line) => !Spans(band[^1], edge) && !Spans(line, edge))
                .ConvertAll(band => band.SelectMany(l => l.Cells).ToList());
            if (bands.FindIndex(band => band.GroupBy(c => c.Left < edge).Count(side => IsColumn([.. side])) == 2) is >= 0 and var at)
            {
                var sides = bands[at].ToLookup(c => c.Left < edge);
                List<PdfCell>[] parts =
                    [[.. bands[..at].SelectMany(b => b)], [.. sides[true]], [.. sides[false]], [.. bands[(at + 1)..].SelectMany(b => b)]];
                return parts.SelectMany(SplitInterleaved);
            }
        }
        return [cells];

        // Lines that were drawn in sequence are the wrapped cells of a table.
        static bool IsColumn(List<PdfCell> side) => side.Count >= LinesMin && side.Average(c => c.Words) >= WordsMin
            && side.Zip(side.Skip(1)).Count(p => p.Second.Order == p.First.Order + 1 && p.First.Overlaps(p.Second)) * 4 < side.Count;

        static bool Spans(PdfLine line, double edge) => line.Cells.Any(c => c.Left < edge && c.Right > edge)
            || (line.Left < edge && line.Right > edge && line.Cells.Count > 2 && line.Cells.All(c => c.Words < WordsMin));
    }

    private static List<PdfCell> Beside(List<PdfCell> cells, List<PdfCell> others) =>
        cells.FindAll(c => others.Exists(o => IsBeside(c, o)));

    private static bool IsBeside(PdfCell a, PdfCell b) =>
        Math.Abs(a.Baseline - b.Baseline) < 0.9 * Math.Max(a.Size, b.Size) && !a.Overlaps(b);

    private static bool IsWide(PdfCell cell) => cell.Right - cell.Left > WideEm * cell.Size;

    private static bool IsProse(List<PdfCell> cells) => cells.Count > 1 && cells.Sum(c => c.Text.Length)
        < 2 * cells.Where(c => c.Words >= WordsMin || IsWide(c) || (c.Words > 1 && char.IsLower(c.Text[0]))).Sum(c => c.Text.Length);
}
