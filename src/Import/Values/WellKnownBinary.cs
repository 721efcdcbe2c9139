using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using MiniMilvus.Import.Literals;

namespace MiniMilvus.Import.Values;

/// <summary>
/// Translates well-known binary (WKB), the geometry encoding of GeoParquet, to WKT. NetTopologySuite's reader is not used, because it
/// recurses without a limit and a stack overflow ends the process.
/// </summary>
internal sealed class WellKnownBinary
{
    private const uint ExtendedZ = 0x8000_0000;
    private const uint ExtendedM = 0x4000_0000;
    private const uint ExtendedSrid = 0x2000_0000;

    private static readonly string[] s_kinds =
        ["POINT", "LINESTRING", "POLYGON", "MULTIPOINT", "MULTILINESTRING", "MULTIPOLYGON", "GEOMETRYCOLLECTION"];

    private readonly StringBuilder _text = new();
    private ReadOnlyMemory<byte> _rest;
    private bool _isBigEndian;

    private WellKnownBinary(byte[] bytes) => _rest = bytes;

    public static string ToText(byte[] bytes)
    {
        var reader = new WellKnownBinary(bytes);
        reader.Geometry(depth: 0, requiredKind: null);
        return reader._rest.IsEmpty ? reader._text.ToString() : throw Unexpected($"{reader._rest.Length} bytes after its end");
    }

    private static FormatException Unexpected(string found) => new($"expected a geometry in WKB, found {found}");

    /// <param name="requiredKind">For the parts of a multi-geometry, which WKT writes without their keyword.</param>
    private void Geometry(int depth, int? requiredKind)
    {
        _isBigEndian = Take(1)[0] switch { 0 => true, 1 => false, var other => throw Unexpected($"the byte order {other}") };
        var code = UInt32();
        var (dimensions, kind) = Math.DivRem((int)(code & ~(ExtendedZ | ExtendedM | ExtendedSrid)), 1000);
        if (kind is < 1 or > 7 || dimensions > 3 || (requiredKind ?? kind) != kind || depth > GeometryText.DepthMax)
        {
            throw Unexpected($"the geometry type {code} at depth {depth}");
        }

        if ((code & ExtendedSrid) != 0)
        {
            throw Unexpected("an SRID, which the field cannot store; export plain WKB or WKT");
        }

        var suffix = (dimensions is 1 or 3 || (code & ExtendedZ) != 0 ? "Z" : "") + (dimensions >= 2 || (code & ExtendedM) != 0 ? "M" : "");
        var ordinates = 2 + suffix.Length;
        _text.Append(requiredKind is null ? $"{s_kinds[kind - 1]} {suffix} " : "");
        if (kind == 1)
        {
            // WKB has no empty point, so writers use NaN for each ordinate.
            var point = Point(ordinates);
            _text.Append(point.Split(' ').All(o => o == "NaN") ? "EMPTY" : $"({point})");
            return;
        }

        List(kind switch
        {
            2 => () => _text.Append(Point(ordinates)),
            3 => () => List(() => _text.Append(Point(ordinates))),
            _ => () => Geometry(depth + 1, kind == 7 ? null : kind - 3),
        });
    }

    private void List(Action item)
    {
        var count = UInt32();
        for (var i = 0u; i < count; i++)
        {
            if (_text.Length > GeometryText.LengthMax)
            {
                throw Unexpected($"one that has more than {GeometryText.LengthMax} characters in WKT");
            }

            _text.Append(i == 0 ? '(' : ',');
            item();
        }

        _text.Append(count == 0 ? "EMPTY" : ")");
    }

    private string Point(int ordinates) => string.Join(' ', Enumerable.Range(0, ordinates).Select(_ =>
        (_isBigEndian ? BinaryPrimitives.ReadDoubleBigEndian(Take(8)) : BinaryPrimitives.ReadDoubleLittleEndian(Take(8)))
        .ToString("R", CultureInfo.InvariantCulture)));

    private uint UInt32() =>
        _isBigEndian ? BinaryPrimitives.ReadUInt32BigEndian(Take(4)) : BinaryPrimitives.ReadUInt32LittleEndian(Take(4));

    private ReadOnlySpan<byte> Take(int count)
    {
        var taken = _rest.Length >= count ? _rest.Span[..count] : throw Unexpected("too few bytes");
        _rest = _rest[count..];
        return taken;
    }
}
