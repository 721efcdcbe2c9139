using System.Text;
using MiniMilvus.Rag.Reading;

namespace MiniMilvus.Rag.Store;

/// <summary>Gives properties one spelling, in the store and in filters: <c>Tag: "#Tax, Work"</c> equals <c>tags: [tax, work]</c>.</summary>
internal static class PropertySpelling
{
    private const string Tags = "tags";

    public static string KeyOf(string key) => Normalized(key) is var name && name == "tag" ? Tags : name;

    public static IEnumerable<string> ValuesOf(string key, string value) => KeyOf(key) == Tags
        ? Normalized(value).Replace(" #", ",", StringComparison.Ordinal)
            .Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries).Select(tag => tag.TrimStart('#'))
            .DefaultIfEmpty("")
        : [Normalized(value)];

    private static string Normalized(string text)
    {
        var composed = new StringBuilder();
        foreach (var letter in text)
        {
            composed.AppendComposed(letter);
        }
        return composed.ToString().ToLowerInvariant();
    }
}
