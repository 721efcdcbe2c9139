namespace MiniMilvus.Rag.Reading;

/// <summary>
/// Puts the lines of a page with columns into reading order. The leftmost column is split off, and the rest is treated like a page. A
/// heading or table that spans the columns ends those above it.
/// </summary>
internal static class PdfColumns
{
    private const int LinesMin = 5;

    /// <summary>A table has few words in a cell, a column's line has several.</summary>
    private const double WordsMin = 3.5;

    private const double CrossingMax = 0.2;

    public static List<PdfLine> InOrder(List<PdfLine> lines)
    {
        if (RightColumn(lines) is not { } edge)
        {
            return lines;
        }
        var across = Across(lines, edge);
        var ordered = new List<PdfLine>();
        var right = new List<PdfLine>();
        foreach (var (i, line) in lines.Index())
        {
            if (across.Contains(line) || (i + 1 < lines.Count && across.Contains(lines[i + 1]) && IsHeadingOf(line, lines[i + 1], edge)))
            {
                ordered.AddRange(InOrder(right));
                right.Clear();
                ordered.Add(line);
                continue;
            }
            AddPart(ordered, line, line.Cells.Where(c => c.Left < edge), columnRight: edge);
            AddPart(right, line, line.Cells.Where(c => c.Left >= edge), columnRight: null);
        }
        ordered.AddRange(InOrder(right));
        return ordered;
    }

    /// <summary>
    /// Where the right column begins: there start many lines, and those beside them end before it. The lines of both may stand at the same
    /// heights or not.
    /// </summary>
    private static double? RightColumn(List<PdfLine> lines)
    {
        // The page numbers of a table of contents in the left column are aligned too.
        var edges = lines.SelectMany(l => l.Cells).Where(c => c.Text.Any(char.IsLetter)).GroupBy(c => Math.Round(c.Left))
            .Where(g => g.Count() >= LinesMin).Select(g => g.Key - 1);
        return edges.Order().Select(e => (double?)e).FirstOrDefault(edge => IsBetweenColumns(lines, edge!.Value));
    }

    private static bool IsBetweenColumns(List<PdfLine> lines, double edge)
    {
        // The left column's first line may stand a little higher.
        var first = Math.Max(0, lines.FindIndex(l => l.Cells.Any(c => c.Left >= edge)) - 1);
        var last = lines.FindLastIndex(l => l.Cells.Any(c => c.Left >= edge));
        var beside = lines[first..(last + 1)].Where(l => !IsTableRow(l)).ToList();
        var cells = beside.Where(l => !Crosses(l, edge)).SelectMany(l => l.Cells).ToLookup(c => c.Left >= edge);
        return beside.Count(l => Crosses(l, edge)) <= CrossingMax * beside.Count && IsText(cells[false]) && IsText(cells[true]);
    }

    private static bool IsText(IEnumerable<PdfCell> cells) =>
        cells.Count() >= LinesMin && cells.Average(c => c.Words) >= WordsMin;

    private static bool IsTableRow(PdfLine line) => line.Cells.Count > 2 && line.Cells.Average(c => c.Words) < WordsMin;

    /// <summary>Lines that go across the page, and the rows of tables that do.</summary>
    private static HashSet<PdfLine> Across(List<PdfLine> lines, double edge)
    {
        const int apartMax = 2;
        var across = lines.Where(l => Crosses(l, edge)).ToHashSet();
        var table = new List<PdfLine>();
        var last = 0;
        foreach (var (i, row) in lines.Index().Where(l => IsTableRow(l.Item)))
        {
            if (i - last > apartMax)
            {
                Add();
            }
            table.Add(row);
            last = i;
        }
        Add();
        return across;

        void Add()
        {
            across.UnionWith(IsInColumn(table, edge) ? [] : table);
            table.Clear();
        }
    }

    /// <summary>Whether a table stands in one column, with nothing or the lines of a text beside it.</summary>
    private static bool IsInColumn(List<PdfLine> table, double edge)
    {
        const double alignedMax = 3;
        var sides = table.SelectMany(l => l.Cells).ToLookup(c => c.Left >= edge);
        return !sides[true].Any()
            || (sides[true].Any(c => c.Left < edge + alignedMax) && (IsTextBeside(sides[true]) || IsTextBeside(sides[false])));

        bool IsTextBeside(IEnumerable<PdfCell> side) =>
            side.Count() <= table.Count && side.Select(c => (double)c.Words).DefaultIfEmpty(WordsMin).Average() >= WordsMin;
    }

    private static bool IsHeadingOf(PdfLine line, PdfLine below, double edge) =>
        line.Cells.Count == 1 && line.Right < edge && (line.Size > below.Size || line.IsBold);

    private static bool Crosses(PdfLine line, double edge) => line.Cells.Any(c => c.Left < edge && c.Right > edge);

    private static void AddPart(List<PdfLine> to, PdfLine line, IEnumerable<PdfCell> cells, double? columnRight)
    {
        var part = cells.ToList();
        if (part.Count > 0)
        {
            to.Add(PdfLine.Of(line.Page, part) with { ColumnRight = columnRight });
        }
    }
}
