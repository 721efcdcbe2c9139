using System.Text;
using CsvHelper;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core.Errors;
using MiniMilvus.Import.Literals;
using MiniMilvus.Import.Rows;
using MiniMilvus.Import.Values;

namespace MiniMilvus.Import.Formats;

/// <summary>CSV and TSV files with a header. Columns that match no field go into the dynamic field as strings.</summary>
internal sealed class CsvRows : IRowSource
{
    private readonly Stream _file;
    private readonly CsvRecords _records;
    private readonly CsvReader _reader;
    private readonly QuotingCheck _quoting;
    private readonly ImportFields _fields;
    private readonly CsvHeader _header;
    private readonly int[] _matches;
    private readonly byte[] _null;

    private CsvRows(
        Stream file, CsvRecords records, QuotingCheck quoting, ImportFields fields, CsvHeader header, int[] matches, byte[] none)
    {
        (_file, _records, _reader, _quoting) = (file, records, records.Reader, quoting);
        (_fields, _header, _matches, _null) = (fields, header, matches, none);
        fields.Numbers.ImpliesPoint = header.Separator == ',';
    }

    public long BytesRead => _file.Position;

    /// <param name="separators">The candidates, most likely first.</param>
    public static async ValueTask<CsvRows> OpenAsync(
        Stream file, ImportFields fields, IEnumerable<char> separators, ImportOptions options, CancellationToken ct)
    {
        var header = await CsvHeader.FindAsync(file, fields, separators, options, ct);
        int[] matches;
        try
        {
            matches = fields.Match(header.Columns);
        }
        catch (FormatException e)
        {
            throw new FormatException($"line {header.Line}: {e.Message}", e);
        }

        bool[] isText = [.. matches.Select(m => m < 0 || fields[m].DataType is DataType.VarChar or DataType.Json)];
        var quoting = new QuotingCheck(file, header, options, isText);
        var records = await quoting.OpenRecordsAsync(ct);
        return new CsvRows(file, records, quoting, fields, header, matches, Encoding.UTF8.GetBytes(options.NullKey));
    }

    public async ValueTask<RowChunk?> ReadAsync(CancellationToken ct)
    {
        var rows = new ChunkBuilder(_fields);
        while (!rows.IsFull && await _reader.ReadAsync(ct))
        {
            if (_reader.LineNumber == _header.Line || _records.IsBlank)
            {
                continue;
            }

            if (_reader.LineNumber > _header.Line)
            {
                await _quoting.CheckAsync(_records, ct);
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
        await _records.DisposeAsync();
        await _file.DisposeAsync();
    }

    private string Shown() => FileValue.Shorten(Encoding.UTF8.GetString(_reader.RawRecord));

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
                var remedy = _reader.RawRecord.Contains((byte)'"') ? $"; {QuotingCheck.Remedy}" : "";
                throw new FormatException(
                    $"expected {_matches.Length} values as in the header, found {_reader.FieldCount}: '{Shown()}'{remedy}");
            }

            for (var i = 0; i < _matches.Length; i++)
            {
                column = _header.Columns[i];
                if (_matches[i] != ImportFields.Skip)
                {
                    AddCell(rows, _matches[i], column, Cell(i));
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

    private static void AddCell(ChunkBuilder rows, int target, string column, FileValue? cell)
    {
        try
        {
            rows.Add(target, column, cell);
        }
        catch (FormatException e) when (!e.Message.Contains(FileValue.Show(cell), StringComparison.Ordinal))
        {
            throw new FormatException($"{e.Message}; the cell is {FileValue.Show(cell)}", e);
        }
    }

    private FileValue? Cell(int at) => IsNull(at) ? null : FloatVector(at) ?? new FileValue.Text(TextFile.Decode(_reader.GetSpan(at)));

    /// <summary>Reads the usual form of a vector without making a string of it. Returns null for any other cell.</summary>
    private FileValue? FloatVector(int at)
    {
        if (_matches[at] < 0 || _fields[_matches[at]] is not { DataType: DataType.FloatVector } field)
        {
            return null;
        }

        var cell = _reader.GetSpan(at);
        var values = new float[VectorText.DimOf(field)];
        return FloatArrayReader.TryRead(cell, values, out var count, out var length) && count == values.Length && length == cell.Length
            ? new FileValue.Packed<float>(values)
            : null;
    }

    private bool IsNull(int at)
    {
        var cell = _reader.GetSpan(at);
        var target = _matches[at];
        if (target == ImportFields.Empty)
        {
            return cell.Trim(" "u8).IsEmpty || cell.SequenceEqual(_null);
        }

        if (!cell.SequenceEqual(_null) || (target >= 0 && !ImportFields.AcceptsNull(_fields[target])))
        {
            return false;
        }

        // Writers quote a string that would otherwise read as a null. One that quotes every cell also writes a null as "".
        var isString = target == ImportFields.DynamicKey || _fields[target].DataType == DataType.VarChar;
        return !isString || !_records.IsQuoted(at) || (cell.IsEmpty && _quoting.QuotesEveryCell);
    }
}
