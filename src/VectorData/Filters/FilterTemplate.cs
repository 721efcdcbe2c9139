using MiniMilvus.VectorData.Mapping;

namespace MiniMilvus.VectorData.Filters;

/// <summary>A filter such as <c>Age > {p0}</c> and the values of its parameters. An empty text selects all rows.</summary>
internal sealed record FilterTemplate(string Text, Dictionary<string, object> Parameters)
{
    public static FilterTemplate All => new("", []);

    /// <summary>Restricts the filter to the rows with these keys, of which there must be at least one.</summary>
    public FilterTemplate WithKeys(ScalarField key, object[] storedKeys) =>
        And($"{key.Name} in {{keys}}", "keys", storedKeys);

    /// <summary>Restricts the filter to the rows with a greater key.</summary>
    public FilterTemplate AfterKey(ScalarField key, object storedKey) => And($"{key.Name} > {{after}}", "after", storedKey);

    private FilterTemplate And(string condition, string parameter, object value) =>
        new(Text.Length == 0 ? condition : $"{condition} and ({Text})", new(Parameters) { [parameter] = value });
}
