using System.Buffers.Binary;
using System.Globalization;
using System.Numerics;
using System.Runtime.InteropServices;
using System.Text.Json;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core.Rows;
using MiniMilvus.Import.Literals;

namespace MiniMilvus.Import.Rows;

/// <summary>
/// Converts JSON vectors to their wire form. Dense ones are arrays of numbers, or their bytes in Base64; sparse ones are
/// objects: {"7": 0.5}, or {"indices": [7], "values": [0.5]}.
/// </summary>
internal static class VectorText
{
    /// <summary>The bits per element, or null if the type is not a dense vector.</summary>
    public static int? BitsOf(DataType type) => type switch
    {
        DataType.FloatVector => 32,
        DataType.Float16Vector or DataType.Bfloat16Vector => 16,
        DataType.Int8Vector => 8,
        DataType.BinaryVector => 1,
        _ => null,
    };

    public static int DimOf(FieldSchema field) =>
        int.Parse(field.TypeParams.First(p => p.Key == "dim").Value, CultureInfo.InvariantCulture);

    public static bool IsVector(DataType type) => type == DataType.SparseFloatVector || BitsOf(type) is not null;

    /// <summary>Throws <see cref="FormatException"/> that says what was expected and found.</summary>
    /// <param name="json">One well-formed value.</param>
    public static byte[] Read(ReadOnlySpan<byte> json, DataType type, int dim)
    {
        var reader = JsonText.Begin(json);
        if (type == DataType.SparseFloatVector)
        {
            return Sparse(ref reader);
        }

        var bytes = new byte[(int)((long)dim * BitsOf(type)!.Value / 8)];
        if (reader.TokenType == JsonTokenType.String && type != DataType.FloatVector)
        {
            return reader.TryGetBytesFromBase64(out var found) && found.Length == bytes.Length
                ? found
                : throw new FormatException($"expected {bytes.Length} bytes in Base64, found {JsonText.Show(reader)}");
        }

        if (reader.TokenType != JsonTokenType.StartArray)
        {
            throw new FormatException($"expected an array of numbers, found {JsonText.Show(reader)}");
        }

        if (BitsOf(type) >= 16 && TryReadFloats(json, type, dim, bytes))
        {
            return bytes;
        }

        var expected = type == DataType.BinaryVector ? bytes.Length : dim;
        var count = 0;
        for (; reader.Read() && reader.TokenType != JsonTokenType.EndArray; count++)
        {
            if (reader.TokenType != JsonTokenType.Number)
            {
                throw new FormatException($"expected a number at element {count}, found {JsonText.Show(reader)}");
            }

            if (count < expected)
            {
                _ = TrySet(type, bytes, count, Element(ref reader, type, count)); // The proxy rejects infinities later, as for gRPC.
            }
        }

        RequireCount(type, dim, count);
        return bytes;
    }

    /// <param name="count">The number of elements. Those of a binary vector are bytes.</param>
    public static void RequireCount(DataType type, int dim, int count)
    {
        if (count != (type == DataType.BinaryVector ? dim / 8 : dim))
        {
            throw new FormatException(type == DataType.BinaryVector
                ? $"expected {dim / 8} bytes (dim {dim}), found {count}"
                : $"expected dim {dim}, found {count} numbers");
        }
    }

    /// <summary>Reads a single vector, or concatenates those of an array of arrays.</summary>
    public static byte[] ReadList(ReadOnlyMemory<byte> json, DataType type, int dim)
    {
        var reader = JsonSplitter.OfWellFormed(json);
        var first = reader;
        if (reader.TokenType != JsonTokenType.StartArray || !first.Read() || first.TokenType == JsonTokenType.Number)
        {
            return Read(json.Span, type, dim);
        }

        var bytes = new List<byte>();
        while (reader.ReadElement())
        {
            bytes.AddRange(Read(reader.Take().Span, type, dim));
        }

        return [.. bytes];
    }

