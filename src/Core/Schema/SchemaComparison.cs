using System.Text.Json;
using MiniMilvus.Core.Texts;

namespace MiniMilvus.Core.Schema;

/// <summary>
/// Decides whether a request repeats an existing definition. Ids and schema versions are assigned by the server and are not compared.
/// Neither are descriptions, the clustering key and <see cref="MemoryHints"/>, which change no result.
/// </summary>
public static class SchemaComparison
{
    /// <summary>Except for the hints, these are compared in their parsed form.</summary>
    private static readonly string[] s_skippedParams =
        ["dim", "max_length", "max_capacity", AnalyzerVersions.Parameter, .. MemoryHints.Keys];

    /// <returns>The first difference, worded for an error message, or null if there is none.</returns>
    public static string? Difference(CollectionSchema existing, CollectionSchema requested)
    {
        var (expected, found) = (Outline(existing), Outline(requested));
        return expected != found
            ? $"expected {expected}, found {found}"
            : Declared(existing).Zip(Declared(requested), Difference).FirstOrDefault(difference => difference is not null);
    }

    /// <inheritdoc cref="Difference(CollectionSchema, CollectionSchema)"/>
    public static string? Difference(FieldSchema existing, FieldSchema requested)
    {
        // A request that names no analyzer version accepts any, so that it still succeeds after an upgrade.
        var withVersion = requested.TypeParams.ContainsKey(AnalyzerVersions.Parameter);
        var keys = existing.TypeParams.Keys.Union(requested.TypeParams.Keys).Except(s_skippedParams).ToList();
        return Attributes(existing, keys, withVersion).Zip(Attributes(requested, keys, withVersion))
            .Where(pair => !AreEquivalent(pair.First.Value, pair.Second.Value))
            .Select(pair => $"field '{existing.Name}': {pair.First.Name}: "
                + $"expected {pair.First.Value ?? "none"}, found {pair.Second.Value ?? "none"}")
            .FirstOrDefault();
    }

    private static IEnumerable<FieldSchema> Declared(CollectionSchema schema) => schema.Fields.Where(f => !f.IsDynamic);

    private static string Outline(CollectionSchema schema) =>
        string.Join(", ", Declared(schema).Select(f => f.Dim > 0 ? $"{f.Name} {f.WireType}({f.Dim})" : $"{f.Name} {f.WireType}"))
        + (schema.EnableDynamicField ? " and dynamic fields" : "");

    private static (string Name, object? Value)[] Attributes(FieldSchema field, List<string> keys, bool withVersion) =>
    [
        ("name", field.Name),
        ("data_type", field.WireType),
        ("element_type", field.ElementType),
        ("is_primary_key", field.IsPrimaryKey),
        ("autoID", field.IsAutoId),
        ("nullable", field.IsNullable),
        ("is_partition_key", field.IsPartitionKey),
        ("dim", field.Dim),
        ("max_length", field.MaxLength),
        ("max_capacity", field.MaxCapacity),
        ("default_value", field.DefaultValueJson),
        ("function", field.Function is { } function ? $"{function.Name}({function.Input})" : null),
        .. keys.Select(key => (key, Parameter(field, key))),
        (AnalyzerVersions.Parameter, withVersion ? Math.Max(field.AnalyzerVersion, AnalyzerVersions.First) : null),
    ];

    /// <summary>Clients differ in how they spell a flag and an unset parameter.</summary>
    private static object? Parameter(FieldSchema field, string key) => field.TypeParams.GetValueOrDefault(key) switch
    {
        null or "" or "null" or "{}" => null,
        var text when bool.TryParse(text, out var isOn) => isOn ? "true" : null,
        var text => text,
    };

    /// <summary>White space and the order of members do not matter in JSON values.</summary>
    private static bool AreEquivalent(object? a, object? b)
    {
        try
        {
            return Equals(a, b) || (a is string x && b is string y && JsonElement.DeepEquals(JsonElement.Parse(x), JsonElement.Parse(y)));
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or ArgumentException)
        {
            return false; // The texts differ, and at least one is not valid JSON.
        }
    }
}
