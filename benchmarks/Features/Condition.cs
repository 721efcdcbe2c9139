using System.Linq.Expressions;

namespace MiniMilvus.Benchmarks.Features;

/// <summary>A filter, and the same condition in C# for the check.</summary>
internal sealed record Condition(string Text, Func<Document, bool> Holds)
{
    public static Condition None { get; } = Of("", d => true);

    /// <summary>The filter for the provider, if it can express this one.</summary>
    public Expression<Func<Document, bool>>? Linq { get; private init; }

    /// <summary>The listed keys, if the filter is only such a list.</summary>
    public IReadOnlyCollection<long>? Keys { get; private init; }

    /// <summary>The values of the placeholder <c>{ids}</c>.</summary>
    public IReadOnlyCollection<long>? Template { get; private init; }

    public static Condition Of(string text, Expression<Func<Document, bool>> linq)
    {
        var compiled = new Lazy<Func<Document, bool>>(linq.Compile);
        return new Condition(text, d => compiled.Value(d)) { Linq = linq };
    }

    public static Condition OfKeys(HashSet<long> keys) => Of($"id in {List(keys)}", d => keys.Contains(d.Id)) with { Keys = keys };

    public static Condition OfKeys(Document[] documents) => OfKeys([.. documents.Select(d => d.Id)]);

    public static Condition OfTemplate(HashSet<long> keys) => new("id in {ids}", d => keys.Contains(d.Id)) { Template = keys };

    public static string List<T>(IEnumerable<T> values) => System.Text.Json.JsonSerializer.Serialize(values);
}
