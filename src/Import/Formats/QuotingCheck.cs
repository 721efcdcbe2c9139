using System.Text;
using CsvHelper;
using MiniMilvus.Import.Values;

namespace MiniMilvus.Import.Formats;

/// <summary>
/// A CSV file is read as RFC 4180 unless an option says otherwise, but some records are also valid, with other values, in a file without
/// quoting or with Spark's backslash escapes. This TSV has one row or two:
/// <code>
/// 1 → "A quotation that
/// 2 → ends here."
/// </code>
/// At the first such record, the whole file is searched for one that rules out the other reading. If there is none, the import fails
/// before the record is returned. The answer holds for the file, so it does not depend on the order of the records.
/// </summary>
/// <param name="isText">For each column, whether quotes could be part of its values.</param>
internal sealed class QuotingCheck(Stream file, CsvHeader header, ImportOptions options, bool[] isText)
{
    public const string Remedy = "if the file does not quote its values, set the option 'quote' to 'none'; "
        + "if it escapes quotes with backslashes, as Spark does, set the option 'escape' to '\\'";

    private const byte Quote = (byte)'"';
    private const byte Backslash = (byte)'\\';

    private readonly byte[] _null = Encoding.UTF8.GetBytes(options.NullKey);
    private readonly bool _isDeclared = options.IsQuoted is not null || options.Escape is not null;
    private bool _isQuotingProven = header.HasQuotes;
    private bool _isEscapeKnown = options.Escape is not null;
    private bool? _quotesEveryCell;
    private bool _hasQuotedCell = header.HasQuotes;
    private CsvMalformedRecord? _strayQuote;

    /// <summary>Valid once a record with an empty quoted cell has been checked.</summary>
    public bool QuotesEveryCell => _quotesEveryCell == true;

    public ValueTask<CsvRecords> OpenRecordsAsync(CancellationToken ct) =>
        CsvRecords.OpenAsync(file, header.Separator, header.IsPadded, options, RejectMalformed, ct);

    /// <summary>Throws <see cref="FormatException"/> if the current record has two readings.</summary>
    public async ValueTask CheckAsync(CsvRecords record, CancellationToken ct)
    {
        if (!record.Cells.Any(record.IsQuoted))
        {
            return;
        }

        _hasQuotedCell = true;
        if (_strayQuote is { } stray)
        {
            throw Malformed(stray);
        }

        if (!_isDeclared && !_isQuotingProven && MayBeUnquoted(record))
        {
            _isQuotingProven = await AnyRecordAsync(ProvesQuoting, ct);
            if (!_isQuotingProven)
            {
                throw Ambiguous(record, "its quotes can enclose a value or be part of the text", "'quote' to '\"' or to 'none'");
            }
        }

        if (!_isEscapeKnown && record.Cells.Any(i => record.Enclosed(i).Contains(Backslash)))
        {
            _isEscapeKnown = await AnyRecordAsync(r => r.Cells.Any(i => RulesOutBackslashEscapes(r.Enclosed(i))), ct);
            if (!_isEscapeKnown)
            {
                throw Ambiguous(record, "its backslashes can be escapes or text", "'escape' to '\\' for Spark's files, or else to '\"'");
            }
        }

        if (_quotesEveryCell is null && record.Cells.Any(i => record.IsQuoted(i) && record.Enclosed(i).IsEmpty))
        {
            _quotesEveryCell = !await AnyRecordAsync(r => !r.Cells.All(r.IsQuoted), ct);
        }
    }

    /// <summary>Spark writes quotes and backslashes within quotes only after a backslash, and nothing else after one.</summary>
    private static bool RulesOutBackslashEscapes(ReadOnlySpan<byte> enclosed)
    {
        for (var at = enclosed.IndexOfAny(Quote, Backslash); at >= 0; at = enclosed.IndexOfAny(Quote, Backslash))
        {
            if (enclosed[at..] is not [Backslash, Quote or Backslash, ..])
            {
                return true;
            }

            enclosed = enclosed[(at + 2)..];
        }

        return false;
    }

    private static bool SpansLines(CsvRecords record) => record.Reader.RawRecord.ContainsAny((byte)'\n', (byte)'\r');

    private static FormatException Ambiguous(CsvRecords record, string readings, string remedy) => new(
        $"line {record.Reader.LineNumber}: '{FileValue.Shorten(Encoding.UTF8.GetString(record.Reader.RawRecord))}' is ambiguous, "
        + $"because {readings}; set the option {remedy}");

    private static FormatException Malformed(CsvMalformedRecord record) => new(
        $"line {record.LineNumber}: expected a value with quotes to be enclosed in quotes, with its own quotes doubled, "
        + $"found '{FileValue.Shorten(record.RawRecord)}' ({record.Reason}); {Remedy}");

    /// <summary>Only TSV files are often written without quoting, but no file may lose rows to a pair of quotes.</summary>
    private bool MayBeUnquoted(CsvRecords record)
    {
        var hasQuotedText = record.Cells.Any(i => record.Enclosed(i) is [_, ..] enclosed && !enclosed.SequenceEqual(_null));
        return hasQuotedText && (header.Separator == '\t' || SpansLines(record));
    }

    private bool ProvesQuoting(CsvRecords record)
    {
        if (record.Reader.FieldCount != isText.Length)
        {
            return false;
        }

        var text = record.Reader.RawRecord;
        foreach (var line in text.SplitAny("\r\n"u8))
        {
            if (!text[line].Trim(" "u8).IsEmpty && text[line].Count((byte)header.Separator) != isText.Length - 1)
            {
                return true;
            }
        }

        return !SpansLines(record) && record.Cells.Any(i => record.IsQuoted(i) && (!isText[i] || record.Enclosed(i).Contains(Quote)));
    }

    private void RejectMalformed(CsvMalformedRecord record)
    {
        if (record.LineNumber < header.Line)
        {
            return;
        }

        // In a TSV file without any quoted cell, a quote within a value is text under either reading.
        if (header.Separator != '\t' || record.Reason != CsvMalformedReason.StrayQuote || _hasQuotedCell)
        {
            throw Malformed(record);
        }

        _strayQuote ??= record;
    }

    /// <summary>Searches the rows from the start of the file, and then restores the position of the main pass.</summary>
    private async ValueTask<bool> AnyRecordAsync(Func<CsvRecords, bool> test, CancellationToken ct)
    {
        var position = file.Position;
        var isFound = false;
        await using (var records = await OpenRecordsAsync(ct))
        {
            while (!isFound && await records.Reader.ReadAsync(ct))
            {
                isFound = records.Reader.LineNumber > header.Line && !records.IsBlank && test(records);
            }
        }

        file.Position = position;
        return isFound;
    }
}
