using System.Text;
using CsvHelper;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core.Errors;
using MiniMilvus.Import.Values;

namespace MiniMilvus.Import.Formats;

/// <summary>
/// CSV and TSV files with a header. Columns that match no field go into the dynamic field as strings, or are skipped if the collection has
/// none, as in Milvus.
/// </summary>
internal sealed class CsvRows : IRowSource
{
    private readonly Stream _file;
    private readonly Stream? _transcoded;
    private readonly ImportFields _fields;
    private readonly CsvHeader _header;
    private readonly int[] _matches;
    private readonly byte[] _null;
    private readonly CsvReader _reader;

    private CsvRows(Stream file, Stream? transcoded, ImportFields fields, CsvHeader header, int[] matches, string nullKey)
    {
        (_file, _transcoded, _fields, _header, _matches) = (file, transcoded, fields, header, matches);
        _null = Encoding.UTF8.GetBytes(nullKey);
        fields.Numbers.ImpliesPoint = header.Separator == ',';
        var options = CsvHeader.Options(file, header.Separator, header.IsPadded) with { OnMalformedRecord = RejectBadQuotes };
        _reader = CsvReader.Create(transcoded ?? file, options, leaveOpen: true);
    }

    public long BytesRead => _file.Position;

    /// <param name="separators">The candidates, most likely first.</param>
    /// <param name="nullKey">The text that stands for null.</param>
    public static async ValueTask<CsvRows> OpenAsync(
        Stream file, ImportFields fields, IEnumerable<char> separators, string nullKey, CancellationToken ct)
    {
        var header = await CsvHeader.FindAsync(file, fields, separators, ct);
        int[] matches;
        try
        {
            matches = fields.HasDynamicField ? fields.Match(header.Names) : fields.MatchAny(header.Names);
        }
        catch (FormatException e)
        {
            throw new FormatException($"line {header.Line}: {e.Message}", e);
        }

        return new CsvRows(file, await TextFile.ToUtf8Async(file, ct), fields, header, matches, nullKey);
    }

    public async ValueTask<RowChunk?> ReadAsync(CancellationToken ct)
    {
        var rows = new ChunkBuilder(_fields);
        while (!rows.IsFull && await _reader.ReadAsync(ct))
        {
            if (_reader.LineNumber == _header.Line || IsBlank())
            {
                continue;
            }

            if (_reader.LineNumber > _header.Line)
            {
                AddRow(rows);
            }
            else if (IsValidRow())
            {
                throw new FormatException($"line {_reader.LineNumber} is above the header in line {_header.Line}, but is also valid as "
                    + $"data: '{Shown()}'; remove it, or move it below the header");
            }
        }

        return rows.Build();
    }

    public async ValueTask DisposeAsync()
    {
        await _reader.DisposeAsync();
        await (_transcoded?.DisposeAsync() ?? ValueTask.CompletedTask);
        await _file.DisposeAsync();
    }

    private void RejectBadQuotes(CsvMalformedRecord record)
    {
        // Many TSV writers do not quote at all, so a quote inside a value is an ordinary character.
        var isUnquotedTsv = _header.Separator == '\t' && !$"\t{record.RawRecord}".Contains("\t\"", StringComparison.Ordinal);
        if (record.LineNumber >= _header.Line && !isUnquotedTsv)
        {
            throw new FormatException($"line {record.LineNumber}: expected a value with quotes to be enclosed in quotes, with its own "
                + $"quotes doubled, found '{FileValue.Shorten(record.RawRecord)}' ({record.Reason})");
        }
    }

    private string Shown() => FileValue.Shorten(Encoding.UTF8.GetString(_reader.RawRecord));

    /// <summary>Spreadsheets save an empty row as bare separators.</summary>
    private bool IsBlank() => Enumerable.Range(0, _reader.FieldCount).All(i => _reader.GetSpan(i).Trim(" \t"u8).IsEmpty);

    private bool IsValidRow()
    {
        try
        {
            AddRow(new ChunkBuilder(_fields) { Numbers = new TextNumbers(null) });
            return true;
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Invalid)
        {
            return false;
        }
    }

    private void AddRow(ChunkBuilder rows)
    {
        string? column = null;
        rows.Numbers.Line = _reader.LineNumber;
        try
        {
            if (_reader.FieldCount != _matches.Length)
            {
                throw new FormatException($"expected {_matches.Length} values as in the header, found {_reader.FieldCount}: '{Shown()}'");
            }

            for (var i = 0; i < _matches.Length; i++)
            {
                column = _header.Names[i];
                if (_matches[i] != ImportFields.None)
                {
                    AddCell(rows, _matches[i], Cell(i, _fields[_matches[i]]));
                }
                else if (column.Length > 0 && _fields.HasDynamicField) // pandas saves its index in a column without a name.
                {
                    rows.AddKey(column, new FileValue.Text(TextFile.Decode(_reader.GetSpan(i))));
                }
            }

            column = null;
            rows.EndRow(_reader.RawRecord.Length);
        }
        catch (FormatException e)
        {
            throw MiniMilvusException.Invalid($"line {_reader.LineNumber}, {rows.Error(column, e.Message).Message}");
        }
    }

    private static void AddCell(ChunkBuilder rows, int field, FileValue.Text? cell)
    {
        try
        {
            rows.Add(field, cell);
        }
        catch (FormatException e) when (!e.Message.Contains(FileValue.Show(cell), StringComparison.Ordinal))
        {
            throw new FormatException($"{e.Message}; the cell is {FileValue.Show(cell)}", e);
        }
    }

    private FileValue.Text? Cell(int at, FieldSchema field)
    {
        var cell = _reader.GetSpan(at);
        if (cell.SequenceEqual(_null) && ImportFields.AcceptsNull(field) && !(field.DataType == DataType.VarChar && IsEmptyString(at)))
        {
            return null;
        }

        return new FileValue.Text(TextFile.Decode(cell));
    }

    /// <summary>
    /// DuckDB, polars and pyarrow write an empty string as "" and a null as nothing. A writer that quotes every cell makes no such
    /// distinction.
    /// </summary>
    private bool IsEmptyString(int at) => _reader.GetRawSpan(at).Trim(" "u8).SequenceEqual("\"\""u8)
        && Enumerable.Range(0, _reader.FieldCount).Any(i => !_reader.GetRawSpan(i).TrimStart(" "u8).StartsWith((byte)'"'));
}
