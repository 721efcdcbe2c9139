using Google.Protobuf;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Import.Literals;
using MiniMilvus.Import.Rows;
using static MiniMilvus.Import.Values.FileValue;

namespace MiniMilvus.Import.Values;

/// <summary>
/// Converts the value of a file to the value of a field (the table in docs/import.md). A value that does not fit is a
/// <see cref="FormatException"/> that says what was expected and what was found.
/// </summary>
internal static class FieldValues
{
    /// <summary>Returns false and adds nothing if the value is null.</summary>
    /// <param name="isInText">The value is part of a list that the file has as text.</param>
    public static bool TryAdd(RowColumn column, FileValue? value, TextNumbers numbers, bool isInText = false)
    {
        if (Interpret(column.Field, value) is not { } given)
        {
            return false;
        }

        var isText = value is Text or Bytes or Json { Value.Span: [(byte)'"', ..] };
        switch (column.Field.DataType)
        {
            case DataType.Json:
                var document = given is Json json ? ByteString.CopyFrom(json.Value.Span) : ByteString.CopyFrom(JsonValues.Encode(given));
                (column.AddScalar().JsonData ??= new JSONArray()).Data.Add(document);
                break;
            case DataType.Array:
                AddArray(column, given, numbers, isText || isInText);
                break;
            case DataType.ArrayOfStruct:
                AddStructs((StructColumn)column, given, numbers, isText);
                break;
            case var type when ScalarValues.IsNumeric(type) && (isText || isInText) && ScalarValues.Digits(given) is { } digits:
                ScalarValues.Add(column, new Text(numbers.Normalize(digits, column.Field, isInText)) { Original = digits });
                break;
            case var type when VectorText.IsVector(type):
                VectorValues.Add(column, given);
                break;
            default:
                ScalarValues.Add(column, given);
                break;
        }

        return true;
    }

    public static FormatException Unexpected(DataType type, FileValue? found) =>
        new($"expected a value of type {WireNames<DataType>.Of(type)}, found {Show(found)}");

    /// <summary>Decodes bytes, text and JSON as far as the field's type requires.</summary>
    public static FileValue? Interpret(FieldSchema field, FileValue? value)
    {
        var type = field.DataType;
        var isString = type is DataType.VarChar or DataType.String;
        if (type == DataType.Json && value is Json { Value.Span: [(byte)'"', ..] } encoded)
        {
            // As in a REST insert, a JSON string that contains a document stands for that document.
            return JsonValues.TryParse(JsonText.TextOf(encoded.Value.Span)) ?? encoded;
        }

        if (type == DataType.Json && value is Text { IsJson: true } declared && JsonValues.TryParse(declared.Value) is { } document)
        {
            // Even the document null is a value: the file has its own notation for a missing one.
            return document;
        }

        value = value switch
        {
            Bytes { Value: [0 or 1, ..] } wkb when type == DataType.Geometry => new Text(WellKnownBinary.ToText(wkb.Value)),
            Bytes bytes when !VectorValues.IsRaw(field, bytes) => Decode(type, bytes),
            Json { Value.Span: [(byte)'"', ..] } quoted => JsonValues.Decode(quoted),
            Json wrapped when type == DataType.Array && ScalarText.UnwrapArray(wrapped.Value) is { } array => new Json(array),
            _ => value,
        };
        var isComposite = type is DataType.Json or DataType.Array or DataType.ArrayOfStruct || VectorText.IsVector(type);
        if (value is Text text && (isComposite || (!isString && text.Value == "null")))
        {
            value = Parse(field, text);
        }

        // Documents are stored as they are, and vectors are faster to read without a value per element.
        return value is Json json && (json.Value.Span[0] == 'n' || !(type == DataType.Json || VectorText.IsVector(type)))
            ? JsonValues.Decode(json)
            : value;
    }

    private static Text Decode(DataType type, Bytes bytes) =>
        new(bytes.AsText ?? throw new FormatException($"{Unexpected(type, bytes).Message} that are not UTF-8 text"));

    private static FileValue? Parse(FieldSchema field, Text text)
    {
        var mayBeBase64 = VectorText.BitsOf(field.DataType) is not null && field.DataType != DataType.FloatVector;
        if (text.Value.AsSpan().TrimStart() is not ['[' or '{' or '(', ..])
        {
            return mayBeBase64 && text.Value is not ("null" or ['"', ..])
                ? new Json(JsonValues.Encode(text with { IsJson = false }))
                : JsonValues.TryParse(text.Value) ?? throw Unexpected(field.DataType, text);
        }

        if (field.DataType == DataType.Array && ScalarValues.IsNumeric(field.ElementType))
        {
            TextNumbers.RequireOneSeparator(text.Value);
        }

        var hasStrings = field.DataType == DataType.ArrayOfStruct || field is { DataType: DataType.Array, ElementType: DataType.VarChar };
        return JsonValues.TryParse(text.Value) ?? LiteralParser.Parse(text.Value, allowsUnquotedStrings: hasStrings);
    }

    private static void AddArray(RowColumn column, FileValue value, TextNumbers numbers, bool isInText)
    {
        var type = column.Field.ElementType;
        var elements = new RowColumn(new FieldSchema { Name = column.Name, DataType = type });
        foreach (var item in (value as Sequence ?? throw Unexpected(DataType.Array, value)).Items)
        {
            if (!TryAdd(elements, item, numbers, isInText))
            {
                throw NullElement(elements.Count);
            }
        }

        (column.AddScalar().ArrayData ??= new ArrayArray { ElementType = type }).Data.Add(elements.ToWire().Scalars);
    }

    public static FormatException NullElement(int at) => new($"expected no null within a list, found one at element {at}");

    private static void AddStructs(StructColumn column, FileValue value, TextNumbers numbers, bool isInText)
    {
        var parts = column.NewParts();
        var at = 0;
        foreach (var item in (value as Sequence ?? throw Unexpected(DataType.ArrayOfStruct, value)).Items)
        {
            var members = (item is Json json ? JsonValues.Decode(json) : item) as Members
                ?? throw new FormatException($"expected an object at element {at}, found {Show(item)}");
            if (members.Items.Count != parts.Length || !parts.All(p => members.Items.Any(m => m.Name == p.Name)))
            {
                throw new FormatException($"expected each of {string.Join(", ", parts.Select(p => p.Name))} once at element {at}, "
                    + $"found {Shorten(string.Join(", ", members.Items.Select(m => m.Name)))}");
            }

            foreach (var (name, member) in members.Items)
            {
                if (!TryAdd(parts.First(p => p.Name == name), member, numbers, isInText))
                {
                    throw new FormatException($"expected a value for '{name}' at element {at}, found null");
                }
            }

            at++;
        }

        column.Add(parts);
    }
}
