using System.Globalization;
using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using KeyValuePair = MiniMilvus.Contracts.Wire.Common.KeyValuePair;

namespace MiniMilvus.Proxy.Rest;

/// <summary>
/// A JSON object's members, found by name regardless of case and underscores. What is absent or null has its default; a value of another
/// type is refused by name. Each member stays JSON until somebody asks for it: rows can be large.
/// </summary>
/// <remarks>Asking for a member promises to apply it. <see cref="UnappliedParts"/> rejects a request that has any other member.</remarks>
internal sealed class JsonMembers
{
    private readonly Dictionary<string, ReadOnlyMemory<byte>> _all;
    private readonly HashSet<string> _asked;
    private readonly OrderedDictionary<string, JsonMembers> _children = new(StringComparer.Ordinal);
    private readonly string _path;
    private IReadOnlySet<string>? _knownKeys;

    private JsonMembers(string path, IEqualityComparer<string> comparer)
    {
        _path = path;
        _all = new(comparer);
        _asked = new(comparer);
    }

    public IEnumerable<string> Names => _all.Keys;

    /// <summary>The names that the route has looked for in this object, whether or not they are present.</summary>
    public IEnumerable<string> Known => _asked.Union(_knownKeys ?? Enumerable.Empty<string>());

    /// <summary>The members that were never read. Null is no value, and neither is an empty string, unless it is a primary key.</summary>
    public IEnumerable<string> Unread =>
        from member in _all
        where !_asked.Contains(member.Key) && !member.Value.Span.SequenceEqual("null"u8)
        where !member.Value.Span.SequenceEqual("\"\""u8) || MemberNames.AreSimilar(member.Key, "id")
        select member.Key;

    /// <summary>A member that occurs with different values, of which only the last is kept.</summary>
    public string? Repeated { get; private set; }

    /// <summary>This object and those that were read below it.</summary>
    public IEnumerable<JsonMembers> Tree => _children.Values.SelectMany(child => child.Tree).Prepend(this);

    /// <param name="json">One whole value.</param>
    /// <param name="path">Where it lies in the request, for messages; "" = it is the request.</param>
    public static JsonMembers Of(ReadOnlyMemory<byte> json, string path = "", IEqualityComparer<string>? comparer = null)
    {
        var reader = JsonSplitter.Checking(json);
        // A request body of null is an empty object, as in Milvus.
        if (reader.TokenType != JsonTokenType.StartObject && (reader.TokenType != JsonTokenType.Null || path.Length > 0))
        {
            throw Expected(path.Length == 0 ? "the request" : path, "a JSON object", JsonText.Show(reader.Token));
        }

        var members = new JsonMembers(path, comparer ?? MemberNameComparer.Instance);
        while (reader.ReadName())
        {
            var name = reader.Token.GetString()!;
            var value = reader.TakeMember();
            if (members._all.TryGetValue(name, out var earlier) && !earlier.Span.SequenceEqual(value.Span))
            {
                members.Repeated ??= name;
            }

            members._all[name] = value;
        }

        reader.Read(); // Anything behind the object is an error of its own.
        return members;
    }

    /// <summary>The parameters of a URL, each a text.</summary>
    public static JsonMembers Of(IQueryCollection query)
    {
        var members = new JsonMembers("", MemberNameComparer.Instance);
        foreach (var (name, values) in query)
        {
            members.SetText(name, values[0] ?? "");
        }

        return members;
    }

    /// <param name="json">One whole value.</param>
    public void Set(string name, ReadOnlySpan<byte> json) => _all[name] = json.ToArray();

    public void SetText(string name, string text) => Set(name, [(byte)'"', .. JsonEncodedText.Encode(text).EncodedUtf8Bytes, (byte)'"']);

    /// <summary>Lets a member be given under another name, or in another object. Throws if the two values differ.</summary>
    public void Adopt(string name, JsonMembers? owner, string other)
    {
        if (owner?.Raw(other) is not { IsEmpty: false } json)
        {
            return;
        }

        if (Peek(name) is { IsEmpty: false } own && JsonText.TextOf(own.Span) != JsonText.TextOf(json.Span))
        {
            throw RestException.Conflict(Path(name), owner.Path(other));
        }

        _all[name] = json;
    }

