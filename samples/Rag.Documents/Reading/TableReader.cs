using CsvHelper;

namespace MiniMilvus.Rag.Reading;

/// <summary>Comma-, semicolon- and tab-separated tables, as spreadsheets and shops export them.</summary>
internal static class TableReader
{
    /// <summary>Every passage repeats the column names, so a longer header ends with an ellipsis.</summary>
    private const int HeaderCharsMax = 4_000;

    private static readonly char[] Separators = [';', '\t', ',', '|'];

    public static DocumentView Read(string name, SourceText source)
    {
        var document = new DocumentBuilder(name, source);
        var (header, chars) = (TableRows.AddTo(document, Rows(source), TableShape.Export), 0);
        var fitting = header.TakeWhile(column => (chars += column.Length + 1) <= HeaderCharsMax).ToArray();
        return document.Build() with { Columns = header.Length == 0 ? null : fitting.Length < header.Length ? [.. fitting, "…"] : header };
    }

    private static List<TableRow> Rows(SourceText source)
    {
        var text = source.Normalized;
        var hint = text.StartsWith("sep=", StringComparison.OrdinalIgnoreCase) && text.Length > 4 ? text[4] : (char?)null;
        if (hint is not null)
        {
            text = text[(text.IndexOf('\n', StringComparison.Ordinal) + 1)..];
        }
        if (hint is { } given && char.IsAscii(given))
        {
            return Numbered(Rows(text, given));
        }
        var ways = Separators.Select(s => Rows(text, s)).ToList();
        // The header has no commas but those that separate; sentences below it may have them in every row. A title above it has other
        // parts.
        var header = ways.Select(HeaderOf).Where(i => i >= 0).DefaultIfEmpty(0).Min();
        return Numbered(ways.MaxBy(rows => Agreement(rows, header))!);

        // Rows are cited as a spreadsheet numbers them: an empty line is a row, and a row may span several lines.
        List<TableRow> Numbered(List<TableRow> rows) =>
            [.. rows.Select((row, i) => row with { Line = i + 1, Offset = source.StartOf(row.Line!.Value + (hint is null ? 0 : 1)) })];
    }

    private static int HeaderOf(List<TableRow> rows) => Enumerable.Range(0, rows.Count)
        .FirstOrDefault(i => rows[i].Cells.Length > 1 && rows.Skip(i + 1).Take(2).All(r => r.Cells.Length == rows[i].Cells.Length), -1);

    private static List<TableRow> Rows(string text, char separator)
    {
        var isBroken = false;
        var options = new CsvReaderOptions
        {
            Separator = separator, HasHeader = false, SkipEmptyLines = false, TrimWhitespace = true, TrackLineNumbers = true,
            OnMalformedRecord = record => isBroken |= record.Reason == CsvMalformedReason.UnterminatedQuote,
        };
        var rows = Read(text, options);
        // One quote that is never closed must not swallow the rest of the file.
        return isBroken ? Read(text, options with { AllowLineBreaksInQuotes = false, OnMalformedRecord = null }) : rows;
    }

    private static List<TableRow> Read(string text, CsvReaderOptions options)
    {
        var rows = new List<TableRow>();
        using var reader = CsvReader.FromText(text, options);
        while (reader.Read())
        {
            rows.Add(new TableRow(reader.Current.ToArray(), (int)reader.LineNumber));
        }
        return rows;
    }

    /// <summary>The right separator gives most rows the same number of columns, and more than one; the header has as many.</summary>
    private static double Agreement(List<TableRow> rows, int header)
    {
        var widths = rows.Where(r => r.Cells.Length > 1).GroupBy(r => r.Cells.Length).Select(g => (Width: g.Key, Rows: g.Count())).ToList();
        if (widths.Count == 0)
        {
            return 0;
        }
        var usual = widths.MaxBy(w => w.Rows).Width;
        var factor = rows.ElementAtOrDefault(header)?.Cells.Length == usual ? 10 : 1;
        return factor * widths.Max(w => w.Rows * (1 + Math.Log(w.Width))) / rows.Count;
    }
}
