using System.Globalization;
using System.Text.Json;
using Google.Protobuf;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Import.Literals;
using MiniMilvus.Import.Values;

namespace MiniMilvus.Import.Rows;

/// <summary>Converts the JSON scalars of a REST insert to their wire form.</summary>
internal static class ScalarText
{
    /// <summary>Throws <see cref="FormatException"/> that says what was expected and found.</summary>
    /// <param name="elementType">The element type, if the value is an array.</param>
    /// <param name="json">One well-formed value.</param>
    public static void Add(ScalarField to, DataType type, DataType elementType, ReadOnlyMemory<byte> json)
    {
        var reader = JsonText.Begin(json.Span);
        switch (type)
        {
            case DataType.Json:
                (to.JsonData ??= new JSONArray()).Data.Add(Document(ref reader, json));
                break;
            case DataType.Array:
                (to.ArrayData ??= new ArrayArray { ElementType = elementType }).Data.Add(Array(elementType, json));
                break;
            default:
                AddToken(to, type, ref reader);
                break;
        }
    }

    /// <summary>Adds the string, number or Boolean that the reader is at.</summary>
    public static void AddToken(ScalarField to, DataType type, ref Utf8JsonReader reader)
    {
        switch (type)
        {
            case DataType.Bool:
                (to.BoolData ??= new BoolArray()).Data.Add(
                    reader.TokenType is JsonTokenType.True or JsonTokenType.False ? reader.GetBoolean() : throw Unexpected(type, reader));
                break;
            case DataType.Int8 or DataType.Int16 or DataType.Int32:
                (to.IntData ??= new IntArray()).Data.Add(Integer(reader) is >= int.MinValue and <= int.MaxValue and var number
                    ? (int)number
                    : throw Unexpected(type, reader));
                break;
            case DataType.Int64:
                (to.LongData ??= new LongArray()).Data.Add(Integer(reader) ?? throw Unexpected(type, reader));
                break;
            case DataType.Float:
                (to.FloatData ??= new FloatArray()).Data.Add(
                    reader.TokenType == JsonTokenType.Number ? FloatArrayReader.Parse(reader.ValueSpan) : throw Unexpected(type, reader));
                break;
            case DataType.Double:
                (to.DoubleData ??= new DoubleArray()).Data.Add(
                    reader.TokenType == JsonTokenType.Number ? reader.GetDouble() : throw Unexpected(type, reader));
                break;
            case DataType.VarChar or DataType.String or DataType.Timestamptz:
                (to.StringData ??= new StringArray()).Data.Add(
                    reader.TokenType == JsonTokenType.String ? reader.GetString() : throw Unexpected(type, reader));
                break;
            case DataType.Geometry:
                (to.GeometryWktData ??= new GeometryWktArray()).Data.Add(
                    reader.TokenType == JsonTokenType.String ? reader.GetString() : throw Unexpected(type, reader));
                break;
            default:
                throw new FormatException($"type {WireNames<DataType>.Of(type)} is not supported by this server");
        }
    }

    /// <summary>The value inside <c>{"Data":{"LongData":{"data":[1,2]}}}</c>, as results have arrays, or null for other JSON.</summary>
    public static ReadOnlyMemory<byte>? UnwrapArray(ReadOnlyMemory<byte> json)
    {
        var reader = JsonSplitter.OfWellFormed(json);
        foreach (var name in (ReadOnlySpan<string?>)["Data", null, "data"])
        {
            if (reader.TokenType != JsonTokenType.StartObject || !reader.ReadName()
                || (name is not null && !reader.Token.ValueTextEquals(name)) || !reader.Read())
            {
                return null;
            }
        }

        var array = reader.Take();
        return reader.Rest.Contains((byte)',') ? default(ReadOnlyMemory<byte>?) : array;
    }

    /// <summary>Also accepts a string, because JavaScript numbers cannot hold 64-bit integers.</summary>
    private static long? Integer(in Utf8JsonReader reader) => reader.TokenType switch
    {
        JsonTokenType.Number when reader.TryGetInt64(out var number) => number,
        JsonTokenType.String when long.TryParse(
            reader.GetString(), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number) => number,
        _ => null,
    };

    /// <summary>A string that contains JSON stands for that document, because responses encode documents this way.</summary>
    private static ByteString Document(ref Utf8JsonReader reader, ReadOnlyMemory<byte> json) =>
        reader.TokenType == JsonTokenType.String && reader.GetString() is { } text && JsonValues.TryParse(text) is not null
            ? ByteString.CopyFromUtf8(text)
            : ByteString.CopyFrom(json.Span);

    private static ScalarField Array(DataType elementType, ReadOnlyMemory<byte> json)
    {
        var elements = UnwrapArray(json) is { Span: [(byte)'[', ..] } plain ? plain.Span : json.Span;
        var reader = JsonText.Begin(elements);
        if (reader.TokenType != JsonTokenType.StartArray)
        {
            throw Unexpected(DataType.Array, reader);
        }

        if (elementType == DataType.Float && FloatArrayReader.TryRead(elements, [], out var count, out _))
        {
            var floats = new FloatArray();
            UnsafeCollectionOperations.SetCount(floats.Data, count);
            if (FloatArrayReader.TryRead(elements, UnsafeCollectionOperations.AsSpan(floats.Data), out _, out _))
            {
                return new ScalarField { FloatData = floats };
            }
        }

        var array = new ScalarField();
        while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
        {
            AddToken(array, elementType, ref reader);
        }

        return array;
    }

    private static FormatException Unexpected(DataType type, in Utf8JsonReader reader) =>
        new($"expected a value of type {WireNames<DataType>.Of(type)}, found {JsonText.Show(reader)}");
}
