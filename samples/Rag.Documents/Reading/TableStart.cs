using System.Text.RegularExpressions;

namespace MiniMilvus.Rag.Reading;

/// <summary>
/// Where an exported table starts, if a title of several cells may stand above it:
/// <code>
/// Stocktaking |          | As of: 31.12.2026     leaves a column empty, and has a label
///             |          |                       an empty row follows
/// Item        | Quantity | Price                 words above numbers
/// Rye         | 3        | 4,90
/// </code>
/// Each of these signs also occurs in tables without a title. Two of them move the header down, and one alone makes it uncertain.
/// </summary>
/// <param name="Row">The index of the table's first row.</param>
/// <param name="IsUncertain">The rows must be stored without column names, because wrong names would misstate every row.</param>
internal sealed partial record TableStart(int Row, bool IsUncertain)
{
    private const int TitleRowsMax = 20;
    private const int SampleRows = 50;
    private const int LabelledCellsMax = 3;

    /// <param name="rows">The rows that are not empty.</param>
    /// <param name="first">The first row that is wide enough for a header.</param>
    public static TableStart Find(List<TableRow> rows, int first)
    {
        var dataRows = 0;
        // Two rows of data confirm the header above them. One may be a title, such as "Year | 2026".
        for (var i = first + 1; i < Math.Min(rows.Count - 1, first + TitleRowsMax) && dataRows < 2; i++)
        {
            var below = Below(rows, i);
            if (rows[i].Filled < 2 || IsSparse(rows[i], below) || IsLabelled(rows[i], below))
            {
                continue;
            }
            var mayBeHeader = TableRows.IsHeader(rows[i], below, TableShape.Export) && !rows[i].Cells.Any(Placeholder().IsMatch);
            var signs = mayBeHeader ? CountSigns(rows, first, i) : 0;
            if (signs >= 2 && dataRows == 0)
            {
                return new(i, IsUncertain: false);
            }
            if (signs > 0 && (dataRows == 0 || HeadsValues(rows[i], below)))
            {
                return new(first, IsUncertain: true);
            }
            dataRows++;
        }
        return new(first, IsUncertain: IsLikeTitle(rows, first));
    }

    /// <summary>Whether a row may be the title of a table without a header.</summary>
    private static bool IsLikeTitle(List<TableRow> rows, int row)
    {
        var below = Below(rows, row);
        return rows[row].Prose is not null || IsSparse(rows[row], below)
            || (below.Count > 0 && IsLabelled(rows[row], below) && FollowsGap(rows, row + 1));
    }

    /// <summary>The signs that the header is not the first row, but the candidate.</summary>
    private static int CountSigns(List<TableRow> rows, int first, int candidate)
    {
        var below = Below(rows, candidate);
        var above = rows[first..candidate].FindAll(row => row.Filled > 1);
        bool[] signs =
        [
            // A row of units has fewer cells than both the header above it and the rows below it.
            HeadsValues(rows[candidate], below) && rows[candidate].Filled >= Math.Min(rows[first].Filled, below[0].Filled),
            FollowsGap(rows, candidate) && !FollowsGap(rows, candidate + 1),
            above.TrueForAll(row => IsSparse(row, below)),
            rows[first].Prose is not null || IsLabelled(rows[first], below),
        ];
        return signs.Count(sign => sign);
    }

    private static List<TableRow> Below(List<TableRow> rows, int row) => [.. rows.Skip(row + 1).Where(r => r.Filled > 1).Take(SampleRows)];

    private static bool FollowsGap(List<TableRow> rows, int row) => rows[row].Line > rows[row - 1].Line + 1;

    /// <summary>Whether the row has a word above every column of values, and there is such a column.</summary>
    private static bool HeadsValues(TableRow row, List<TableRow> below)
    {
        var cells = Columns(below, IsAmount).ConvertAll(column => row.Cells.ElementAtOrDefault(column) ?? "");
        return cells.Count > 0 && cells.TrueForAll(cell => cell.Any(char.IsLetter) && !IsAmount(cell));
    }

    private static bool IsAmount(string cell) => TableRows.IsValue(cell) || cell is [>= '0' and <= '9', ..];

    /// <summary>Whether the row leaves a quarter of the used columns empty. An empty corner does not count.</summary>
    private static bool IsSparse(TableRow row, List<TableRow> below)
    {
        var used = Columns(below, cell => !string.IsNullOrWhiteSpace(cell));
        var empty = used.Count(column => column > 0 && string.IsNullOrWhiteSpace(row.Cells.ElementAtOrDefault(column)));
        return empty > 0 && 4 * empty >= used.Count;
    }

    /// <summary>"Customer: | Miller", "Stocktaking | As of: May" and "Stocktaking | 31.12.2026", but not "Name: | Price:".</summary>
    private static bool IsLabelled(TableRow row, List<TableRow> below)
    {
        var dateColumns = Columns(below, Date().IsMatch);
        var hasDate = row.Cells.Index().Count(cell => Date().IsMatch(cell.Item) && !dateColumns.Contains(cell.Index)) == 1;
        var hasLabel = Label().IsMatch(string.Join(' ', row.Cells)) && !row.Cells[^1].EndsWith(':');
        return row.Filled <= LabelledCellsMax && (hasDate || hasLabel);
    }

    /// <summary>The columns in which most rows have such a cell.</summary>
    private static List<int> Columns(List<TableRow> rows, Func<string, bool> matches) =>
    [
        .. rows.SelectMany(row => row.Cells.Index()).Where(cell => matches(cell.Item)).CountBy(cell => cell.Index)
            .Where(column => 2 * column.Value > rows.Count).Select(column => column.Key),
    ];

    /// <summary>Words that stand in place of a number.</summary>
    [GeneratedRegex("^(n/?a|nan|null|none|unknown|missing|tb[acd]|free|unbekannt|frei|gratis)$", RegexOptions.IgnoreCase)]
    private static partial Regex Placeholder();

    [GeneratedRegex(@"\p{L}: +\S")]
    private static partial Regex Label();

    [GeneratedRegex(@"\b(\d{1,2}[./]\d{1,2}[./]\d{4}|\d{4}-\d\d-\d\d)\b")]
    private static partial Regex Date();
}
