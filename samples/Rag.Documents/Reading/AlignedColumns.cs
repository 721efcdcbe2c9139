using System.Text;
using System.Text.RegularExpressions;

namespace MiniMilvus.Rag.Reading;

/// <summary>Tables of plain text, whose columns are held apart by tabs or several spaces.</summary>
internal sealed partial class AlignedColumns(string[] lines)
{
    private const int TabStop = 8;

    /// <summary>A cell below a column may be moved so far.</summary>
    private const int ShiftMax = 2;

    private const int RowsMin = 3;

    private readonly int[] _tabbed = CountTabbed(lines);

    /// <returns>The rows from a line on; none where there is no table.</returns>
    public List<TableRow> Read(int first)
    {
        var columns = Cells(lines[first]);
        var tabbed = _tabbed[first] >= RowsMin ? Tabbed(first).First() : null;
        // A word processor sets a tab behind the number of a list item.
        if ((tabbed?.Filled ?? columns.Count) == 2 && Lines.Bullet(lines[first].Trim()) is not null)
        {
            return [];
        }
        var rows = new List<TableRow>();
        for (var i = first; i < lines.Length && Place(Cells(lines[i]), columns) is { } cells; i++)
        {
            rows.Add(new TableRow(cells, i + 1));
        }
        if (rows.Count > 0 && ClauseNumber().IsMatch(rows[0].Cells[0]) && rows.Exists(IsClause))
        {
            return [];
        }
        return tabbed is not null && _tabbed[first] >= rows.Count ? [.. Tabbed(first)]
            : rows.Count >= RowsMin ? rows
            : [];
    }

    /// <summary>"2.1  Enter your dates first" is of a text whose clauses are numbered; "2.1  3.50" may be of a table.</summary>
    private static bool IsClause(TableRow row) =>
        row.Cells is [var number, [>= 'A', ..] text] && number.Contains('.', StringComparison.Ordinal) && ClauseNumber().IsMatch(number)
        && text.Count(c => c == ' ') >= 2;

    /// <summary>As spreadsheets write them: one tab between two cells, also where a cell is empty.</summary>
    private IEnumerable<TableRow> Tabbed(int first) => Enumerable.Range(first, _tabbed[first])
        .Select(i => new TableRow([.. lines[i].Split('\t').Select(c => c.Trim())], i + 1));

    /// <summary>
    /// How many such rows begin at each line. Counted once for all lines: an indented text has a tab in every line and no table.
    /// </summary>
    private static int[] CountTabbed(string[] lines)
    {
        var counts = new int[lines.Length];
        var end = 0;
        for (var first = 0; first < lines.Length; first = end)
        {
            var filled = new int[lines[first].Count(c => c == '\t') + 1]; // up to which line each column has something
            for (; end < lines.Length && lines[end].Split('\t') is var cells && cells.Length == filled.Length; end++)
            {
                foreach (var (column, _) in cells.Index().Where(c => !string.IsNullOrWhiteSpace(c.Item)))
                {
                    filled[column] = end + 1;
                }
            }
            // Who lines columns up by eye needs several tabs for one step, and leaves whole columns empty.
            var whole = filled.Length == 1 ? first : filled.Min();
            for (var i = first; i < whole; i++)
            {
                counts[i] = end - i;
            }
        }
        return counts;
    }

    /// <summary>A row may leave columns empty; then its cells stand below those of the first row.</summary>
    /// <returns>Null for what is no row of this table.</returns>
    private static string[]? Place(IReadOnlyList<Match> cells, IReadOnlyList<Match> columns)
    {
        if (cells.Count < 2 || cells.Count > columns.Count)
        {
            return null;
        }
        if (cells.Count == columns.Count)
        {
            return [.. cells.Select(c => c.Value)];
        }
        var placed = columns
            .Select(column => cells.FirstOrDefault(c => Math.Abs(c.Index - column.Index) <= ShiftMax)?.Value ?? "").ToArray();
        return placed.Count(c => c.Length > 0) == cells.Count ? placed : null;
    }

    private static IReadOnlyList<Match> Cells(string line)
    {
        if (!line.Contains('\t'))
        {
            return Cell().Matches(line).ToList();
        }
        var spaced = new StringBuilder();
        foreach (var part in line.Split('\t'))
        {
            spaced.Append(part);
            spaced.Append(' ', Math.Max(3, TabStop - (spaced.Length % TabStop))); // fewer may hold no columns apart
        }
        return Cell().Matches(spaced.ToString()).ToList();
    }

    [GeneratedRegex(@"^\d{1,2}(\.\d{1,2})*\.?$")]
    private static partial Regex ClauseNumber();

    // Many people type two spaces after a sentence; "Nr." and "Anna P." are cells.
    [GeneratedRegex("""\S+(?:(?:\s|(?<=\S\s\S+\s\S+[.!?]["'”)]?) {2})\S+)*""")]
    private static partial Regex Cell();
}
