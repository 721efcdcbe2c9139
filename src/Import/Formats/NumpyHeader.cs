using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using MiniMilvus.Import.Values;

namespace MiniMilvus.Import.Formats;

/// <summary>The header of a .npy file: the type of its elements and its shape.</summary>
/// <param name="Type">The dtype as the file spells it, such as <c>&lt;f4</c>.</param>
/// <param name="Kind">NumPy's type code: b, i, u, f, U, S or M.</param>
/// <param name="Size">The bytes of one element.</param>
/// <param name="Unit">The unit of a datetime64, such as <c>us</c>.</param>
internal sealed partial record NumpyHeader(string Type, char Kind, int Size, string Unit, long Rows, int PerRow)
{
    private const int LengthMax = 64 * 1024;

    private static ReadOnlySpan<byte> Magic => [0x93, (byte)'N', (byte)'U', (byte)'M', (byte)'P', (byte)'Y'];

    public int RowBytes => Size * PerRow;

    /// <summary>Leaves the file at its first element. Throws <see cref="FormatException"/>.</summary>
    public static async ValueTask<NumpyHeader> ReadAsync(Stream file, int rowBytesMax, CancellationToken ct)
    {
        var start = new byte[12];
        var read = await file.ReadAtLeastAsync(start, start.Length, throwOnEndOfStream: false, ct);
        if (read < start.Length || !start.AsSpan().StartsWith(Magic) || start[6] is < 1 or > 3)
        {
            throw new FormatException("expected a file written by numpy.save, found another format");
        }

        // Version 1 has a length of two bytes, later versions of four.
        var (length, at) = start[6] == 1 ? (BinaryPrimitives.ReadUInt16LittleEndian(start.AsSpan(8)), 10)
            : ((long)BinaryPrimitives.ReadUInt32LittleEndian(start.AsSpan(8)), 12);
        var lengthMax = Math.Min(LengthMax, file.Length - at);
        if (length > lengthMax)
        {
            throw new FormatException($"expected a header of at most {lengthMax} bytes, found {length}");
        }

        file.Position = at;
        var header = new byte[length];
        await file.ReadExactlyAsync(header, ct);
        return Parse(Encoding.UTF8.GetString(header), file.Length - file.Position, rowBytesMax);
    }

    private static NumpyHeader Parse(string text, long bytes, int rowBytesMax)
    {
        var (type, shape, order) = (Dtype().Match(text), Shape().Match(text), FortranOrder().Match(text));
        if (!type.Success || !order.Success)
        {
            throw new FormatException(text.Contains("|O", StringComparison.Ordinal) || text.Contains("'O'", StringComparison.Ordinal)
                ? "expected numbers or strings, found dtype object; save strings with dtype=str, and numbers without None"
                : $"expected booleans, numbers, strings or datetime64, found the header {FileValue.Shorten(text.Trim())}");
        }

        if (!shape.Success)
        {
            throw new FormatException($"expected one dimension, or two for vectors, found the header {FileValue.Shorten(text.Trim())}");
        }

        var kind = type.Groups["kind"].Value[0];
        var size = Number(type.Groups["size"]) * (kind == 'U' ? 4 : 1);
        var (rows, perRow) = (Number(shape.Groups["rows"]), shape.Groups["width"].Success ? Number(shape.Groups["width"]) : 1);
        var rowBytes = (Int128)size * perRow;
        if (rowBytes < 1 || rowBytes > rowBytesMax || perRow > FileValue.ElementsMax)
        {
            throw new FormatException($"expected rows of 1 to {rowBytesMax} bytes and at most {FileValue.ElementsMax} elements, "
                + $"found {rowBytes} bytes and {perRow} elements");
        }

        if (type.Groups["type"].Value[0] == '>' && size > 1)
        {
            throw new FormatException("expected little-endian values; save the array with array.astype(array.dtype.newbyteorder('<'))");
        }

        if (perRow > 1 && order.Groups[1].Value == "True")
        {
            throw new FormatException("expected an array in C order, found Fortran order; save it with numpy.ascontiguousarray(array)");
        }

        return rows * rowBytes == bytes
            ? new NumpyHeader(type.Groups["type"].Value, kind, (int)size, type.Groups["unit"].Value, rows, (int)perRow)
            : throw new FormatException($"expected {rows * rowBytes} bytes of values according to the header, found {bytes}");

        static long Number(Group digits) => long.Parse(digits.ValueSpan, CultureInfo.InvariantCulture);
    }

    [GeneratedRegex("""
        'descr':\s*'(?<type>[<>|=]?(?:
            (?<kind>b)(?<size>1) | (?<kind>[iu])(?<size>[1248]) | (?<kind>f)(?<size>[248]) | (?<kind>[US])(?<size>[0-9]{1,9})
          | (?<kind>M)(?<size>8)\[(?<unit>D|[mun]?s)\]))'
        """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Dtype();

    [GeneratedRegex("""'shape':\s*\(\s*(?<rows>[0-9]{1,18})(?:\s*,\s*(?<width>[0-9]{1,18}))?[\s,]*\)""")]
    private static partial Regex Shape();

    [GeneratedRegex("""'fortran_order':\s*(True|False)""")]
    private static partial Regex FortranOrder();
}
