namespace MiniMilvus.Rag.Reading;

/// <summary>Finds the columns of a table in a PDF, where they are nothing but places on the page.</summary>
internal static class PdfTable
{
    private const int LinesMin = 3;

    /// <summary>The table that begins at a line, with what of it stands on the next pages; null when none does.</summary>
    public static (List<TableRow> Rows, int Next)? Read(List<PdfLine> lines, int first)
    {
        var length = LengthAt(lines, first);
        if (length == 0)
        {
            return null;
        }
        var columns = Columns(lines.GetRange(first, length));
        var rows = new List<TableRow>();
        var next = first;
        do
        {
            AddRows(rows, lines, next, length, columns);
            next += length;
            length = next < lines.Count && lines[next].Page == lines[next - 1].Page + 1 && lines[next].Cells.Count > 1
                ? lines.Skip(next).TakeWhile(l => l.Page == lines[next].Page && Fits(l, columns)).Count()
                : 0;
        }
        while (length > 0);
        return (rows, next);
    }

    /// <summary>How many lines from <paramref name="first"/> on are rows of one table; 0 when none begins there.</summary>
    public static int LengthAt(IReadOnlyList<PdfLine> lines, int first)
    {
        if (lines[first].Cells.Count == 1 && !BeginsBesideRow(lines, first))
        {
            return 0;
        }
        var spacing = new PdfRowSpacing(lines, first);
        var end = first;
        var rows = 0;
        // What stands higher than the row before it is the next column's.
        while (end < lines.Count && lines[end].Page == lines[first].Page && (end == first || lines[end].Baseline <= lines[end - 1].Baseline)
            && (lines[end].Cells.Count > 1 || Continues(lines, end, rows) || spacing.IsSameRow(end) || BeginsBesideRow(lines, end)))
        {
            rows += !spacing.IsSameRow(end) && (lines[end].Cells.Count > 1 || BeginsBesideRow(lines, end)) ? 1 : 0;
            end++;
        }
        return rows >= LinesMin && Columns(lines.Skip(first).Take(end - first)).Count > 1 ? end - first : 0;
    }

    private static void AddRows(List<TableRow> rows, List<PdfLine> lines, int first, int length, List<(double Left, double Right)> columns)
    {
        const double nextRow = 1.4;
        var spacing = new PdfRowSpacing(lines, first);
        for (var i = first; i < first + length; i++)
        {
            var line = lines[i];
            var isApart = i == first || lines[i - 1].Baseline - line.Baseline > nextRow * line.Size;
            var cells = new string[columns.Count];
            Array.Fill(cells, "");
            foreach (var cell in line.Cells)
            {
                var column = columns.FindIndex(c => cell.Left < c.Right && cell.Right > c.Left);
                cells[column] = $"{cells[column]} {cell.Text}".Trim();
            }
            var isSameRow = spacing.IsSameRow(i) && !HasNextValue(rows[^1].Cells, cells);
            if (!isSameRow && (rows.Count <= 1 || cells[0].Length > 0 || BeginsBesideRow(lines, i)))
            {
                rows.Add(new TableRow(cells, Page: line.Page));
            }
            else if (!isSameRow && (isApart || HasNextValue(rows[^1].Cells, cells)) && columns.Count > 2
                && cells.Skip(1).All(c => c.Length > 0 && !char.IsLower(c[0])))
            {
                // The first cell above covers this row, too.
                rows.Add(new TableRow([rows[^1].Cells[0], .. cells.Skip(1)], Page: line.Page));
            }
            else
            {
                // The cells above go on.
                rows[^1] = rows[^1] with { Cells = [.. rows[^1].Cells.Zip(cells, (above, below) => $"{above} {below}".Trim())] };
            }
        }
    }

    /// <summary>A cell of several lines that is centred in its row begins above the others.</summary>
    private static bool BeginsBesideRow(IReadOnlyList<PdfLine> lines, int at) =>
        !PdfRowSpacing.IsBeside(lines, at) && PdfRowSpacing.IsBeside(lines, at + 1);

    /// <summary>A price or a time below another one begins a row, however near it stands.</summary>
    private static bool HasNextValue(string[] above, string[] cells) =>
        cells.Zip(above).Any(c => TableRows.IsValue(c.First) && TableRows.IsValue(c.Second));

    private static bool Fits(PdfLine line, List<(double Left, double Right)> columns) =>
        line.Cells.All(cell => columns.Count(c => cell.Left < c.Right && cell.Right > c.Left) == 1)
        && (line.Cells.Count > 1 || line.Left > columns[0].Right);

    // A line with one cell belongs to a table when it stands under another column than the first: a long cell that was wrapped.
    private static bool Continues(IReadOnlyList<PdfLine> lines, int at, int rows) =>
        rows > 1 && lines[at].Left > lines[at - 1].Cells[0].Right && lines[at - 1].Baseline - lines[at].Baseline < 2 * lines[at].Size;

    /// <summary>Cells that lie above each other, in part at least, are of one column.</summary>
    private static List<(double Left, double Right)> Columns(IEnumerable<PdfLine> lines)
    {
        var columns = new List<(double Left, double Right)>();
        foreach (var cell in lines.SelectMany(l => l.Cells).OrderBy(c => c.Left))
        {
            if (columns.Count > 0 && cell.Left < columns[^1].Right)
            {
                columns[^1] = (columns[^1].Left, Math.Max(columns[^1].Right, cell.Right));
            }
            else
            {
                columns.Add((cell.Left, cell.Right));
            }
        }
        return columns;
    }
}
