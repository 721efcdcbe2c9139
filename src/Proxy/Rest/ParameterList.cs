using KeyValuePair = MiniMilvus.Contracts.Wire.Common.KeyValuePair;

namespace MiniMilvus.Proxy.Rest;

/// <summary>Collects the key-value list of a message from several members. The service would let one value override another.</summary>
internal sealed class ParameterList
{
    private readonly OrderedDictionary<string, (string Value, string Path)> _all = new(StringComparer.Ordinal);

    /// <summary>Null if the key is not set.</summary>
    public string? this[string key] => _all.TryGetValue(key, out var found) ? found.Value : null;

    /// <param name="path">The member that has the value.</param>
    public void Add(string key, string value, string path)
    {
        if (!_all.TryAdd(key, (value, path)) && _all[key].Value != value)
        {
            throw RestException.Conflict(_all[key].Path, path);
        }
    }

    /// <param name="path">The object that has the pairs.</param>
    public void AddRange(IEnumerable<KeyValuePair> pairs, string path)
    {
        foreach (var pair in pairs)
        {
            Add(pair.Key, pair.Value, $"{path}.{pair.Key}");
        }
    }

    /// <summary>Adds the value of a member, unless it is absent or empty. A list of strings is joined with commas.</summary>
    public void AddMember(string key, JsonMembers owner, string name)
    {
        var json = owner.Raw(name).Span;
        var value = json switch
        {
            [] => "",
            [(byte)'[', ..] => string.Join(',', owner.Texts(name)),
            _ => JsonText.TextOf(json),
        };
        if (value.Length > 0)
        {
            Add(key, value, owner.Path(name));
        }
    }

    public void SetDefault(string key, string value) => _all.TryAdd(key, (value, ""));

    public IReadOnlyList<KeyValuePair> ToPairs() => [.. _all.Select(p => new KeyValuePair { Key = p.Key, Value = p.Value.Value })];
}