    /// <summary>Renames each key of a <see cref="Map"/> that differs from exactly one known key only in case and underscores.</summary>
    public void Respell(IReadOnlySet<string> known)
    {
        foreach (var name in _all.Keys.Where(name => !known.Contains(name)).ToList())
        {
            if (known.Where(key => MemberNameComparer.Instance.Equals(key, name)).ToList() is [var meant])
            {
                Adopt(meant, this, name);
                _all.Remove(name);
                _asked.Remove(name);
            }
        }
    }

    /// <summary>Accepts a member if it has a value with which it changes nothing.</summary>
    public void AcceptIf(string name, string text)
    {
        if (Peek(name) is { IsEmpty: false } json && JsonText.TextOf(json.Span).Equals(text, StringComparison.OrdinalIgnoreCase))
        {
            _asked.Add(name);
        }
    }

    /// <summary>Accepts members that change nothing with any value.</summary>
    public void Accept(params IEnumerable<string> names) => _asked.UnionWith(names.Where(_all.ContainsKey));

    /// <summary>Like <see cref="Raw"/>, but the member remains unread.</summary>
    public ReadOnlyMemory<byte> Peek(string name) =>
        _all.TryGetValue(name, out var json) && !json.Span.SequenceEqual("null"u8) ? json : default;

    /// <summary>Empty when the member is absent or null.</summary>
    public ReadOnlyMemory<byte> Raw(string name)
    {
        _asked.Add(name);
        return Peek(name);
    }

    public bool Has(string name) => !Raw(name).IsEmpty;

    public string Text(string name, string absent = "") => Has(name) ? ParseText(Raw(name).Span, Path(name)) : absent;

    public string RequiredText(string name) => Text(name) is { Length: > 0 } text ? text : throw Missing(name);

    /// <summary>By its name or, as a description has the type of a function, by its number.</summary>
    public T RequiredEnum<T>(string name)
        where T : struct, Enum
    {
        var isKnown = Raw(name).Span is [>= (byte)'0' and <= (byte)'9', ..]
            ? Enum.TryParse<T>(JsonText.TextOf(Raw(name).Span), out var value) && Enum.IsDefined(value)
            : WireNames<T>.Values.TryGetValue(RequiredText(name), out value);
        return isKnown
            ? value
            : throw Unexpected(name, $"one of {string.Join(", ", WireNames<T>.Values.OrderBy(v => v.Value).Select(v => v.Key))}");
    }

    public long Integer(string name, long absent = 0)
    {
        if (Raw(name) is not { IsEmpty: false } json)
        {
            return absent;
        }

        var reader = JsonText.Begin(json.Span);
        return reader.TokenType == JsonTokenType.Number && reader.TryGetInt64(out var value)
            ? value
            : throw Expected(Path(name), "an integer", JsonText.Show(reader));
    }

    /// <summary>A required 64-bit id. It may be a string, which JavaScript does not round.</summary>
    public long Id(string name) => Has(name) ? ParseId(Raw(name).Span, Path(name)) : throw Missing(name);

    public IReadOnlyList<long> Ids(string name) => [.. Items(name).Select((json, i) => ParseId(json.Span, $"{Path(name)}[{i}]"))];

    public bool Flag(string name, bool absent = false)
    {
        if (Raw(name) is not { IsEmpty: false } json)
        {
            return absent;
        }

        var reader = JsonText.Begin(json.Span);
        return reader.TokenType is JsonTokenType.True or JsonTokenType.False
            ? reader.GetBoolean()
            : throw Expected(Path(name), "true or false", JsonText.Show(reader));
    }

    /// <summary>Null when absent.</summary>
    public JsonMembers? Object(string name) => Raw(name) is { IsEmpty: false } json ? Child(json, Path(name)) : null;

