using System.Text.RegularExpressions;

namespace MiniMilvus.Rag.Reading;

/// <summary>
/// Rows of a table as sentences that stand by themselves: "Article: Lamp; Price: 19 €". Finds the header, also below a title line;
/// a row with one cell among fuller ones may name what follows.
/// </summary>
internal static partial class TableRows
{
    private const int HeaderCellCharsMax = 80;
    private const int RowCharsMax = 540;
    private const int RowNameCharsMax = 120;

    /// <returns>The column names; empty if the table has no header.</returns>
    public static string[] AddTo(DocumentBuilder document, IReadOnlyList<TableRow> rows, TableShape shape = TableShape.Unknown)
    {
        var filled = rows.Select(r => r.Unmarked()).Where(r => r.Filled > 0).ToList();
        // In a sparse spreadsheet most rows may have a single cell.
        var usual = Math.Max(UsualWidth(filled, shape), shape == TableShape.NamedColumns && filled is [{ Filled: > 1 }, ..] ? 2 : 0);
        var first = usual < 2 ? filled.Count : filled.FindIndex(r => r.Filled >= Math.Max(2, (int)Math.Round(usual * 0.7))
            || (shape == TableShape.NamedColumns && r.Cells.Length > 1 && string.IsNullOrWhiteSpace(r.Cells[0])));
        var isUncertain = false;
        if (shape == TableShape.Export && first < filled.Count)
        {
            (first, isUncertain) = TableStart.Find(filled, first);
            usual = Math.Max(usual, UsualWidth(filled[first..], shape));
        }
        for (var i = 0; i < first; i++)
        {
            // "Account | DE02…" is a label with its value, and to be found.
            AddAlone(document, filled[i], isHeading: i == 0 && first < filled.Count && filled[i].Filled == 1);
        }
        var whole = filled[first..];
        if (whole.Count == 0)
        {
            return [];
        }
        if (shape == TableShape.NamedRows || (usual == 2 && IsLabelled(whole, shape)))
        {
            whole.ForEach(r => AddRow(document, r, LabelledParts));
            return [];
        }
        var header = whole.Count > 1 && !isUncertain && (shape == TableShape.NamedColumns || IsHeader(whole[0], whole[1..], shape))
            ? whole[0].Cells.Select(c => TidyText.Clean(c).Replace('\n', ' ')).ToArray()
            : [];
        var body = header.Length > 0 ? whole.Where(r => !r.Cells.SequenceEqual(whole[0].Cells)).ToList() : whole;
        // Who groups rows below titles begins with one. Elsewhere a row with one cell just lacks the others.
        var hasTitles = usual > 2 && ((first > 0 && AreTitles(filled[first - 1], body)) || body is [{ Filled: 1 }, ..]);
        var notes = body.FindLastIndex(r => r.Filled > 1) + 1;
        foreach (var (i, row) in body.Index())
        {
            if (row.Filled == 1 && usual > 2 && (hasTitles || i >= notes))
            {
                AddAlone(document, row, isHeading: i < notes && body[i + 1].Filled > 1);
            }
            else
            {
                AddRow(document, row, cells => Parts(header, cells));
            }
        }
        return header;
    }

    /// <summary>A row with hidden text is added twice: as it is displayed, and whole.</summary>
    private static void AddRow(DocumentBuilder document, TableRow row, Func<string[], IEnumerable<string>> partsOf)
    {
        AddParts(document, row, [.. partsOf(Array.ConvertAll(row.Marked ?? row.Cells, HiddenText.Displayed))], isHidden: false);
        if (row.Marked is not null)
        {
            AddParts(document, row, [.. partsOf(row.Cells)], isHidden: true);
        }
    }

    /// <summary>A long row becomes several, each of which begins with the row's first cell.</summary>
    private static void AddParts(DocumentBuilder document, TableRow row, List<string> parts, bool isHidden)
    {
        if (parts.Count == 0)
        {
            return;
        }
        var name = NameOf(parts);
        var text = "";
        document.StartAt(row.Offset);
        foreach (var part in parts)
        {
            if (text.Length > name.Length && text.Length + part.Length > RowCharsMax)
            {
                Flush();
                text = name;
            }
            text = text.Length == 0 ? part : $"{text}; {part}";
        }
        Flush();

        void Flush() => document.Add(TextBlockKind.TableRow, isHidden ? HiddenText.Mark(text) : text, page: row.Page, line: row.Line);
    }

    /// <summary>Its first cells, for the first alone may be a number.</summary>
    private static string NameOf(List<string> parts)
    {
        const int cellsMax = 2;
        var name = parts[0];
        for (var i = 1; i < Math.Min(cellsMax, parts.Count - 1) && name.Length + parts[i].Length < RowNameCharsMax; i++)
        {
            name = $"{name}; {parts[i]}";
        }
        return name.Length <= RowNameCharsMax ? name : "";
    }

    /// <summary>The first filled cell names the second.</summary>
    private static IEnumerable<string> LabelledParts(string[] cells) =>
        Array.FindAll(cells, c => !string.IsNullOrWhiteSpace(c)) is [var label, .. var values]
            ? Parts([label], values).DefaultIfEmpty(label)
            : [];

    private static IEnumerable<string> Parts(string[] header, string[] cells)
    {
        for (var i = 0; i < cells.Length; i++)
        {
            var cell = TidyText.Clean(cells[i]).Replace('\n', ' ');
            if (cell.Length > 0)
            {
                yield return i < header.Length && header[i].Length > 0 ? $"{header[i].Trim().TrimEnd(':')}: {cell}" : cell;
            }
        }
    }

