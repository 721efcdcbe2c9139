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
    /// <summary>Adds the value that the reader is at. Throws <see cref="FormatException"/> that says what was expected and found.</summary>
    /// <param name="json">The reader's input.</param>
    /// <param name="elementType">The element type, if the value is an array.</param>
    public static void Add(
        ScalarField to, DataType type, DataType elementType, ref Utf8JsonReader reader, ReadOnlyMemory<byte> json)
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
                    reader.TokenType == JsonTokenType.Number ? reader.GetSingle() : throw Unexpected(type, reader));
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
            case DataType.Json:
                (to.JsonData ??= new JSONArray()).Data.Add(Document(ref reader, json));
                break;
            case DataType.Array:
                (to.ArrayData ??= new ArrayArray { ElementType = elementType }).Data.Add(Array(elementType, ref reader, json));
                break;
            default:
                throw new FormatException($"type {WireNames<DataType>.Of(type)} is not supported by this server");
        }
    }

    /// <summary>The value inside <c>{"Data":{"LongData":{"data":[1,2]}}}</c>, as results have arrays, or null for other JSON.</summary>
    public static ReadOnlyMemory<byte>? UnwrapArray(ReadOnlyMemory<byte> json)
    {
        var reader = JsonText.Begin(json.Span);
        foreach (var name in (ReadOnlySpan<string?>)["Data", null, "data"])
        {
            if (reader.TokenType != JsonTokenType.StartObject || !reader.Read() || reader.TokenType != JsonTokenType.PropertyName
                || (name is not null && !reader.ValueTextEquals(name)) || !reader.Read())
            {
                return null;
            }
        }

        var array = JsonText.Take(ref reader, json);
        return json.Span[(int)reader.BytesConsumed..].Contains((byte)',') ? default(ReadOnlyMemory<byte>?) : array;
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
            : ByteString.CopyFrom(JsonText.Take(ref reader, json).Span);

    private static ScalarField Array(DataType elementType, ref Utf8JsonReader reader, ReadOnlyMemory<byte> json)
    {
        var end = reader;
        if (reader.TokenType == JsonTokenType.StartObject && UnwrapArray(JsonText.Take(ref end, json)) is { Span: [(byte)'[', ..] } plain)
        {
            reader = end;
            var inner = JsonText.Begin(plain.Span);
            return Array(elementType, ref inner, plain);
        }

        if (reader.TokenType != JsonTokenType.StartArray)
        {
            throw Unexpected(DataType.Array, reader);
        }

        var array = new ScalarField();
        while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
        {
            Add(array, elementType, DataType.None, ref reader, json);
        }

        return array;
    }

    private static FormatException Unexpected(DataType type, in Utf8JsonReader reader) =>
        new($"expected a value of type {WireNames<DataType>.Of(type)}, found {JsonText.Show(reader)}");
}
