using System.Globalization;
using System.Text.Json;
using MiniMilvus.Contracts.Wire.Schema;
using KeyValuePair = MiniMilvus.Contracts.Wire.Common.KeyValuePair;

namespace MiniMilvus.Proxy.Rest;

/// <summary>Schemas as descriptions have them.</summary>
internal static class SchemaWriter
{
    /// <summary>Nothing where there are none, so that descriptions of other collections stay as they are.</summary>
    public static void Structs(Utf8JsonWriter json, IReadOnlyCollection<StructArrayFieldSchema> arrays)
    {
        if (arrays.Count == 0)
        {
            return;
        }

        json.WriteStartArray("structArrayFields");
        foreach (var array in arrays)
        {
            json.WriteStartObject();
            json.WriteString("name", array.Name);
            json.WriteNumber("id", array.FieldID);
            json.WriteString("description", array.Description);
            json.WriteBoolean("nullable", array.Nullable);
            if (array.TypeParams.Count > 0)
            {
                Pairs(json, "params", array.TypeParams);
            }

            Fields(json, array.Fields);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    /// <param name="hasSizesInTypes">As version 1 has them: <c>FloatVector(128)</c>, <c>VarChar(50)</c>.</param>
    public static void Fields(Utf8JsonWriter json, IEnumerable<FieldSchema> fields, bool hasSizesInTypes = false)
    {
        json.WriteStartArray("fields");
        foreach (var field in fields.Where(f => !f.IsDynamic))
        {
            json.WriteStartObject();
            json.WriteString("name", field.Name);
            json.WriteNumber("id", field.FieldID);
            var size = hasSizesInTypes && field.DataType != DataType.Array
                ? field.TypeParams.FirstOrDefault(p => p.Key is "dim" or "max_length")
                : null;
            json.WriteString("type", WireNames<DataType>.Of(field.DataType) + (size is null ? "" : $"({size.Value})"));
            json.WriteString("description", field.Description);
            json.WriteBoolean("primaryKey", field.IsPrimaryKey);
            json.WriteBoolean("autoId", field.AutoID);
            json.WriteBoolean("partitionKey", field.IsPartitionKey);
            json.WriteBoolean("clusteringKey", field.IsClusteringKey);
            json.WriteBoolean("nullable", field.Nullable);
            if (field.IsFunctionOutput)
            {
                json.WriteBoolean("isFunctionOutput", true);
            }

            if (field.DataType is DataType.Array or DataType.ArrayOfVector)
            {
                json.WriteString("elementType", WireNames<DataType>.Of(field.ElementType));
            }

            if (field.DefaultValue is { } value)
            {
                Default(json, value);
            }

            if (field.TypeParams.Count > 0)
            {
                Pairs(json, "params", field.TypeParams);
            }

            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    public static void Functions(Utf8JsonWriter json, IEnumerable<FunctionSchema> functions)
    {
        json.WriteStartArray("functions");
        foreach (var function in functions)
        {
            json.WriteStartObject();
            json.WriteString("name", function.Name);
            json.WriteNumber("id", function.Id);
            json.WriteString("description", function.Description);
            json.WriteNumber("type", (int)function.Type);
            Texts(json, "inputFieldNames", function.InputFieldNames);
            Texts(json, "outputFieldNames", function.OutputFieldNames);
            Pairs(json, "params", function.Params);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    /// <summary>Milvus lists them as pairs.</summary>
    public static void Pairs(Utf8JsonWriter json, string name, IEnumerable<KeyValuePair> pairs)
    {
        json.WriteStartArray(name);
        foreach (var pair in pairs)
        {
            json.WriteStartObject();
            json.WriteString("key", pair.Key);
            json.WriteString("value", pair.Value);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    public static void Texts(Utf8JsonWriter json, string name, IEnumerable<string> texts)
    {
        json.WriteStartArray(name);
        foreach (var text in texts)
        {
            json.WriteStringValue(text);
        }

        json.WriteEndArray();
    }

    /// <summary>{"Data":{"LongData":5}}: as Milvus writes the message.</summary>
    private static void Default(Utf8JsonWriter json, ValueField value)
    {
        json.WriteStartObject("defaultValue");
        json.WriteStartObject("Data");
        json.WritePropertyName(value.DataCase.ToString());
        switch (value.DataCase)
        {
            case ValueField.DataOneofCase.BoolData:
                json.WriteBooleanValue(value.BoolData);
                break;
            case ValueField.DataOneofCase.StringData:
                json.WriteStringValue(value.StringData);
                break;
            case ValueField.DataOneofCase.BytesData:
                json.WriteBase64StringValue(value.BytesData.Span);
                break;
            default:
                json.WriteRawValue(string.Create(CultureInfo.InvariantCulture, $"{Number(value)}"));
                break;
        }

        json.WriteEndObject();
        json.WriteEndObject();
    }

    private static object Number(ValueField value) => value.DataCase switch
    {
        ValueField.DataOneofCase.IntData => (object)value.IntData, // else all become doubles
        ValueField.DataOneofCase.LongData => value.LongData,
        ValueField.DataOneofCase.FloatData => value.FloatData,
        ValueField.DataOneofCase.DoubleData => value.DoubleData,
        _ => 0,
    };
}
