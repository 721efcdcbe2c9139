using MiniMilvus.Core.Expressions;

namespace MiniMilvus.Core.Query;

/// <summary>
/// The filter of a read, on its way from a proxy to a query node. A node in the same process uses the proxy's tree. The text is the wire
/// format, so it is written only for a node in another process.
/// </summary>
internal sealed class ReadFilter
{
    public static readonly ReadFilter None = new("");

    private string? _text;

    /// <param name="text">As <see cref="FilterExpression.ToText"/> writes it. An empty text matches every row.</param>
    public ReadFilter(string text) => _text = text;

    private ReadFilter(FilterExpression expression) => Expression = expression;

    /// <summary>Null if there is no filter, or only its text.</summary>
    public FilterExpression? Expression { get; }

    public string Text => _text ??= Expression!.ToText();

    public bool IsNone => Expression is null && Text.Length == 0;

    /// <summary>A query node's compiled form of <see cref="Expression"/>. A filter that the proxy caches is thus compiled once.</summary>
    public object? Compiled { get; set; }

    /// <param name="expression">Null matches every row.</param>
    public static ReadFilter Of(FilterExpression? expression) => expression is null ? None : new ReadFilter(expression);

    public ReadFilter And(FilterExpression other) => IsNone
        ? Of(other)
        : Of(new AndFilter([Expression ?? throw new InvalidOperationException("the filter has not been parsed"), other]));

    public override bool Equals(object? obj) => obj is ReadFilter other && Text == other.Text;

    public override int GetHashCode() => Text.GetHashCode(StringComparison.Ordinal);
}
