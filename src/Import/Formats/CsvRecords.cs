using CsvHelper;

namespace MiniMilvus.Import.Formats;

/// <summary>One pass over the records of a CSV file, from its start. It leaves the file open.</summary>
internal sealed class CsvRecords : IAsyncDisposable
{
    private const int BufferBytes = 1024 * 1024;

    private readonly Stream? _transcoded;
    private readonly bool _hasQuoting;
    private readonly bool _trims;

    private CsvRecords(CsvReader reader, Stream? transcoded, bool hasQuoting, bool trims)
    {
        Reader = reader;
        _transcoded = transcoded;
        _hasQuoting = hasQuoting;
        _trims = trims;
    }

    public CsvReader Reader { get; }

    /// <summary>The cell indices of the current record.</summary>
    public IEnumerable<int> Cells => Enumerable.Range(0, Reader.FieldCount);

    /// <summary>Spreadsheets save an empty row as bare separators.</summary>
    public bool IsBlank => Cells.All(i => Reader.GetSpan(i).Trim(" \t"u8).IsEmpty);

    public static async ValueTask<CsvRecords> OpenAsync(
        Stream file, char separator, bool trims, ImportOptions options, Action<CsvMalformedRecord>? onMalformed, CancellationToken ct)
    {
        var transcoded = await TextFile.ToUtf8Async(file, ct);
        var text = transcoded ?? file;
        if (options.Escape == '\\')
        {
            text = new BackslashEscapeStream(text, separator, trims);
        }

        var hasQuoting = options.IsQuoted != false;
        var settings = new CsvReaderOptions
        {
            Mode = hasQuoting ? CsvMode.Rfc4180 : CsvMode.NoEscape,
            Separator = separator,
            HasHeader = false,
            TrackLineNumbers = true,
            TrimWhitespace = trims,
            MaxRecordSize = options.RowBytesMax,
            BufferSize = (int)Math.Clamp(file.Length, 256, BufferBytes),
            OnMalformedRecord = onMalformed,
        };
        return new CsvRecords(CsvReader.Create(text, settings, leaveOpen: true), transcoded, hasQuoting, trims);
    }

    public bool IsQuoted(int cell) => _hasQuoting && Raw(cell).StartsWith((byte)'"');

    /// <summary>The text between the quotes of a cell as the file has it. Empty if the cell is not quoted.</summary>
    public ReadOnlySpan<byte> Enclosed(int cell) => IsQuoted(cell) && Raw(cell) is [_, .. var enclosed, _] ? enclosed : [];

    public async ValueTask DisposeAsync()
    {
        await Reader.DisposeAsync();
        if (_transcoded is not null)
        {
            await _transcoded.DisposeAsync();
        }
    }

    private ReadOnlySpan<byte> Raw(int cell) => _trims ? Reader.GetRawSpan(cell).Trim(" \t"u8) : Reader.GetRawSpan(cell);
}
