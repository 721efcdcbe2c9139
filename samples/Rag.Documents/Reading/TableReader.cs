using CsvHelper;

namespace MiniMilvus.Rag.Reading;

/// <summary>Comma-, semicolon- and tab-separated tables, as spreadsheets and shops export them.</summary>
internal static class TableReader
{
    /// <summary>Every passage repeats the column names, so a longer header ends with an ellipsis.</summary>
    private const int HeaderCharsMax = 4_000;

    public static DocumentView Read(string name, SourceText source)
    {
        var document = new DocumentBuilder(name, source);
        var rows = Rows(source);
        if (!source.Verbatim.StartsWith("sep=", StringComparison.Ordinal)
            && 2 * rows.Count(row => row.Cells.Any(cell => cell.Contains(';', StringComparison.Ordinal))) > rows.Count)
        {
            document.Warn("most rows have a semicolon inside a cell: if it is the separator, begin the file with the line \"sep=;\"");
        }
        var (header, chars) = (TableRows.AddTo(document, rows, TableShape.Export), 0);
        var fitting = header.TakeWhile(column => (chars += column.Length + 1) <= HeaderCharsMax).ToArray();
        return document.Build() with { Columns = header.Length == 0 ? null : fitting.Length < header.Length ? [.. fitting, "…"] : header };
    }

    private static List<TableRow> Rows(SourceText source)
    {
        var dialect = TableDialect.Detect(source.Normalized);
        var isBroken = false;
        var options = new CsvReaderOptions
        {
            Separator = dialect.Separator, HasHeader = false, SkipEmptyLines = false, TrimWhitespace = true, TrackLineNumbers = true,
            OnMalformedRecord = record => isBroken |= record.Reason == CsvMalformedReason.UnterminatedQuote,
        };
        var rows = Read(source, dialect, options);
        // One quote that is never closed must not swallow the rest of the file.
        return isBroken ? Read(source, dialect, options with { AllowLineBreaksInQuotes = false, OnMalformedRecord = null }) : rows;
    }

    private static List<TableRow> Read(SourceText source, TableDialect dialect, CsvReaderOptions options)
    {
        var rows = new List<TableRow>();
        using var reader = CsvReader.FromText(source.Normalized, options);
        while (reader.Read())
        {
            // Rows are cited as a spreadsheet numbers them: an empty line is a row, and a row may span several lines.
            var line = (int)reader.LineNumber;
            var row = new TableRow(reader.Current.ToArray(), rows.Count + 1) { Offset = source.StartOf(line) };
            if (line <= dialect.Prose.Count && row.Cells.Length > 1)
            {
                // A single line may also be a header that was typed with spaces.
                row = dialect.Prose.Count == 1 ? row with { Prose = dialect.Prose[0] } : row with { Cells = [dialect.Prose[line - 1]] };
            }
            rows.Add(row);
        }
        return rows;
    }
}
