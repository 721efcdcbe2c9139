using System.Collections.Immutable;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Core.Expressions;

/// <summary>
/// A filter, parsed and checked against a schema: Milvus's boolean expressions as an immutable tree. A node is true, false or unknown for a
/// row, as in SQL: whatever touches a null field is unknown, and only rows for which the root is true match. Inside a JSON document nothing
/// is unknown: what is missing there is unequal to everything (<see cref="FilterValueKind.Missing"/>). Templates are already filled in, and
/// <see cref="FilterEncoder"/> sends the tree to query nodes in other processes.
/// </summary>
public abstract record FilterExpression
{
    /// <summary>UTF-16 characters of a filter's text at most: a list of 400,000 keys of 36 characters fits.</summary>
    public const int TextLengthMax = 1 << 24;

    /// <summary>Words and signs outside of lists at most, and values of a list: a tree of more would take the memory.</summary>
    public const int PartsMax = 1 << 21;

    /// <summary>Levels of nesting at most. Nested uses of the same logical operator count as one.</summary>
    public const int DepthMax = 200;

    private protected FilterExpression()
    {
    }

    /// <summary>
    /// Parses a filter; null = no filter (the text is blank). Throws Invalid (with reason FieldNotFound for an unknown name), saying where,
    /// what was expected and what was found.
    /// </summary>
    /// <param name="templates">Values for <c>{name}</c>: bool, integers, floats, strings, and enumerables of them.</param>
    public static FilterExpression? Parse(string text, CollectionSchema schema, IReadOnlyDictionary<string, object>? templates = null) =>
        Parse(text, schema, templates, null);

    /// <inheritdoc cref="Parse(string, CollectionSchema, IReadOnlyDictionary{string, object})"/>
    /// <param name="literals">Without it, timestamp and geometry literals are rejected.</param>
    public static FilterExpression? Parse(
        string text, CollectionSchema schema, IReadOnlyDictionary<string, object>? templates, IFilterLiterals? literals) =>
        text.Length <= TextLengthMax
            ? FilterParser.Parse(text, schema, templates, literals)
            : throw MiniMilvusException.Invalid($"filter: expected at most {TextLengthMax} characters, found {text.Length}");

    /// <summary>
    /// The primary keys when the filter is exactly <c>pk == constant</c> or <c>pk in [constants]</c>, each once, in the order given; else
    /// null.
    /// </summary>
    public static ImmutableArray<PrimaryKey>? TryGetPrimaryKeys(FilterExpression? filter, CollectionSchema schema) =>
        PrimaryKeyFilter.TryGet(filter, schema);

    /// <summary>A canonical text of the filter. Stored receipts contain its hash, so it must not change.</summary>
    public string ToText() => FilterWriter.Write(this);
}

public sealed record ConstantFilter(bool Value) : FilterExpression;

/// <summary>At least two parts.</summary>
public sealed record AndFilter(ImmutableArray<FilterExpression> Parts) : FilterExpression;

/// <summary>
/// random_sample: true for about this share of the rows. It stands alone or among the parts of an <see cref="AndFilter"/>.
/// </summary>
public sealed record SampleFilter(double Share) : FilterExpression;

/// <summary>At least two parts.</summary>
public sealed record OrFilter(ImmutableArray<FilterExpression> Parts) : FilterExpression;

public sealed record NotFilter(FilterExpression Inner) : FilterExpression;

public sealed record CompareFilter(FilterOperand Left, CompareOperator Operator, FilterOperand Right) : FilterExpression;

public sealed record InFilter(FilterOperand Operand, ImmutableArray<FilterValue> Values) : FilterExpression;

public sealed record LikeFilter(FilterOperand Operand, LikePattern Pattern) : FilterExpression;

/// <summary>starts_with, where the prefix is not a constant.</summary>
public sealed record StartsWithFilter(FilterOperand Operand, FilterOperand Prefix) : FilterExpression;

/// <summary>True or false, never unknown.</summary>
public sealed record IsNullFilter(FilterOperand Operand) : FilterExpression;

/// <summary>True when the path leads to a value that is not null; never unknown.</summary>
public sealed record ExistsFilter(JsonOperand Operand) : FilterExpression;

/// <summary>json_contains and its kin; false where the path leads to no array.</summary>
public sealed record ContainsFilter(JsonOperand Operand, ContainsMode Mode, ImmutableArray<FilterValue> Values) : FilterExpression;
