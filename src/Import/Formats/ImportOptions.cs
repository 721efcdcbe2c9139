using System.Collections.Immutable;
using System.Globalization;
using System.Text.RegularExpressions;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Import.Formats;

/// <summary>An import's options, by Milvus's names.</summary>
/// <param name="Timeout">Measured from the request; null for no timeout.</param>
/// <param name="Separator">The separator of CSV files; null to detect it from the header.</param>
/// <param name="NullKey">What stands for null in CSV files.</param>
/// <param name="DecimalMark">The decimal mark of numbers in text; null to infer it. Milvus has no such option.</param>
internal sealed partial record ImportOptions(TimeSpan? Timeout, char? Separator, string NullKey, char? DecimalMark = null)
{
    private const string Names = "timeout, skip_columns, sep, quote, escape, nullkey and decimal";

    /// <summary>The columns that are not imported.</summary>
    public ImmutableHashSet<string> SkipColumns { get; init; } = [];

    /// <summary>Whether quotes enclose values in CSV files; null if the file must show it.</summary>
    public bool? IsQuoted { get; init; }

    /// <summary>What precedes a quote within a quoted value; null if the file must show that it is another quote.</summary>
    public char? Escape { get; init; }

    /// <summary>The memory that a reader may use for a file's pages, and for one row. No option sets it: a server gives its own.</summary>
    public long MemoryBytes { get; init; } = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 4;

    /// <summary>A row is in buffers that double as they grow and are then pooled, and its values take several times their text.</summary>
    public int RowBytesMax => (int)Math.Min(MemoryBytes / 16, Array.MaxLength / 4);

    public static ImportOptions Of(IEnumerable<KeyValuePair<string, string>> given)
    {
        var options = new ImportOptions(null, null, "");
        foreach (var (name, value) in given)
        {
            options = name switch
            {
                "timeout" => options with { Timeout = Duration(value) },
                "sep" => options with { Separator = Character(value) },
                "skip_columns" => options with { SkipColumns = Columns(value) },
                "quote" when value is "\"" or "none" or "" => options with { IsQuoted = value == "\"" },
                "quote" => throw MiniMilvusException.Invalid($"option quote: expected '\"' or 'none', found '{value}'"),
                "escape" when value is "\"" or "\\" => options with { Escape = value[0] },
                "escape" => throw MiniMilvusException.Invalid($"option escape: expected '\"' or '\\', found '{value}'"),
                "nullkey" => options with { NullKey = value },
                "decimal" when value is "." or "," => options with { DecimalMark = value[0] },
                "decimal" => throw MiniMilvusException.Invalid($"option decimal: expected '.' or ',', found '{value}'"),
                // This server has no disk quota.
                "skip_disk_quota_check" => options,
                "backup" or "l0_import" when value.Equals("false", StringComparison.OrdinalIgnoreCase) => options,
                "backup" or "l0_import" => throw MiniMilvusException.Invalid(ErrorReason.NotSupported,
                    $"option {name}: files of a Milvus backup are not supported by this server; expected json, jsonl, csv, parquet or npy"),
                _ => throw MiniMilvusException.Invalid($"expected the options {Names}, found '{name}'"),
            };
        }

        if (options is { IsQuoted: false, Escape: not null })
        {
            throw MiniMilvusException.Invalid("option escape: it applies within quotes, but the option 'quote' is 'none'; remove one");
        }

        return options;
    }

    private static ImmutableHashSet<string> Columns(string value) => value.StartsWith("[\"", StringComparison.Ordinal)
        ? throw MiniMilvusException.Invalid($"option skip_columns: expected one string of comma-separated names, found {value}")
        : [.. value.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)];

    private static char Character(string value) => value switch
    {
        "\\t" => '\t',
        [var one] when char.IsAscii(one) && one is not ('"' or '\n' or '\r') => one,
        _ => throw MiniMilvusException.Invalid(
            $"option sep: expected one ASCII character other than quotes and line breaks, found '{value}'"),
    };

    /// <summary>Go's duration format: 300s, 1.5h, 1h45m.</summary>
    private static TimeSpan Duration(string value)
    {
        var match = Durations().Match(value);
        var seconds = match.Groups[1].Captures.Zip(match.Groups[2].Captures, (number, unit) =>
            double.Parse(number.Value, CultureInfo.InvariantCulture) * unit.Value switch
            {
                "h" => 3600,
                "m" => 60,
                "s" => 1,
                "ms" => 1e-3,
                _ => 1e-6,
            }).Sum();
        return match.Success && seconds is > 0 and < int.MaxValue
            ? TimeSpan.FromSeconds(seconds)
            : throw MiniMilvusException.Invalid($"option timeout: expected a time such as 300s, 1.5h or 1h45m, found '{value}'");
    }

    [GeneratedRegex(@"^(?:(\d{1,9}(?:\.\d{1,9})?)(h|ms|m|s|us))+$")]
    private static partial Regex Durations();
}
