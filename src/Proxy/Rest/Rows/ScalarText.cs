using System.Globalization;
using System.Text.Json;
using Google.Protobuf;
using MiniMilvus.Contracts.Wire.Schema;

namespace MiniMilvus.Proxy.Rest.Rows;

/// <summary>Scalars in JSON → values as Milvus's messages have them.</summary>
internal static class ScalarText
{
    /// <summary>Adds the value that the reader is at. Throws <see cref="FormatException"/> that says what was expected and found.</summary>
    /// <param name="json">What the reader reads.</param>
    /// <param name="elementType">Of an array.</param>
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
                (to.JsonData ??= new JSONArray()).Data.Add(ByteString.CopyFrom(Document(ref reader, json).Span));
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

    /// <summary>A text may have one, too: JavaScript has no numbers as large as that.</summary>
    private static long? Integer(in Utf8JsonReader reader) => reader.TokenType switch
    {
        JsonTokenType.Number when reader.TryGetInt64(out var number) => number,
        JsonTokenType.String when long.TryParse(
            reader.GetString(), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number) => number,
        _ => null,
    };

    /// <summary>A text that is JSON itself counts as that JSON: answers have documents so. Any other text stays one.</summary>
    private static ReadOnlyMemory<byte> Document(ref Utf8JsonReader reader, ReadOnlyMemory<byte> json)
    {
        if (reader.TokenType != JsonTokenType.String)
        {
            return JsonText.Take(ref reader, json);
        }

        var text = System.Text.Encoding.UTF8.GetBytes(reader.GetString()!);
        var inner = JsonText.Read(text);
        try
        {
            while (inner.Read())
            {
                // To its end, so that all of it is JSON.
            }

            return text;
        }
        catch (JsonException)
        {
            return JsonText.Take(ref reader, json);
        }
    }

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
