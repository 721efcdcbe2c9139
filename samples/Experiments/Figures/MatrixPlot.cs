using OxyPlot;

namespace MiniMilvus.Experiments;

/// <summary>Draws a panel of <see cref="Cells"/> as a table whose shading grows with the values.</summary>
internal static class MatrixPlot
{
    public const double RowHeight = 21;
    public const int HeaderRows = 2;
    private const double GroupGap = 8, OpacityMax = 130;

    public static void Draw(SvgCanvas canvas, OxyRect area, IReadOnlyList<string> rows, IReadOnlyList<Cells> columns, Palette palette)
    {
        var groups = columns.GroupBy(column => column.Group).ToList();
        var (x, width) = (area.Left, (area.Width - (GroupGap * (groups.Count - 1))) / columns.Count);
        foreach (var (row, name) in rows.Index())
        {
            Text(x - GroupGap, row, name, Palette.Ink, HorizontalAlignment.Right);
        }

        foreach (var group in groups)
        {
            Text(x + (width * group.Count() / 2), -2, group.Key, Palette.Ink);
            foreach (var column in group)
            {
                Text(x + (width / 2), -1, column.Header, Palette.Soft);
                foreach (var (row, cell) in column.Values.Index())
                {
                    var share = (cell?.Value ?? 0) / column.Limit;
                    var color = palette.Color(column with { Color = share > 1 ? Palette.Alarm : column.Color });
                    var fill = OxyColor.FromAColor((byte)(OpacityMax * Math.Min(1, share)), color);
                    canvas.DrawRectangle(new(x, Top(row), width, RowHeight), fill, Palette.Grid, 1, EdgeRenderingMode.Automatic);
                    Text(x + (width / 2), row, cell?.ToString() ?? "–", cell is null ? Palette.Soft : Palette.Ink);
                }

                x += width;
            }

            x += GroupGap;
        }

        double Top(int row) => area.Top + ((row + HeaderRows) * RowHeight);

        void Text(double at, int row, string text, OxyColor color, HorizontalAlignment align = HorizontalAlignment.Center) =>
            canvas.DrawText(new(at, Top(row) + (RowHeight / 2)), text, color, halign: align, valign: VerticalAlignment.Middle);
    }
}