    private static void AddAlone(DocumentBuilder document, TableRow row, bool isHeading)
    {
        var text = row.Prose ?? string.Join(' ', (row.Marked ?? row.Cells).Where(c => !string.IsNullOrWhiteSpace(c)));
        document.StartAt(row.Offset);
        document.Add(isHeading ? TextBlockKind.Heading : TextBlockKind.Paragraph, text, isHeading ? 3 : 0, row.Page, row.Line);
    }

    private static int UsualWidth(List<TableRow> rows, TableShape shape)
    {
        // The title lines of an export may outnumber its rows.
        var belowTitles = rows.SkipWhile(r => r.Filled == 1).ToList();
        var table = shape == TableShape.Export && belowTitles is [_, { Filled: > 1 }, { Filled: > 1 }, ..] ? belowTitles : rows;
        return table.Count == 0 ? 0 : table.Select(r => r.Filled).Order().ElementAt(table.Count / 2);
    }

    /// <summary>"Pilot | Ines Falk" is a label with its value, and no header of two columns.</summary>
    private static bool IsLabelled(List<TableRow> rows, TableShape shape) =>
        shape != TableShape.NamedColumns && rows.TrueForAll(r => r.Filled <= 2)
        && (rows.Count(r => r.Cells[0].TrimEnd().EndsWith(':')) > rows.Count / 2 || (shape == TableShape.Unknown && !HeadsTwo(rows)));

    /// <summary>
    /// Only what is surely a header: "Year | Price" above numbers, "Task | Person" above whole phrases. A wrong one would pair what does
    /// not belong together; without one, "Task: Person" is just a row too many.
    /// </summary>
    private static bool HeadsTwo(List<TableRow> rows)
    {
        var (first, value, below) = (rows[0].Cells[0].Trim(), Last(rows[0]), rows.Skip(1).ToList());
        return !value.Any(char.IsDigit) && !LikeNumber().IsMatch(value) && !Weekday().IsMatch(first)
            && (below.Count(r => Last(r).Any(char.IsDigit)) * 2 > below.Count
                || (!first.Contains(' ', StringComparison.Ordinal) && !value.Contains(' ', StringComparison.Ordinal)
                    && below.Count(r => r.Cells[0].Trim().Contains(' ', StringComparison.Ordinal)) * 2 > below.Count));
    }

    /// <summary>
    /// Titles of groups are alike, "Friday" and "Saturday", or longer than the names in the rows. "Rota in May" above a table has nothing
    /// to do with "Ole", who has no shifts.
    /// </summary>
    private static bool AreTitles(TableRow title, List<TableRow> rows) =>
        rows.Find(r => r.Filled == 1) is { } other
        && (Spaces(title) == Spaces(other)
            || rows.TrueForAll(r => r.Filled == 1 || r.Cells[0].Trim().Count(c => c == ' ') < Spaces(other)));

    private static int Spaces(TableRow row) => Last(row).Count(c => c == ' ');

    private static string Last(TableRow row) => row.Cells.Last(c => !string.IsNullOrWhiteSpace(c)).Trim();

    public static bool IsHeader(TableRow row, List<TableRow> below, TableShape shape)
    {
        var cells = row.Cells.Where(c => !string.IsNullOrWhiteSpace(c)).Select(c => c.Trim()).ToList();
        var others = below.Where(r => !r.Cells.SequenceEqual(row.Cells)).ToList();
        // What a column has again further down is data; only a whole header may be repeated.
        return !others.Any(r => r.Cells.Zip(row.Cells).Any(c => c.First == c.Second && !string.IsNullOrWhiteSpace(c.First)))
            && (shape == TableShape.Export || cells.TrueForAll(c => c.Length <= HeaderCellCharsMax))
            && AreNames(cells, shape)
            && !row.Cells.Index().Any(c => IsValue(c.Item) && (!Day().IsMatch(c.Item.Trim()) || HoldsValues(others, c.Index)));
    }

    /// <summary>A row of words may have one twice, and is data then; but banks repeat "Currency" in their wide exports.</summary>
    private static bool AreNames(List<string> cells, TableShape shape)
    {
        var distinct = cells.Distinct(StringComparer.OrdinalIgnoreCase).Count();
        return distinct == cells.Count || (shape == TableShape.Export && distinct * 5 >= cells.Count * 4);
    }

    // A day may head a column of a rota, but not one of days.
    private static bool HoldsValues(List<TableRow> rows, int column) =>
        rows.Count(r => IsValue(r.Cells.ElementAtOrDefault(column))) * 2 >= rows.Count;

    public static bool IsValue(string? cell) => cell is not null && Value().IsMatch(cell.Trim());

    // Numbers, prices, dates, times and mail addresses are data; a year may well head a column.
    [GeneratedRegex(@"^(?!(19|20)\d\d$)(?=.*\d)[\d\s.,:/%€$£+()*-]+(EUR|USD|GBP|CHF|Euro|Cent|Uhr|kg|g|m|cm|mm|l|h)?$|^\S+@\S+$")]
    private static partial Regex Value();

    [GeneratedRegex(
        @"^(\d{1,2}:\d\d(\s*[-–]\s*\d{1,2}:\d\d)?|\d{1,2}\.\s?\d{1,2}\.(\d{2,4})?|\d{1,2}/\d{1,2}(/\d{2,4})?|\d{4}-\d\d-\d\d)$")]
    private static partial Regex Day();

    [GeneratedRegex("^(geschlossen|frei|kostenlos|gratis|ja|nein|closed|free|yes|no|none|[-–])$", RegexOptions.IgnoreCase)]
    private static partial Regex LikeNumber();

    [GeneratedRegex(@"^((Mon|Tues|Wednes|Thurs|Fri|Satur|Sun)day|(Mon|Diens|Donners|Frei|Sams|Sonn)tag|Mittwoch|Sonnabend)s?\b")]
    private static partial Regex Weekday();
}
