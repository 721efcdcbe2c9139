using System.Diagnostics;
using System.Text.Json;
using MiniMilvus.Client;

namespace MiniMilvus.VectorData.Mapping;

/// <summary>A dictionary or a <see cref="JsonElement"/> in a JSON field. Reading uses no reflection, for trimmed programs.</summary>
internal sealed class JsonType(Type type, Type memberType, Func<JsonElement, object?> decode) : ScalarType
{
    public const string TypeNames =
        "JsonElement, and dictionaries from string to object, JsonElement, string, bool, int, long, double, string[] or List<string>";

    public static IReadOnlyList<JsonType> All { get; } =
    [
        new(typeof(JsonElement), typeof(JsonElement), json => json),
        .. Dictionaries(Untyped),
        .. Dictionaries(json => json),
        .. Dictionaries(json => json.GetString()),
        .. Dictionaries(json => json.GetBoolean()),
        .. Dictionaries(json => json.GetInt32()),
        .. Dictionaries(json => json.GetInt64()),
        .. Dictionaries(json => json.GetDouble()),
        .. Dictionaries(json => Strings(json)?.ToArray()),
        .. Dictionaries(Strings),
    ];

    /// <summary>A value in a dictionary of objects, until a filter reveals its type.</summary>
    public static JsonType Unknown { get; } = new(typeof(object), typeof(object), Untyped);

    public override Type ValueType => type;

    /// <summary>The type of the value under a key.</summary>
    public Type MemberType => memberType;

    /// <summary>An unassigned <see cref="JsonElement"/> has no text.</summary>
    public override object Encode(object value) =>
        value is JsonElement { ValueKind: JsonValueKind.Undefined } ? "null" : ClientJson.Serialize(value);

    public override object Decode(object stored) => decode(JsonElement.Parse((string)stored))!;

    public override object DecodeAll(object[] stored, Type collectionType) => throw new UnreachableException("No array holds JSON.");

    public override FieldSchema Schema(string name, bool isArray, bool isKey, bool isNullable) =>
        FieldSchema.CreateJson(name, nullable: isNullable);

    public override FieldData Column(string name, bool isArray, object?[] stored) =>
        FieldData.CreateJson(name, [.. stored.Cast<string?>()]);

    public override object?[]? Read(FieldData column, bool isArray) =>
        column.DataType == MilvusDataType.Json ? Of(typeof(string))!.Read(column, isArray) : null;

    private static IEnumerable<JsonType> Dictionaries<T>(Func<JsonElement, T> decodeMember)
    {
        Type[] types = [typeof(Dictionary<string, T>), typeof(IDictionary<string, T>), typeof(IReadOnlyDictionary<string, T>)];
        return types.Select(type => new JsonType(type, typeof(T), json => Members(json, decodeMember)));
    }

    private static Dictionary<string, T>? Members<T>(JsonElement json, Func<JsonElement, T> decodeMember)
    {
        if (json.ValueKind == JsonValueKind.Null)
        {
            return null;
        }

        Dictionary<string, T> members = [];
        foreach (var member in json.EnumerateObject())
        {
            members[member.Name] = decodeMember(member.Value);
        }

        return members;
    }

    private static List<string?>? Strings(JsonElement json) =>
        json.ValueKind == JsonValueKind.Null ? null : [.. json.EnumerateArray().Select(element => element.GetString())];

    private static object? Untyped(JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.Object => Members(json, Untyped),
        JsonValueKind.Array => json.EnumerateArray().Select(Untyped).ToList(),
        JsonValueKind.String => json.GetString(),
        JsonValueKind.Number when json.TryGetInt64(out var integer) => integer,
        JsonValueKind.Number => json.GetDouble(),
        JsonValueKind.True or JsonValueKind.False => json.GetBoolean(),
        _ => null,
    };
}
