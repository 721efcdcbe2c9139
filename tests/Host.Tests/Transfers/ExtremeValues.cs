using System.Globalization;
using System.Text;
using System.Text.Json;
using MiniMilvus.Core.Rows;
using MiniMilvus.Proxy;

namespace MiniMilvus.Host.Tests.Transfers;

/// <summary>Generates the JSON of values that are at the limits of their type, or that resemble those of another type.</summary>
internal sealed class ExtremeValues(Random random)
{
    public static readonly ProxyOptions Limits = new();

    private static readonly string[] s_texts =
        ["", " ", "null", "NULL", "true", "1", "1,5", "[1]", "{}", "\"", "\\", "\0", "\r\n", "\u2028", "\uFEFF", "\U0010FFFF", "é😀"];

    private static readonly string[] s_timestamps =
    [
        "0001-01-01T00:00:00+14:00", "0001-01-01T00:00:00Z", "0000-01-01T00:00:00+15:59", "-0001-12-31T00:00:00Z", "1582-10-10T00:00:00Z",
        "1969-12-31T23:59:59.999999Z", "1970-01-01T00:00:00Z", "9999-12-31T23:59:59.999999-15:59", "10000-01-02T00:00:00Z",
    ];

    private static readonly string[] s_geometries =
    [
        "POINT (0 -0)", "POINT EMPTY", "POINT (1E+100 5E-324)", "LINESTRING (0.1 0.30000000000000004, 1E-17 1E+21)",
        "POLYGON ((0 0, 9 0, 9 9, 0 0), (5 1, 8 1, 8 4, 5 1))", "GEOMETRYCOLLECTION (MULTIPOINT ((1 2)), MULTIPOLYGON EMPTY)",
    ];

    private static readonly string[] s_documents =
        ["{}", "[]", "true", "-0.0", "1.10", "1e400", "18446744073709551616", """{"":null}""", """["\u00e9","é","\n"]""", "\"text\""];

    public string Of(string type, int dim) => type switch
    {
        "Bool" => OneOf("true", "false"),
        "Int8" => Text(OneOf<long>(sbyte.MinValue, 0, sbyte.MaxValue)),
        "Int16" => Text(OneOf<long>(short.MinValue, 0, short.MaxValue)),
        "Int32" => Text(OneOf<long>(int.MinValue, 0, int.MaxValue)),
        "Int64" => Text(OneOf(long.MinValue, 0, (1L << 53) + 1, long.MaxValue)),
        "Float" => Text(Sign() * Magnitude()),
        "Double" => Text(Sign() * OneOf(0, 10, 1e15, 1e23, double.Epsilon, double.MaxValue, AnyDouble())),
        "VarChar" => JsonSerializer.Serialize(random.Next(8) == 0 ? Filled(Limits.VarCharBytesMax) : OneOf(s_texts)),
        "JSON" => Document(),
        "Geometry" => JsonSerializer.Serialize(OneOf(s_geometries)),
        "Timestamptz" => JsonSerializer.Serialize(OneOf(s_timestamps)),
        "FloatVector" => List(dim, () => Of("Float", dim)),
        "Float16Vector" => List(dim, () => Text(Sign() * (float)OneOf(Half.Zero, Half.Epsilon, Half.One, Half.MaxValue))),
        "BFloat16Vector" => List(dim, () => Text(Sign() * BitConverter.Int32BitsToSingle(OneOf(0, 1, 0x3F81, 0x7F7F) << 16))),
        "Int8Vector" => List(dim, () => Of("Int8", dim)),
        "BinaryVector" => List(dim / 8, () => OneOf("0", "128", "255")),
        "SparseFloatVector" => SparseVector(),
        _ => throw new ArgumentException($"no values of type {type}", nameof(type)),
    };

    /// <summary>Empty, short or full. A full array of long strings would exceed the size of a row.</summary>
    public string ArrayOf(string type) => type == "VarChar" && random.Next(4) == 0
        ? List(Limits.ArrayCapacityMax, () => JsonSerializer.Serialize(OneOf(s_texts)))
        : List(OneOf(0, 1, type == "VarChar" ? 3 : Limits.ArrayCapacityMax), () => Of(type, dim: 0));

    public string Structs(params string[] types) =>
        List(random.Next(3), () => $"{{{string.Join(',', types.Select(type => $"\"{type}\":{Of(type, dim: 8)}"))}}}");

    /// <summary>The members of a row that are not fields, each after a comma.</summary>
    public string DynamicKeys() => OneOf(
        "",
        $",\"é😀\":{OneOf(s_documents)},\"\":{Of("Double", dim: 0)}",
        $",\"deep\":{Nested(JsonColumn.DepthMax - 1)}",
        $",\"é\":\"{Filled(Limits.JsonBytesMax - """{"é":""}"""u8.Length)}\"");

    private T OneOf<T>(params T[] values) => values[random.Next(values.Length)];

    private static string Text(IFormattable number) => number.ToString(format: null, CultureInfo.InvariantCulture);

    private static string List(int count, Func<string> item) => $"[{string.Join(',', Enumerable.Range(0, count).Select(_ => item()))}]";

    private static string Nested(int depth) => new string('[', depth) + new string(']', depth);

    private int Sign() => OneOf(1, -1);

    private double AnyDouble() => BitConverter.Int64BitsToDouble(random.NextInt64(BitConverter.DoubleToInt64Bits(double.MaxValue)));

    private float AnyFloat() => BitConverter.Int32BitsToSingle(random.Next(BitConverter.SingleToInt32Bits(float.MaxValue)));

    private float Magnitude() => OneOf(0, 10, 1 << 24, 1e15f, float.Epsilon, float.MaxValue, AnyFloat());

    private string Filled(int bytes)
    {
        var character = OneOf("x", "é", "漢");
        var (count, rest) = Math.DivRem(bytes, Encoding.UTF8.GetByteCount(character));
        return string.Concat(Enumerable.Repeat(character, count)) + new string('x', rest);
    }

    private string Document() => random.Next(8) switch
    {
        0 => Nested(JsonColumn.DepthMax),
        1 => $"[\"{Filled(Limits.JsonBytesMax - 4)}\"]",
        _ => OneOf(s_documents),
    };

    private string SparseVector()
    {
        uint[] indices = [0, 1, int.MaxValue, 1u << 31, uint.MaxValue - 1];
        var elements = indices.Where(_ => random.Next(3) == 0).Select(index => $"\"{index}\":{Text(Magnitude())}");
        return $"{{{string.Join(',', elements)}}}";
    }
}