    /// <summary>Stores one element. Returns false if the value is outside the range of the type.</summary>
    public static bool TrySet(DataType type, Span<byte> bytes, int at, double value)
    {
        switch (type)
        {
            case DataType.FloatVector:
                MemoryMarshal.Write(bytes[(at * sizeof(float))..], (float)value);
                return float.IsFinite((float)value);
            case DataType.Float16Vector:
                MemoryMarshal.Write(bytes[(at * 2)..], (Half)value);
                return Half.IsFinite((Half)value);
            case DataType.Bfloat16Vector:
                BinaryPrimitives.WriteBFloat16LittleEndian(bytes[(at * 2)..], (BFloat16)(float)value);
                return float.IsFinite((float)value);
            default:
                bytes[at] = unchecked((byte)(int)value);
                return value == (type == DataType.Int8Vector ? unchecked((sbyte)bytes[at]) : bytes[at]);
        }
    }

    private static bool TryReadFloats(ReadOnlySpan<byte> json, DataType type, int dim, Span<byte> bytes)
    {
        var floats = type == DataType.FloatVector ? MemoryMarshal.Cast<byte, float>(bytes) : new float[dim];
        if (!FloatArrayReader.TryRead(json, floats, out var count, out _) || count != dim)
        {
            return false;
        }

        if (type != DataType.FloatVector)
        {
            for (var i = 0; i < dim; i++)
            {
                _ = TrySet(type, bytes, i, floats[i]);
            }
        }

        return true;
    }

    private static float Element(ref Utf8JsonReader reader, DataType type, int at) => type switch
    {
        DataType.Int8Vector => reader.TryGetSByte(out var number) ? number
            : throw new FormatException($"expected integers from -128 to 127, found {JsonText.Show(reader)} at element {at}"),
        DataType.BinaryVector => reader.TryGetByte(out var bits) ? bits
            : throw new FormatException($"expected bytes from 0 to 255, found {JsonText.Show(reader)} at element {at}"),
        _ => FloatArrayReader.Parse(reader.ValueSpan),
    };

    private static byte[] Sparse(ref Utf8JsonReader reader)
    {
        if (reader.TokenType != JsonTokenType.StartObject)
        {
            throw new FormatException($"expected an object such as {{\"7\": 0.5}}, found {JsonText.Show(reader)}");
        }

        var elements = new SortedDictionary<uint, float>();
        var (indices, values) = ((List<uint>?)null, (List<float>?)null);
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var name = reader.GetString()!;
            reader.Read();
            if (name == "indices")
            {
                indices = Array(ref reader, name, static (ref r) =>
                    r.TryGetUInt32(out var i) ? i : throw new FormatException($"indices: found {JsonText.Show(r)}"));
            }
            else if (name == "values")
            {
                values = Array(ref reader, name, static (ref r) => FloatArrayReader.Parse(r.ValueSpan));
            }
            else if (!uint.TryParse(name, out var index) || reader.TokenType != JsonTokenType.Number)
            {
                throw new FormatException($"expected an index and its number, found \"{name}\": {JsonText.Show(reader)}");
            }
            else if (!elements.TryAdd(index, FloatArrayReader.Parse(reader.ValueSpan)))
            {
                throw new FormatException($"index {index} occurs twice");
            }
        }

        if (indices?.Count != values?.Count)
        {
            throw new FormatException($"expected as many values as indices, found {values?.Count ?? 0} and {indices?.Count ?? 0}");
        }

        for (var i = 0; i < indices?.Count; i++)
        {
            if (!elements.TryAdd(indices[i], values![i]))
            {
                throw new FormatException($"index {indices[i]} occurs twice");
            }
        }

        return MemoryMarshal.AsBytes<SparseElement>([.. elements.Select(e => new SparseElement(e.Key, e.Value))]).ToArray();
    }

    private delegate T Get<T>(ref Utf8JsonReader reader);

    private static List<T> Array<T>(ref Utf8JsonReader reader, string name, Get<T> get)
    {
        var items = new List<T>();
        if (reader.TokenType != JsonTokenType.StartArray)
        {
            throw new FormatException($"{name}: expected an array of numbers, found {JsonText.Show(reader)}");
        }

        while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
        {
            items.Add(reader.TokenType == JsonTokenType.Number
                ? get(ref reader)
                : throw new FormatException($"{name}: expected numbers, found {JsonText.Show(reader)}"));
        }

        return items;
    }
}
