using System.Text;
using System.Text.Json;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Core.Rows;

/// <summary>JSON, one UTF-8 document a row; also the dynamic column <c>$meta</c>.</summary>
public sealed class JsonColumn(FieldId field, ReadOnlyMemory<ReadOnlyMemory<byte>> values, bool[]? valid = null)
    : BytesColumn(field, DataType.Json, values, valid)
{
    private static readonly ReadOnlyMemory<byte> s_null = "null"u8.ToArray();

    public override FilterValueKind FilterKind => FilterValueKind.Json;

    public override ReadOnlyMemory<byte> Filler => s_null;

    public override void Check(CollectionSchema schema, FieldSchema field, ValueLimits limits)
    {
        if (field.IsArray)
        {
            return; // Written by whoever read its elements, and checked them.
        }

        for (var row = 0; row < Count; row++)
        {
            if (IsNull(row))
            {
                continue;
            }

            var json = At(row).Span;
            if (json.IsEmpty)
            {
                throw MiniMilvusException.Invalid(
                    $"field '{field.Name}', row {row}: expected JSON, found zero bytes (null), and the field is not nullable");
            }

            if (json.Length > limits.JsonBytesMax)
            {
                throw MiniMilvusException.Invalid(
                    $"field '{field.Name}', row {row}: expected at most {limits.JsonBytesMax} bytes of JSON, found {json.Length}");
            }

            try
            {
                CheckDocument(schema, field, row, json);
            }
            catch (Exception e) when (e is JsonException or InvalidOperationException) // the latter for a key with half a character
            {
                throw MiniMilvusException.Invalid($"field '{field.Name}', row {row}: expected JSON: {e.Message}");
            }
        }
    }

    private protected override string Text(int row) => Encoding.UTF8.GetString(At(row).Span);

    private protected override Column New(FieldId field, int width, ReadOnlyMemory<ReadOnlyMemory<byte>> values, bool[]? valid) =>
        new JsonColumn(field, values, valid);

    private protected override ReadOnlyMemory<byte> Parse(string json) => Encoding.UTF8.GetBytes(json);

    /// <summary>Levels of nesting that a document may have.</summary>
    public const int DepthMax = 1000;

    private static void CheckDocument(CollectionSchema schema, FieldSchema field, int row, ReadOnlySpan<byte> json)
    {
        var reader = new Utf8JsonReader(json, new JsonReaderOptions { MaxDepth = DepthMax });
        reader.Read();
        if (field.IsDynamic && reader.TokenType != JsonTokenType.StartObject)
        {
            throw MiniMilvusException.Invalid($"dynamic field, row {row}: expected a JSON object, found {reader.TokenType}");
        }

        while (reader.Read())
        {
            if (field.IsDynamic && reader.CurrentDepth == 1 && reader.TokenType == JsonTokenType.PropertyName
                && reader.GetString() is { } key && schema.IsTaken(key))
            {
                throw MiniMilvusException.Invalid(
                    $"dynamic field, row {row}: the key '{key}' is the name of a field; expected its value in that field's column");
            }
        }
    }
}
