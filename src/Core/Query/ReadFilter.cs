using MiniMilvus.Core.Expressions;

namespace MiniMilvus.Core.Query;

/// <summary>
/// The filter of a read, on its way from a proxy to a query node. A node in the same process uses the proxy's tree, and one in another
/// process gets that tree encoded. Only processes of an older release send or need its text.
/// </summary>
internal sealed class ReadFilter
{
    public static readonly ReadFilter None = new("");

    private string? _text;
    private byte[]? _encoded;

    /// <param name="text">As <see cref="FilterExpression.ToText"/> writes it. An empty text matches every row.</param>
    public ReadFilter(string text) => _text = text;

    /// <param name="encoded">As <see cref="FilterEncoder"/> writes it.</param>
    public ReadFilter(byte[] encoded) => _encoded = encoded;

    private ReadFilter(FilterExpression expression) => Expression = expression;

    /// <summary>Null if there is no filter, or if it came from another process.</summary>
    public FilterExpression? Expression { get; }

    /// <summary>Null if there is no filter, or only its text.</summary>
    public byte[]? Encoded => Expression is null ? _encoded : _encoded ??= FilterEncoder.Encode(Expression);

    /// <summary>A filter that arrived encoded has no text.</summary>
    public string Text => _text ??= Parsed.ToText();

    public bool IsNone => _text is "";

    /// <summary>A query node's compiled form of <see cref="Expression"/>. A filter that the proxy caches is thus compiled once.</summary>
    public object? Compiled { get; set; }

    private FilterExpression Parsed => Expression ?? throw new InvalidOperationException("the filter has not been parsed");

    /// <summary>The text, or a stand-in for the text of a filter that arrived encoded.</summary>
    private string Identity => Expression is null && _encoded is not null ? Convert.ToHexString(_encoded) : Text;

    /// <param name="expression">Null matches every row.</param>
    public static ReadFilter Of(FilterExpression? expression) => expression is null ? None : new ReadFilter(expression);

    public ReadFilter And(FilterExpression other) => Of(IsNone ? other : new AndFilter([Parsed, other]));

    public override bool Equals(object? obj) => obj is ReadFilter other && Identity == other.Identity;

    public override int GetHashCode() => Identity.GetHashCode(StringComparison.Ordinal);
}
