using System.Buffers.Binary;
using System.Globalization;
using System.Numerics;
using System.Runtime.InteropServices;
using MiniMilvus.Import.Values;
using ParquetSharp;
using ParquetSharp.Schema;
using static MiniMilvus.Import.Values.FileValue;

namespace MiniMilvus.Import.Formats;

/// <summary>
/// The meaning of each combination of physical and logical type. A logical type that is not listed is rejected, because its physical
/// values are not the user's values: decimal 1.25 is stored as 125.
/// </summary>
internal static class ParquetTypes
{
    private const int JulianDayOf1970 = 2_440_588;

    /// <summary>Arrow's largest decimal has 76 digits.</summary>
    private const int DecimalBytesMax = 32;
    private const int DecimalScaleMax = 76;

    /// <summary>Null where the library has no class: for geometry, geography, variant and types that are newer than it.</summary>
    /// <param name="isGeometry">The library tells these types apart only in its error message.</param>
    public static LogicalType? LogicalTypeOf(Node node, out bool isGeometry)
    {
        try
        {
            isGeometry = false;
            return node.LogicalType;
        }
        catch (Exception e) when (e is NotSupportedException or ArgumentOutOfRangeException)
        {
            isGeometry = e.Message.Contains("type Geo", StringComparison.Ordinal);
            return null;
        }
    }

    public static FormatException Unsupported() => new("expected a supported type; cast the column to a string or to JSON");

    public static ParquetLeaf OpenLeaf(ColumnReader reader, ParquetRowGroup group)
    {
        var column = reader.ColumnDescriptor;
        var (logical, length) = (LogicalTypeOf(column.SchemaNode, out var isGeometry), column.TypeLength);
        var isPlain = logical is NoneLogicalType or IntLogicalType { IsSigned: true } or IntLogicalType { BitWidth: < 32 };
        var name = isGeometry ? "geometry" : NameOf(logical, reader.Type, length);
        var (integers, bytes) = (IntegerDecoder(logical), BytesDecoder(logical, isGeometry));
        return reader switch
        {
            ColumnReader<bool> r => Leaf(r, static v => new Flag(v)),
            ColumnReader<int> r when logical is IntLogicalType { IsSigned: false, BitWidth: 32 } => new ParquetLeaf<int>(
                r, group, name, v => integers(v), static v => new Packed<uint>(MemoryMarshal.Cast<int, uint>(v).ToArray())),
            ColumnReader<int> r => Leaf(r, v => integers(v), static v => new Packed<int>(v)),
            ColumnReader<long> r => Leaf(r, integers, static v => new Packed<long>(v)),
            ColumnReader<float> r => Leaf(r, static v => new Real(v), static v => new Packed<float>(v)),
            ColumnReader<double> r => Leaf(r, static v => new Real(v), static v => new Packed<double>(v)),
            ColumnReader<Int96> r => Leaf(r, Timestamp),
            ColumnReader<ByteArray> r => Leaf(r, v => bytes(Copy(v.Pointer, v.Length))),
            _ => Leaf((ColumnReader<FixedLenByteArray>)reader, v => bytes(Copy(v.Pointer, length))),
        };

        ParquetLeaf<T> Leaf<T>(ColumnReader<T> typed, Func<T, FileValue> decode, Func<T[], Sequence>? pack = null)
            where T : unmanaged => new(typed, group, name, decode, isPlain ? pack : null);

        byte[] Copy(nint from, int count)
        {
            group.Count(count);
            var copy = new byte[count];
            if (count > 0)
            {
                Marshal.Copy(from, copy, 0, count);
            }

            return copy;
        }
    }

    private static Func<long, FileValue> IntegerDecoder(LogicalType? logical) => logical switch
    {
        IntLogicalType { IsSigned: false, BitWidth: 64 } => static v => v >= 0 ? new Integer(v) : Decimal(unchecked((ulong)v), 0),
        IntLogicalType { IsSigned: false } => static v => new Integer(unchecked((uint)v)),
        IntLogicalType or NoneLogicalType => static v => new Integer(v),
        DecimalLogicalType { Scale: var scale } => v => Decimal(v, scale),
        DateLogicalType => TimeValues.Date,
        TimeLogicalType { TimeUnit: var unit, IsAdjustedToUtc: var isUtc } => v => TimeValues.Time(v, PerSecond(unit), isUtc),
        TimestampLogicalType { TimeUnit: var unit, IsAdjustedToUtc: var isUtc } => v => TimeValues.Timestamp(v, PerSecond(unit), isUtc),
        _ => static _ => throw Unsupported(),
    };

    private static Func<byte[], FileValue> BytesDecoder(LogicalType? logical, bool isGeometry) => logical switch
    {
        _ when isGeometry || logical is NoneLogicalType => static v => new Bytes(v),
        StringLogicalType or EnumLogicalType => static v => new Text(TextFile.Decode(v)),
        JsonLogicalType => static v => new Text(TextFile.Decode(v), IsJson: true),
        UuidLogicalType => static v => new Formatted(new Guid(v, bigEndian: true).ToString()),
        Float16LogicalType => static v => new Real((double)BinaryPrimitives.ReadHalfLittleEndian(v)),
        IntervalLogicalType => static v => TimeValues.Interval(
            BitConverter.ToUInt32(v, 0), BitConverter.ToUInt32(v, 4), BitConverter.ToUInt32(v, 8)),
        DecimalLogicalType { Scale: <= DecimalScaleMax and var scale } =>
            v => v.Length <= DecimalBytesMax ? Decimal(new BigInteger(v, isBigEndian: true), scale) : throw Unsupported(),
        _ => static _ => throw Unsupported(),
    };

    private static Number Decimal(BigInteger unscaled, int scale)
    {
        var digits = BigInteger.Abs(unscaled).ToString(CultureInfo.InvariantCulture).PadLeft(scale + 1, '0');
        return new Number((unscaled.Sign < 0 ? "-" : "") + (scale > 0 ? digits.Insert(digits.Length - scale, ".") : digits), IsExact: true);
    }

    /// <summary>INT96 holds the nanoseconds of the day and the Julian day. Spark and pyarrow normalize it to UTC.</summary>
    private static Formatted Timestamp(Int96 value)
    {
        var nanoseconds = ((long)value.B << 32) | unchecked((uint)value.A);
        var seconds = ((Int128)value.C - JulianDayOf1970) * TimeValues.SecondsPerDay;
        return TimeValues.Timestamp((seconds * TimeValues.NanosecondsPerSecond) + nanoseconds, TimeValues.NanosecondsPerSecond, true);
    }

    private static long PerSecond(TimeUnit unit) =>
        unit switch { TimeUnit.Millis => 1_000, TimeUnit.Micros => 1_000_000, _ => TimeValues.NanosecondsPerSecond };

    private static string NameOf(LogicalType? logical, PhysicalType physical, int length) => (logical switch
    {
        null => "unknown",
        NoneLogicalType when physical == PhysicalType.ByteArray => "binary",
        NoneLogicalType when physical == PhysicalType.FixedLenByteArray => $"binary({length})",
        NoneLogicalType when physical == PhysicalType.Int96 => "timestamp(int96)",
        NoneLogicalType => physical.ToString(),
        NullLogicalType => "null",
        IntLogicalType integer => $"{(integer.IsSigned ? "" : "u")}int{integer.BitWidth}",
        DecimalLogicalType number => $"decimal({number.Precision},{number.Scale})",
        TimestampLogicalType timestamp => $"timestamp({timestamp.TimeUnit})",
        _ => logical.Type.ToString(),
    }).ToLowerInvariant();
}
