using AngleSharp.Dom;
using AngleSharp.Html.Dom;

namespace MiniMilvus.Rag.Reading;

/// <summary>The rows of a table on a web page, each with a cell for every column.</summary>
internal static class HtmlTable
{
    private const int ColumnsMax = 200;

    public static void AddTo(DocumentBuilder document, IHtmlTableElement table, int? line)
    {
        if (table.Caption is { } caption)
        {
            document.AddHeading(HtmlSight.TextOf(caption), 4, line: line);
        }
        var whole = table.Rows.Where(r => r.Cells.Length > 1).ToList();
        var shape = whole is [var first, ..] && first.Cells.All(c => c.TagName == "TH") ? TableShape.NamedColumns
            : whole.TrueForAll(r => r.Cells is [{ TagName: "TH" }, { TagName: "TD" }]) ? TableShape.NamedRows
            : whole is [{ ParentElement.TagName: "THEAD" }, _, ..] ? TableShape.NamedColumns
            : TableShape.Unknown;
        var rows = Rows(table, shape).Zip(table.Rows, (cells, row) => new TableRow(cells, line) { Offset = HtmlReader.Offset(row) });
        TableRows.AddTo(document, [.. rows], shape);
    }

    private static IEnumerable<string[]> Rows(IHtmlTableElement table, TableShape shape)
    {
        // What cells of the rows above still cover, by column.
        var covered = new Dictionary<int, (string Text, int Rows)>();
        foreach (var row in table.Rows)
        {
            var cells = new List<string>();
            var isOmitted = HtmlSight.IsOmitted(row) || HtmlSight.IsOmitted(row.ParentElement!);
            foreach (var cell in row.Cells)
            {
                AddCovered(cells);
                var text = isOmitted || HtmlSight.IsOmitted(cell) ? "" : HtmlSight.TextOf(cell);
                for (var i = 0; i < Math.Max(1, cell.ColumnSpan) && cells.Count < ColumnsMax; i++)
                {
                    // A wide name stands above each of its columns, a wide text is said once.
                    var part = i == 0 || (cell.TagName == "TH" && row.Cells.Length > 1) ? text : "";
                    if (cell.RowSpan > 1)
                    {
                        // A name in the header stands above all rows anyway.
                        covered[cells.Count] = (row.Index == 0 && shape == TableShape.NamedColumns ? "" : part, cell.RowSpan - 1);
                    }
                    cells.Add(part);
                }
            }
            AddCovered(cells);
            yield return [.. cells];
        }

        void AddCovered(List<string> cells)
        {
            while (covered.Remove(cells.Count, out var above))
            {
                if (above.Rows > 1)
                {
                    covered[cells.Count] = (above.Text, above.Rows - 1);
                }
                cells.Add(above.Text);
            }
        }
    }
}
