using System.Collections.Immutable;
using System.Globalization;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Import.Literals;
using MiniMilvus.Import.Rows;
using MiniMilvus.Import.Values;
using NodaTime;
using static MiniMilvus.Import.Values.FileValue;

namespace MiniMilvus.Import.Formats;

/// <summary>
/// A folder such as <c>tenant=acme</c>. Spark, DuckDB and pandas partition their output this way (Hive partitioning), and leave the column
/// out of the files.
/// </summary>
internal sealed class FolderColumn
{
    private const string HiveNull = "__HIVE_DEFAULT_PARTITION__";

    private FieldData? _stored;

    private FolderColumn(string folder)
    {
        var parts = folder.Split('=', 2);
        Folder = Shorten(folder);
        Name = Uri.UnescapeDataString(parts[0]);
        Value = parts[1] == HiveNull ? null : new Text(Uri.UnescapeDataString(parts[1]));
    }

    /// <summary>For error messages.</summary>
    public string Folder { get; }

    public string Name { get; }

    public Text? Value { get; private set; }

    /// <summary>A field index or <see cref="ImportFields.DynamicKey"/>.</summary>
    public int Target { get; private set; }

    /// <summary>Folder names have decimal points, whatever the file has.</summary>
    public TextNumbers Numbers { get; } = new('.');

    /// <summary>The columns in the folders of the paths, except skipped ones. Throws <see cref="FormatException"/>.</summary>
    public static ImmutableArray<FolderColumn> Of(ImmutableArray<string> paths, ImportFields fields, string nullKey)
    {
        var columns = new List<FolderColumn>();
        var folders = paths.SelectMany(path => path.Split('/')[..^1]).Where(folder => folder.IndexOf('=', StringComparison.Ordinal) > 0);
        foreach (var column in folders.Distinct().Select(folder => new FolderColumn(folder)))
        {
            try
            {
                column.Match(fields, columns);
                column.ResolveNull(fields, nullKey);
            }
            catch (FormatException e)
            {
                throw new FormatException($"folder '{column.Folder}': {e.Message}", e);
            }

            if (column.Target is not (ImportFields.Skip or ImportFields.Empty))
            {
                columns.Add(column);
            }
        }

        return [.. columns];
    }

    /// <summary>If the file also has the column, the field must get the same value from both.</summary>
    public void RequireAgreement(FieldSchema field, FileValue? found, TextNumbers numbers)
    {
        _stored ??= Stored(field, Value, Numbers);
        if (!_stored.Equals(Stored(field, found, numbers)))
        {
            throw Conflict(found);
        }
    }

    /// <summary>The same for a key of the dynamic field, which has no type to convert the folder's text to.</summary>
    public void RequireAgreement(FileValue? found)
    {
        var value = found is Json json ? JsonValues.Decode(json) : found;
        var agrees = (Value, value) switch
        {
            (null, _) or (_, null) => Value is null && value is null,
            (_, Text text) => text.Value == Value.Value,
            (_, Formatted formatted) => formatted.Value == Value.Value.Replace(' ', 'T'),
            (_, Integer or Real or Number) when Decimal(Show(value)) is { } number => number == Decimal(Value.Value),
            _ => Show(value).Equals(Value.Value, StringComparison.OrdinalIgnoreCase),
        };
        if (!agrees)
        {
            throw Conflict(value);
        }
    }

    private static decimal? Decimal(string text) =>
        decimal.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number) ? number : null;

    private static FieldData Stored(FieldSchema field, FileValue? value, TextNumbers numbers)
    {
        var column = new RowColumn(field);
        var stored = FieldValues.TryAdd(column, value, numbers) ? column.ToWire() : new FieldData();
        if (stored is { Type: DataType.Timestamptz, Scalars.StringData.Data: [var timestamp] })
        {
            stored.Scalars.LongData = new LongArray { Data = { TimestampText.Parse(timestamp, DateTimeZone.Utc) } };
        }

        return stored;
    }

    private void Match(ImportFields fields, List<FolderColumn> earlier)
    {
        Target = fields.Match([Name])[0];
        if (Target == ImportFields.Empty && Value is not null)
        {
            throw ImportFields.NotEmpty(Name, Value);
        }

        if (Target >= 0 && (fields[Target].IsDynamic || fields[Target].DataType == DataType.ArrayOfStruct))
        {
            throw new FormatException($"'{Name}' cannot be filled from the name of a folder; put the column into the file");
        }

        if (earlier.Find(other => other.Name == Name || (Target >= 0 && other.Target == Target)) is { } twin)
        {
            throw new FormatException($"expected one value for '{Shorten(Name)}', but the path also has '{twin.Folder}'; rename one");
        }
    }

    /// <summary>Older versions of DuckDB write a null as NULL. Newer ones, Spark and pandas write that for the string.</summary>
    private void ResolveNull(ImportFields fields, string nullKey)
    {
        if (Value?.Value != "NULL" || Target == ImportFields.Skip)
        {
            return;
        }

        if (nullKey == "NULL" || (Target >= 0 && fields[Target].DataType != DataType.VarChar))
        {
            Value = null;
        }
        else if (nullKey.Length == 0)
        {
            throw new FormatException(
                $"NULL is ambiguous; set the option 'nullkey' to 'NULL' if it is a null, or to '{HiveNull}' if it is a string");
        }
    }

    private FormatException Conflict(FileValue? found) =>
        new($"expected the value of the folder '{Folder}', found {Show(found)}; move the file, or remove its column");
}
