using MiniMilvus.Core.Expressions;

namespace MiniMilvus.Core.Query;

/// <summary>
/// The filter of a read, on its way from a proxy to a query node. A node in the same process uses the proxy's tree, and one in another
/// process gets that tree encoded.
/// </summary>
internal sealed class ReadFilter
{
    public static readonly ReadFilter None = new([]);

    private byte[]? _encoded;

    /// <param name="encoded">As <see cref="FilterEncoder"/> writes it. Empty matches every row.</param>
    public ReadFilter(byte[] encoded) => _encoded = encoded;

    private ReadFilter(FilterExpression expression) => Expression = expression;

    /// <summary>Null if there is no filter, or if it came from another process.</summary>
    public FilterExpression? Expression { get; }

    public byte[] Encoded => _encoded ??= FilterEncoder.Encode(Parsed);

    public bool IsNone => _encoded is [];

    /// <summary>A query node's compiled form of <see cref="Expression"/>. A filter that the proxy caches is thus compiled once.</summary>
    public object? Compiled { get; set; }

    private FilterExpression Parsed => Expression ?? throw new InvalidOperationException("the filter has not been parsed");

    /// <param name="expression">Null matches every row.</param>
    public static ReadFilter Of(FilterExpression? expression) => expression is null ? None : new ReadFilter(expression);

    public ReadFilter And(FilterExpression other) => Of(IsNone ? other : new AndFilter([Parsed, other]));

    public override bool Equals(object? obj) => obj is ReadFilter other && Encoded.SequenceEqual(other.Encoded);

    public override int GetHashCode() => Encoded.Length;
}
