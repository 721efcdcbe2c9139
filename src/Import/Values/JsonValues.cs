using System.Buffers;
using System.Text;
using System.Text.Json;
using MiniMilvus.Import.Literals;
using static MiniMilvus.Import.Values.FileValue;

namespace MiniMilvus.Import.Values;

/// <summary>Converts between the values of a file and JSON.</summary>
internal static class JsonValues
{
    /// <summary>Returns null unless the whole text is one JSON value.</summary>
    public static Json? TryParse(string text)
    {
        var bytes = Encoding.UTF8.GetBytes(text);
        try
        {
            var reader = JsonSplitter.Checking(bytes);
            var value = reader.Take();
            return reader.Read() ? null : new Json(value);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>Decodes the outermost level. Elements and members remain <see cref="Json"/>.</summary>
    public static FileValue? Decode(Json json)
    {
        var reader = JsonSplitter.OfWellFormed(json.Value);
        switch (reader.TokenType)
        {
            case JsonTokenType.StartArray:
                var elements = new List<FileValue?>();
                while (reader.ReadElement())
                {
                    elements.Add(Take(ref reader, elements.Count));
                }

                return new Elements(elements);
            case JsonTokenType.StartObject:
                var members = new List<(string, FileValue?)>();
                while (reader.ReadName())
                {
                    var name = StringOf(reader.Token);
                    reader.Read();
                    members.Add((name, Take(ref reader, members.Count)));
                }

                return new Members(members);
            case JsonTokenType.String:
                return new Text(StringOf(reader.Token));
            case JsonTokenType.Number:
                return new Number(Encoding.UTF8.GetString(reader.Token.ValueSpan));
            case JsonTokenType.True or JsonTokenType.False:
                return new Flag(reader.TokenType == JsonTokenType.True);
            default:
                return null;
        }
    }

    public static byte[] Encode(FileValue value)
    {
        var bytes = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(bytes, JsonText.WriterOptions))
        {
            Write(writer, value);
        }

        return bytes.WrittenSpan.ToArray();
    }

    private static Json Take(ref JsonSplitter reader, int taken) => taken < ElementsMax
        ? new Json(reader.Take())
        : throw new FormatException($"expected at most {ElementsMax} elements or keys, found more");

    private static string StringOf(in Utf8JsonReader reader)
    {
        try
        {
            return reader.GetString()!;
        }
        catch (InvalidOperationException)
        {
            throw new FormatException($"expected text in UTF-8, found an unpaired surrogate in \"{JsonText.Show(reader.ValueSpan)}\"");
        }
    }

    private static void Write(Utf8JsonWriter writer, FileValue? value)
    {
        switch (value)
        {
            case null:
                writer.WriteNullValue();
                break;
            case Flag flag:
                writer.WriteBooleanValue(flag.Value);
                break;
            case Integer integer:
                writer.WriteNumberValue(integer.Value);
                break;
            case Real real when double.IsFinite(real.Value):
                writer.WriteNumberValue(real.Value);
                break;
            case Number number:
                writer.WriteRawValue(number.Digits);
                break;
            case Text { IsJson: true } document when TryParse(document.Value) is { } parsed:
                Write(writer, parsed);
                break;
            case Text { IsJson: false } text:
                writer.WriteStringValue(text.Value);
                break;
            case Bytes { AsText: { } unmarked }:
                writer.WriteStringValue(unmarked);
                break;
            case Formatted formatted:
                writer.WriteStringValue(formatted.Value);
                break;
            case Json json:
                writer.WriteRawValue(json.Value.Span, skipInputValidation: true);
                break;
            case Sequence sequence:
                writer.WriteStartArray();
                foreach (var item in sequence.Items)
                {
                    Write(writer, item);
                }

                writer.WriteEndArray();
                break;
            case Members members:
                Write(writer, members.Items);
                break;
            default:
                throw new FormatException($"expected a value that JSON can represent, found {Show(value)}");
        }
    }

    private static void Write(Utf8JsonWriter writer, IReadOnlyList<(string Name, FileValue? Value)> members)
    {
        var names = new HashSet<string>(StringComparer.Ordinal);
        writer.WriteStartObject();
        foreach (var (name, value) in members)
        {
            writer.WritePropertyName(
                names.Add(name) ? name : throw new FormatException($"expected each key once, found '{Shorten(name)}' twice"));
            Write(writer, value);
        }

        writer.WriteEndObject();
    }
}
