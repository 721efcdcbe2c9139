using System.Text.Json;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Import.Rows;

namespace MiniMilvus.Proxy.Rest;

/// <summary>Rows by the keys that a request names: one, or an array.</summary>
internal static class KeyFilter
{
    /// <summary>The filter's template, so that no key has to be quoted.</summary>
    public const string Keys = "keys";

    /// <param name="body">Names them as <c>id</c>.</param>
    public static (string Filter, TemplateValue Keys) Of(JsonMembers body, CollectionSchema schema)
    {
        var field = schema.Fields.First(f => f.IsPrimaryKey);
        var keys = Read(body, "id", field);
        var values = field.DataType == DataType.VarChar
            ? new TemplateArrayValue { StringData = keys.StringData ?? new StringArray() }
            : new TemplateArrayValue { LongData = keys.LongData ?? new LongArray() };
        return ($"{field.Name} in {{{Keys}}}", new TemplateValue { ArrayVal = values });
    }

    /// <param name="search">Names rows as <c>ids</c>, to search with their vectors.</param>
    public static IDs Ids(JsonMembers search, CollectionSchema schema)
    {
        var field = schema.Fields.First(f => f.IsPrimaryKey);
        var keys = Read(search, "ids", field);
        return field.DataType == DataType.VarChar
            ? new IDs { StrId = keys.StringData ?? new StringArray() }
            : new IDs { IntId = keys.LongData ?? new LongArray() };
    }

    private static ScalarField Read(JsonMembers body, string name, FieldSchema field)
    {
        var json = body.Raw(name);
        if (json.IsEmpty)
        {
            throw body.Missing(name);
        }

        var keys = new ScalarField();
        var reader = JsonText.Begin(json.Span);
        var isArray = reader.TokenType == JsonTokenType.StartArray;
        try
        {
            while (!isArray || (reader.Read() && reader.TokenType != JsonTokenType.EndArray))
            {
                ScalarText.AddToken(keys, field.DataType, ref reader);
                if (!isArray)
                {
                    break;
                }
            }
        }
        catch (FormatException e)
        {
            throw RestException.Key($"{field.Name}: {e.Message}");
        }

        return keys;
    }
}
