using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using MiniMilvus.Core.Rows;

namespace MiniMilvus.Import.Literals;

/// <summary>Reads JSON up to the depth that a JSON field allows, and describes its values in error messages.</summary>
internal static class JsonText
{
    private const int ShownBytes = 40;

    /// <summary>The extra levels are for the row and the request around a document.</summary>
    public static JsonReaderOptions ReaderOptions { get; } = new() { MaxDepth = JsonColumn.DepthMax + 8 };

    /// <summary>Writes documents without escaping non-ASCII characters.</summary>
    public static JsonWriterOptions WriterOptions { get; } =
        new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, MaxDepth = JsonColumn.DepthMax + 1 };

    /// <summary>Whether the error means malformed JSON, or an unpaired surrogate, which is only detected when it is decoded.</summary>
    public static bool IsFaulty(Exception error) =>
        error is JsonException or InvalidOperationException { Source: "System.Text.Json" or "System.Text.Json.Rethrowable" };

    /// <summary>A reader positioned at the first token.</summary>
    public static Utf8JsonReader Begin(ReadOnlySpan<byte> json)
    {
        var reader = new Utf8JsonReader(json, ReaderOptions);
        reader.Read();
        return reader;
    }

    /// <summary>The content of a string, or the JSON of any other value.</summary>
    public static string TextOf(ReadOnlySpan<byte> json)
    {
        var reader = Begin(json);
        return reader.TokenType == JsonTokenType.String ? reader.GetString()! : Encoding.UTF8.GetString(json);
    }

    /// <summary>The value's beginning, for messages.</summary>
    public static string Show(ReadOnlySpan<byte> json) =>
        json.Length <= ShownBytes ? Encoding.UTF8.GetString(json) : $"{Encoding.UTF8.GetString(json[..ShownBytes])}…";

    /// <summary>The value that the reader is at, for messages.</summary>
    public static string Show(in Utf8JsonReader reader) => reader.TokenType switch
    {
        JsonTokenType.StartObject => "an object",
        JsonTokenType.StartArray => "an array",
        JsonTokenType.String => $"\"{Show(reader.ValueSpan)}\"",
        _ => Show(reader.ValueSpan),
    };
}
