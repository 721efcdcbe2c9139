using CsvHelper;
using MiniMilvus.Import.Values;

namespace MiniMilvus.Import.Formats;

/// <summary>The header of a CSV file. Titles and export details may precede it, and it determines the separator.</summary>
/// <param name="IsPadded">A space follows each separator. Such spaces are then not part of the values either.</param>
/// <param name="HasQuotes">A name is enclosed in quotes.</param>
internal sealed record CsvHeader(char Separator, long Line, string[] Names, bool IsPadded, bool HasQuotes)
{
    private const string Unnamed = "$column";
    private const int SearchedRecordsMax = 50;
    private const int SearchedBytesMax = 1024 * 1024;

    /// <summary>
    /// The names, including one for each unnamed column. Those at the start are the index of pandas, and get the names that it has in
    /// Parquet files. The others are numbered from 1.
    /// </summary>
    public string[] Columns { get; } = [.. Names.Select((name, i) => name switch
    {
        "" when Names.Take(i).All(string.IsNullOrEmpty) => $"__index_level_{i}__",
        "" => $"{Unnamed}{i + 1}",
        _ => name,
    })];

    public static bool IsUnnamed(string column) =>
        column.StartsWith(Unnamed, StringComparison.Ordinal) && int.TryParse(column.AsSpan(Unnamed.Length), out _);

    /// <summary>Returns the record that names the most fields. On a tie, the earlier separator and the earlier line win.</summary>
    public static async ValueTask<CsvHeader> FindAsync(
        Stream file, ImportFields fields, IEnumerable<char> separators, ImportOptions options, CancellationToken ct)
    {
        var records = new List<CsvHeader>();
        foreach (var separator in separators)
        {
            await ReadCandidatesAsync(file, separator, options, records, ct);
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

    private static async Task ReadCandidatesAsync(
        Stream file, char separator, ImportOptions options, List<CsvHeader> records, CancellationToken ct)
    {
        await using var text = await CsvRecords.OpenAsync(file, separator, trims: true, options, onMalformed: null, ct);
        var reader = text.Reader;
        try
        {
            for (var count = 0; count < SearchedRecordsMax && await reader.ReadAsync(ct); count++)
            {
                if (reader.ByteOffset + reader.RawRecord.Length > SearchedBytesMax)
                {
                    return;
                }

                var cells = Enumerable.Range(0, reader.FieldCount);
                var isPadded = reader.FieldCount > 1 && cells.Skip(1).All(i => reader.GetRawSpan(i).StartsWith((byte)' '));
                string[] names = [.. cells.Select(i => reader.GetString(i).Trim())];
                records.Add(new CsvHeader(separator, reader.LineNumber, names, isPadded, cells.Any(text.IsQuoted)));
            }
        }
        catch (CsvFormatException) when (records.Count > 0)
        {
            // With the wrong separator a quote can appear unclosed. With the right one, reading the rows reports the error.
        }
    }
}
