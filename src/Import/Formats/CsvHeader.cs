using CsvHelper;
using MiniMilvus.Import.Values;

namespace MiniMilvus.Import.Formats;

/// <summary>The header of a CSV file. Titles and export details may precede it, and it determines the separator.</summary>
/// <param name="IsPadded">A space follows each separator. Such spaces are then not part of the values either.</param>
internal sealed record CsvHeader(char Separator, long Line, string[] Names, bool IsPadded)
{
    private const int SearchedRecordsMax = 50;
    private const int BufferBytes = 1024 * 1024;

    /// <summary>Returns the record that names the most fields. On a tie, the earlier separator and the earlier line win.</summary>
    public static async ValueTask<CsvHeader> FindAsync(
        Stream file, ImportFields fields, IEnumerable<char> separators, CancellationToken ct)
    {
        var records = new List<CsvHeader>();
        foreach (var separator in separators)
        {
            await ReadCandidatesAsync(file, separator, records, ct);
        }

        var best = records.MaxBy(r => r.Names.Where(fields.Contains).Distinct(StringComparer.OrdinalIgnoreCase).Count());
        if (best is null || !best.Names.Any(fields.Contains))
        {
            throw new FormatException($"expected a header with the names of fields ({fields.Names}), found " + (best is null
                ? "an empty file"
                : $"'{FileValue.Shorten(string.Join(best.Separator, best.Names))}'; the option 'sep' sets another separator"));
        }

        return fields.HasDynamicField && best.Names.Any(name => name.Contains('\uFFFD', StringComparison.Ordinal))
            ? throw new FormatException($"line {best.Line}: {TextFile.NotUtf8}")
            : best;
    }

    public static CsvReaderOptions Options(Stream file, char separator, bool trims) => new()
    {
        Separator = separator,
        HasHeader = false,
        TrackLineNumbers = true,
        TrimWhitespace = trims,
        MaxRecordSize = IRowSource.RowBytesMax,
        BufferSize = (int)Math.Clamp(file.Length, 256, BufferBytes),
    };

    private static async Task ReadCandidatesAsync(Stream file, char separator, List<CsvHeader> records, CancellationToken ct)
    {
        await using var text = await TextFile.ToUtf8Async(file, ct);
        await using var reader = CsvReader.Create(text ?? file, Options(file, separator, trims: true), leaveOpen: true);
        try
        {
            for (var count = 0; count < SearchedRecordsMax && await reader.ReadAsync(ct); count++)
            {
                if (reader.ByteOffset + reader.RawRecord.Length > BufferBytes)
                {
                    return;
                }

                var cells = Enumerable.Range(0, reader.FieldCount);
                var isPadded = reader.FieldCount > 1 && cells.Skip(1).All(i => reader.GetRawSpan(i).StartsWith((byte)' '));
                records.Add(new CsvHeader(separator, reader.LineNumber, [.. cells.Select(i => reader.GetString(i).Trim())], isPadded));
            }
        }
        catch (CsvFormatException) when (records.Count > 0)
        {
            // With the wrong separator a quote can appear unclosed. With the right one, reading the rows reports the error.
        }
    }
}
