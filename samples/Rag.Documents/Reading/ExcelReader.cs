using System.Globalization;
using System.Text.RegularExpressions;
using DocumentFormat.OpenXml;
using DocumentFormat.OpenXml.Packaging;
using S = DocumentFormat.OpenXml.Spreadsheet;

namespace MiniMilvus.Rag.Reading;

/// <summary>Reads Excel workbooks (.xlsx): each visible sheet is a heading followed by its rows, with their column names.</summary>
internal static partial class ExcelReader
{
    /// <summary>Rows times columns that are in use, per sheet.</summary>
    private const int CellsMax = 10_000_000;

    /// <param name="Cells">The cells that are not empty, by column number.</param>
    private sealed record Row(int Number, Dictionary<int, string> Cells, bool IsBold);

    public static DocumentView Read(string name, byte[] bytes)
    {
        using var package = ZipPackage.WithoutDanglingRelationships(ZipPackage.Open(name, bytes));
        using var excel = SpreadsheetDocument.Open(package, isEditable: false);
        var workbook = excel.WorkbookPart ?? throw new UnreadableFileException("damaged: an Excel file without a workbook");
        var cells = new ExcelCells(workbook);
        var document = new DocumentBuilder(name);
        document.Warn(cells.StrikesConditionally ? "cells that a conditional format strikes are read like any other" : null);
        foreach (var sheet in workbook.Workbook?.Sheets?.Elements<S.Sheet>() ?? [])
        {
            if (sheet.State?.InnerText is null or "visible" && PartOf(sheet, workbook) is WorksheetPart part
                && ReadRows(part, cells) is { Count: > 0 } rows)
            {
                document.AddHeading(sheet.Name?.Value ?? "", 1);
                AddTables(document, rows, HeaderRows(part));
            }
        }
        return document.Build();
    }

    private static OpenXmlPart PartOf(S.Sheet sheet, WorkbookPart workbook) => workbook.TryGetPartById(sheet.Id?.Value ?? "", out var part)
        ? part
        : throw new UnreadableFileException($"damaged: sheet {sheet.Name} is missing");

    /// <summary>Streams the sheet, because its object model takes about twenty times the size of its XML.</summary>
    private static List<Row> ReadRows(WorksheetPart sheet, ExcelCells cells)
    {
        var rows = new List<Row>();
        var merged = new List<string>();
        var number = 0;
        using var reader = OpenXmlReader.Create(sheet);
        while (reader.Read())
        {
            if (reader.IsStartElement && reader.ElementType == typeof(S.Row) && reader.LoadCurrentElement() is S.Row row)
            {
                number = (int?)row.RowIndex?.Value ?? number + 1;
                rows.Add(ReadRow(row, number, cells));
            }
            else if (reader.IsStartElement && reader.ElementType == typeof(S.MergeCell) && reader.LoadCurrentElement() is S.MergeCell range)
            {
                merged.Add(range.Reference?.Value ?? "");
            }
        }
        rows.RemoveAll(r => r.Cells.Count == 0);
        if ((long)rows.Count * Columns(rows).Count > CellsMax)
        {
            throw new UnreadableFileException($"a sheet with more than {CellsMax:N0} cells");
        }
        FillMergedCells(rows, merged);
        return rows;
    }

    private static Row ReadRow(S.Row row, int number, ExcelCells cells)
    {
        var (texts, column, isBold) = (new Dictionary<int, string>(), 0, true);
        foreach (var cell in row.Elements<S.Cell>())
        {
            column = cell.CellReference?.Value is { } reference ? ColumnOf(reference) : column + 1;
            if (cells.Text(cell) is var text && !string.IsNullOrWhiteSpace(text))
            {
                texts[column] = text;
                isBold &= cells.IsBold(cell);
            }
        }
        return new Row(number, texts, isBold);
    }

    /// <summary>A cell that spans several rows applies to each of them.</summary>
    private static void FillMergedCells(List<Row> rows, List<string> ranges)
    {
        var lastRows = ranges.Select(r => r.Split(':')).ToLookup(r => (Row: RowOf(r[0]), Column: ColumnOf(r[0])), r => RowOf(r[^1]));
        var spanning = new Dictionary<int, (string Text, int LastRow)>();
        foreach (var row in rows)
        {
            foreach (var (column, text) in row.Cells.Where(c => lastRows.Contains((row.Number, c.Key))))
            {
                spanning[column] = (text, lastRows[(row.Number, column)].Max());
            }
            foreach (var (column, cell) in spanning.Where(s => s.Value.LastRow >= row.Number))
            {
                row.Cells.TryAdd(column, cell.Text);
            }
        }
    }

    /// <summary>The header rows of ranges that were formatted as tables.</summary>
    private static HashSet<int> HeaderRows(WorksheetPart sheet) =>
    [
        .. sheet.TableDefinitionParts.Select(p => p.Table).OfType<S.Table>().Where(t => t.HeaderRowCount?.Value != 0)
            .Select(t => RowOf(t.Reference?.Value ?? "")),
    ];

    /// <summary>A sheet may hold several tables. Each after the first is recognized by its header row.</summary>
    private static void AddTables(DocumentBuilder document, List<Row> rows, HashSet<int> headerRows)
    {
        var starts = Enumerable.Range(0, rows.Count).Where(i => i == 0 || IsHeader(i)).Append(rows.Count).ToList();
        foreach (var (start, end) in starts.Zip(starts.Skip(1)))
        {
            var table = rows[start..end];
            var columns = Columns(table);
            var cells = table.ConvertAll(r => new TableRow([.. columns.Select(c => r.Cells.GetValueOrDefault(c, ""))], r.Number));
            // A title may be bold too.
            var isNamed = IsHeader(start) && (headerRows.Contains(rows[start].Number) || TableStart.Find(cells, first: 0).Row == 0);
            TableRows.AddTo(document, cells, isNamed ? TableShape.NamedColumns : TableShape.Export);
        }

        // A bold row of totals has values, and no rows directly below it.
        bool IsHeader(int i) => headerRows.Contains(rows[i].Number)
            || (rows[i] is { IsBold: true, Cells.Count: > 1 } && !rows[i].Cells.Values.Any(TableRows.IsValue)
                && (i == 0 || rows[i - 1].Number < rows[i].Number - 1 || rows[i - 1].Cells.Count == 1)
                && i + 1 < rows.Count && !rows[i + 1].IsBold);
    }

    private static List<int> Columns(List<Row> rows) => [.. rows.SelectMany(r => r.Cells.Keys).Distinct().Order()];

    /// <summary>"AB12" is in column 28.</summary>
    private static int ColumnOf(string reference) =>
        reference.TakeWhile(char.IsAsciiLetter).Aggregate(0, (column, letter) => (column * 26) + char.ToUpperInvariant(letter) - 'A' + 1);

    private static int RowOf(string reference) =>
        Digits().Match(reference) is { Success: true } digits ? int.Parse(digits.ValueSpan, CultureInfo.InvariantCulture) : 0;

    [GeneratedRegex("[0-9]+")]
    private static partial Regex Digits();
}
