using OxyPlot;

namespace MiniMilvus.Experiments;

/// <summary>Lays out a figure as a standalone SVG: title, legend, the grid of panels, footnotes.</summary>
internal static class FigureSvg
{
    private const double Width = 900, Margin = 16, Inner = Width - (2 * Margin);

    public static string Render(Figure figure, IEnumerable<string> footnotes)
    {
        var marks = figure.Panels.SelectMany(panel => panel.Marks).ToList();
        var (canvas, palette) = (new SvgCanvas(), new Palette(marks));
        var columns = Math.Max(1, Math.Min(figure.Columns, figure.Panels.Count));
        var height = figure.Panels.Count == 1 ? 320 : columns == 2 ? 230 : 190;
        var plots = figure.Panels.Select((panel, i) =>
        {
            var repeatsNames = i % columns > 0 && panel.Y.Categories.SequenceEqual(figure.Panels[i - 1].Y.Categories);
            return new PanelPlot(panel, palette, height, repeatsNames ? 0 : 100 + (200.0 / columns));
        }).ToList();

        var y = Paragraph(canvas, Margin, figure.Title, Palette.Ink, 17, FontWeights.Bold) + 6;
        y = figure.Subtitles.Aggregate(y, (top, text) => Paragraph(canvas, top, text, Palette.Ink, SvgCanvas.FontSize) + 3);
        y = Legend(canvas, y, marks, palette) + 8;
        y = Grid(canvas, y, plots, columns);
        var intervals = plots.SelectMany(plot => plot.Intervals)
            .Select(estimate => estimate.IsRange ? "the range of the repeats" : "95 % confidence intervals").ToList();
        string[] own =
        [
            intervals.Count == 0 ? ""
                : $"Error bars are {string.Join(" or ", intervals.Distinct().Order(StringComparer.Ordinal))}. "
                    + "An end without a cap is beyond the axis.",
            plots.Exists(p => p.OmitsValues) ? "Values of zero or less cannot be shown on a logarithmic axis and are omitted." : "",
        ];
        y = footnotes.Concat(own).Where(note => note.Length > 0).Aggregate(y, (top, note) =>
            Paragraph(canvas, top, note, Palette.Soft, 12));

        var bottom = (int)(y + Margin);
        var body = $"<rect width=\"{Width}\" height=\"{bottom}\" fill=\"#ffffff\"/>\n{canvas}";
        return $"""
            <svg xmlns="http://www.w3.org/2000/svg" width="{Width}" height="{bottom}" viewBox="0 0 {Width} {bottom}" role="img"
             font-family="Helvetica,Arial,'Liberation Sans',sans-serif" font-size="{SvgCanvas.FontSize}"
             fill="none" stroke-linejoin="round">
            <title>{Html.Escape(figure.Title)}</title>
            <desc>{Html.Escape(figure.Finding)}</desc>
            <style>{Palette.DarkStyle(body)}</style>
            {body}</svg>

            """;
    }

    /// <summary>Like the other parts, it is drawn from <paramref name="y"/> downwards and returns where it ends.</summary>
    private static double Paragraph(
        SvgCanvas canvas, double y, string text, OxyColor color, double size, double weight = FontWeights.Normal)
    {
        var lines = SvgCanvas.Wrap(text, weight > FontWeights.Normal ? Inner * 0.9 : Inner, size);
        canvas.DrawText(new(Margin, y), lines, color, fontSize: size, fontWeight: weight);
        return y + SvgCanvas.Height(lines, size) + 2;
    }

    private static double Legend(SvgCanvas canvas, double y, List<Mark> marks, Palette palette)
    {
        const double Row = 20, Key = 30;
        const EdgeRenderingMode Mode = EdgeRenderingMode.Automatic;
        var x = Margin;
        foreach (var entry in marks.Where(mark => mark.Label.Length > 0).OrderBy(m => m is Events or Bands).GroupBy(m => m.Label))
        {
            var key = entry.Any(mark => mark is Line) ? Key : 12;
            var width = key + 6 + SvgCanvas.Width(entry.Key);
            (x, y) = x > Margin && x + width > Width - Margin ? (Margin, y + Row) : (x, y);
            var middle = y + (Row / 2);
            foreach (var mark in entry.DistinctBy(mark => mark.GetType()))
            {
                var (color, fill, center) = (palette.Color(mark), palette.Fill(mark), x + (key / 2));
                if (mark is Bars or Bands)
                {
                    canvas.DrawRectangle(new(center - 6, middle - 6, 12, 12), fill, color, 0.8, Mode);
                }
                else if (mark is Line or Events { HasRules: true })
                {
                    ScreenPoint[] ends = mark is Line
                        ? [new(x, middle), new(x + key, middle)]
                        : [new(center, middle - 4), new(center, middle + 8)];
                    canvas.DrawLine(ends, color, mark is Line ? 1.8 : 1, Mode, mark is Line ? palette.Dashes(mark) : null, LineJoin.Round);
                }

                if (mark is not (Bars or Bands or Line { HasMarkers: false }))
                {
                    var at = new ScreenPoint(center, mark is Events { HasRules: true } ? middle - 4 : middle);
                    canvas.DrawMarker(at, palette.Shape(mark), null, 2.8, fill, color, 1, Mode);
                }
            }

            canvas.DrawText(new(x + key + 6, middle), entry.Key, Palette.Ink, valign: VerticalAlignment.Middle);
            x += width + 16;
        }

        return x > Margin ? y + Row : y;
    }

    /// <summary>All plot areas have the same width, and those of a column are aligned.</summary>
    private static double Grid(SvgCanvas canvas, double y, List<PanelPlot> plots, int columns)
    {
        var margins = plots.Index().GroupBy(p => p.Index % columns, p => p.Item)
            .Select(column => (Left: column.Max(p => p.LeftMargin), Right: column.Max(p => p.RightMargin))).ToList();
        var width = Math.Max(40, (Inner - margins.Sum(m => m.Left + m.Right)) / columns);
        foreach (var row in plots.Chunk(columns))
        {
            var titles = row.Select(plot => SvgCanvas.Wrap(plot.Panel.Title, width)).ToList();
            var (x, height) = (Margin, row.Max(plot => plot.Height));
            y += 8 + titles.Max(title => title.Length == 0 ? 0 : SvgCanvas.Height(title));
            foreach (var (plot, title, margin) in row.Zip(titles, margins))
            {
                canvas.DrawText(
                    new(x + margin.Left, y - 8), title, Palette.Ink, fontWeight: FontWeights.Bold, valign: VerticalAlignment.Bottom);
                plot.Draw(canvas, new(x + margin.Left, y, width, height));
                x += margin.Left + width + margin.Right;
            }

            y += height + 44 + row.Max(plot => SvgCanvas.Height(SvgCanvas.Wrap(plot.Panel.X.Label, width + 30)));
        }

        return y;
    }
}