    /// <summary>An object with exact keys, such as M and m of an index, or template names. It may be quoted, as over gRPC.</summary>
    public JsonMembers? Map(string name)
    {
        var json = Raw(name);
        if (json.Span is [(byte)'"', ..])
        {
            json = Encoding.UTF8.GetBytes(Text(name));
        }

        return json.IsEmpty ? null : Child(json, Path(name), StringComparer.Ordinal);
    }

    public IReadOnlyList<JsonMembers> Objects(string name) => [.. Items(name).Select((json, i) => Child(json, $"{Path(name)}[{i}]"))];

    public IReadOnlyList<string> Texts(string name) => [.. Items(name).Select((json, i) => ParseText(json.Span, $"{Path(name)}[{i}]"))];

    public IReadOnlyList<string> RequiredTexts(string name) => Texts(name) is { Count: > 0 } texts ? texts : throw Missing(name);

    /// <summary>
    /// An object's members as Milvus's messages have properties: a number keeps its digits, an object its JSON. The list of pairs in a
    /// description is taken as it is, because gRPC may have stored any key.
    /// </summary>
    /// <param name="known">Other keys remain unread. Null if the service checks the keys, or takes any.</param>
    public IReadOnlyList<KeyValuePair> Pairs(string name, IReadOnlySet<string>? known = null) => Raw(name).Span is [(byte)'[', ..]
        ? [.. Objects(name).Select(pair => new KeyValuePair { Key = pair.RequiredText("key"), Value = pair.Text("value") })]
        : Map(name)?.ToPairs(known) ?? [];

    /// <inheritdoc cref="Pairs"/>
    public IReadOnlyList<KeyValuePair> ToPairs(IReadOnlySet<string>? known = null)
    {
        _knownKeys = known;
        if (known is not null)
        {
            Respell(known);
        }

        return
        [
            .. from name in _all.Keys
               where known?.Contains(name) != false && Has(name)
               select new KeyValuePair { Key = name, Value = JsonText.TextOf(Raw(name).Span) },
        ];
    }

    public string Path(string name) => _path.Length == 0 ? name : $"{_path}.{name}";

    public RestException Missing(string name)
    {
        var similar = Unread.FirstOrDefault(found => MemberNames.AreSimilar(found, name));
        return new RestException(RestException.MissingParameter,
            $"missing required parameters: expected {Path(name)}, found {(similar is null ? "none" : $"'{similar}'")}");
    }

    public RestException Unexpected(string name, string expected) => Expected(Path(name), expected, JsonText.Show(Raw(name).Span));

    /// <summary>The elements of an array; none when it is absent.</summary>
    public IReadOnlyList<ReadOnlyMemory<byte>> Items(string name)
    {
        if (Raw(name) is not { IsEmpty: false } json)
        {
            return [];
        }

        var reader = JsonSplitter.OfWellFormed(json);
        if (reader.TokenType != JsonTokenType.StartArray)
        {
            throw Expected(Path(name), "an array", JsonText.Show(reader.Token));
        }

        var items = new List<ReadOnlyMemory<byte>>();
        while (reader.ReadElement())
        {
            items.Add(reader.Take());
        }

        return items;
    }

    private static string ParseText(ReadOnlySpan<byte> json, string path)
    {
        var reader = JsonText.Begin(json);
        return reader.TokenType == JsonTokenType.String ? reader.GetString()! : throw Expected(path, "a string", JsonText.Show(reader));
    }

    private static long ParseId(ReadOnlySpan<byte> json, string path) =>
        long.TryParse(JsonText.TextOf(json), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var id)
            ? id
            : throw Expected(path, "an integer", JsonText.Show(json));

    private static RestException Expected(string what, string expected, string found) =>
        RestException.Format($"{what}: expected {expected}, found {found}");

    private JsonMembers Child(ReadOnlyMemory<byte> json, string path, IEqualityComparer<string>? comparer = null)
    {
        if (!_children.TryGetValue(path, out var child))
        {
            child = Of(json, path, comparer);
            _children.Add(path, child);
        }

        return child;
    }
}
