using System.Text.Json;
using Google.Protobuf;
using MiniMilvus.Contracts.Wire.Schema;

namespace MiniMilvus.Proxy.Rest;

/// <summary>What a filter's templates stand for: <c>exprParams</c>, an object.</summary>
internal static class TemplateText
{
    public static Dictionary<string, TemplateValue> Values(JsonMembers request)
    {
        var members = request.Map("exprParams");
        return members?.Names.Where(members.Has).ToDictionary(name => name, name => Value(members, name)) ?? [];
    }

    private static TemplateValue Value(JsonMembers members, string name)
    {
        var reader = JsonText.Begin(members.Raw(name).Span);
        return reader.TokenType switch
        {
            JsonTokenType.True or JsonTokenType.False => new TemplateValue { BoolVal = reader.GetBoolean() },
            JsonTokenType.String => new TemplateValue { StringVal = reader.GetString() },
            JsonTokenType.Number when reader.TryGetInt64(out var integer) => new TemplateValue { Int64Val = integer },
            JsonTokenType.Number => new TemplateValue { FloatVal = reader.GetDouble() },
            JsonTokenType.StartArray => new TemplateValue { ArrayVal = Array(members.Items(name)) },
            _ => throw members.Unexpected(name, "true or false, a number, a string or an array of them"),
        };
    }

    /// <summary>Each by itself: the elements may be of several types.</summary>
    private static TemplateArrayValue Array(IEnumerable<ReadOnlyMemory<byte>> elements)
    {
        var documents = new JSONArray();
        documents.Data.AddRange(elements.Select(e => ByteString.CopyFrom(e.Span)));
        return new TemplateArrayValue { JsonData = documents };
    }
}
