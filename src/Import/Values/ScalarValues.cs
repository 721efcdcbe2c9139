using System.Globalization;
using System.Numerics;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Import.Literals;
using MiniMilvus.Import.Rows;
using NodaTime;
using static MiniMilvus.Import.Values.FileValue;

namespace MiniMilvus.Import.Values;

/// <summary>Converts the value of a file to a scalar.</summary>
internal static class ScalarValues
{
    /// <summary>From here on, a double cannot tell neighboring integers apart, so the writer may already have rounded it.</summary>
    private const double ExactIntegersEnd = 1L << 53;

    public static void Add(RowColumn column, FileValue value)
    {
        var type = column.Field.DataType;
        switch (type)
        {
            case DataType.Bool when ToBool(value) is { } flag:
                (column.AddScalar().BoolData ??= new BoolArray()).Data.Add(flag);
                break;
            case DataType.Int8 or DataType.Int16 or DataType.Int32 when ToInteger(value) is { } small && Fits(type, small):
                (column.AddScalar().IntData ??= new IntArray()).Data.Add((int)small);
                break;
            case DataType.Int64 when (ToInteger(value) ?? (value as Formatted)?.Ticks) is { } large:
                (column.AddScalar().LongData ??= new LongArray()).Data.Add(large);
                break;
            case DataType.Float when ToReal<float>(value) is { } single:
                RequireExact(value, single);
                (column.AddScalar().FloatData ??= new FloatArray()).Data.Add(single);
                break;
            case DataType.Double when ToReal<double>(value) is { } real:
                RequireExact(value, real);
                (column.AddScalar().DoubleData ??= new DoubleArray()).Data.Add(real);
                break;
            case DataType.VarChar or DataType.String when ToText(value) is { } text:
                (column.AddScalar().StringData ??= new StringArray()).Data.Add(text);
                break;
            case DataType.Timestamptz when ToText(value) is { } timestamp:
                // Parsed here only to locate an error. It remains text, because the collection's time zone applies if it has no offset.
                TimestampText.Parse(timestamp, DateTimeZone.Utc);
                (column.AddScalar().StringData ??= new StringArray()).Data.Add(timestamp);
                break;
            case DataType.Geometry when value is Text { Value: var geometry }:
                // PostGIS writes WKB into text files in hexadecimal.
                var isHex = geometry is ['0', ..] && geometry.Length % 2 == 0 && geometry.All(char.IsAsciiHexDigit);
                var wkt = GeometryText.Normalize(isHex ? WellKnownBinary.ToText(Convert.FromHexString(geometry)) : geometry);
                (column.AddScalar().GeometryWktData ??= new GeometryWktArray()).Data.Add(wkt);
                break;
            default:
                throw FieldValues.Unexpected(type, value);
        }
    }

    public static bool IsInteger(DataType type) => type is DataType.Int8 or DataType.Int16 or DataType.Int32 or DataType.Int64;

    public static bool IsNumeric(DataType type) => IsInteger(type) || type is DataType.Float or DataType.Double;

    /// <summary>The nearest finite number, or null.</summary>
    public static T? ToReal<T>(FileValue value)
        where T : struct, IFloatingPointIeee754<T>
    {
        var number = value switch
        {
            Integer integer => T.CreateTruncating(integer.Value),
            Real real => T.CreateTruncating(real.Value),
            _ => T.TryParse(Digits(value), NumberStyles.Float, CultureInfo.InvariantCulture, out var parsed) ? parsed : T.NaN,
        };
        return T.IsFinite(number) ? number : null;
    }

    private static string? ToText(FileValue value) => (value as Text)?.Value ?? (value as Formatted)?.Value;

    public static string? Digits(FileValue value) => (value as Number)?.Digits ?? (value as Text)?.Value;

    private static bool? ToBool(FileValue value) => (value as Flag)?.Value ?? (value as Text)?.Value.Trim().ToUpperInvariant() switch
    {
        "TRUE" or "T" or "1" => true,
        "FALSE" or "F" or "0" => false,
        _ => null,
    };

    /// <summary>
    /// pandas writes 7 as 7.0 in a column with nulls. Exponents are not accepted, because a spreadsheet that writes 1.23457E+17 has
    /// dropped digits.
    /// </summary>
    private static long? ToInteger(FileValue value)
    {
        switch (value)
        {
            case Integer integer:
                return integer.Value;
            case Real real:
                return Math.Abs(real.Value) < ExactIntegersEnd && double.IsInteger(real.Value) ? (long)real.Value : null;
            default:
                const NumberStyles Styles = NumberStyles.Integer | NumberStyles.AllowDecimalPoint;
                return long.TryParse(Digits(value), Styles, CultureInfo.InvariantCulture, out var parsed) ? parsed : null;
        }
    }

    private static bool Fits(DataType type, long value) =>
        value >> (type switch { DataType.Int8 => 7, DataType.Int16 => 15, _ => 31 }) is 0 or -1;

    /// <summary>An integer or decimal must equal the stored number, or its shortest decimal form (as 0.1 does).</summary>
    private static void RequireExact<T>(FileValue value, T stored)
        where T : struct, IFloatingPointIeee754<T>
    {
        var isExact = value switch
        {
            Integer integer => Int128.CreateSaturating(stored) == integer.Value,
            Number { IsExact: true, Digits: var digits } =>
                Significand(digits) == Significand(stored.ToString("R", CultureInfo.InvariantCulture))
                || Significand(digits) == Significand(stored.ToString("E99", CultureInfo.InvariantCulture)),
            _ => true,
        };
        if (!isExact)
        {
            throw new FormatException($"expected a number that the field stores exactly, found {Show(value)}, which would become "
                + $"{stored.ToString("R", CultureInfo.InvariantCulture)}; cast the column to a floating-point type to accept rounding");
        }

        static string Significand(string number) => number.Split('E')[0].Replace(".", "", StringComparison.Ordinal).Trim('-', '0');
    }
}
