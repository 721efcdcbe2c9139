using System.Collections;
using System.Linq.Expressions;
using MiniMilvus.Client;
using MiniMilvus.VectorData.Mapping;

namespace MiniMilvus.VectorData.Filters;

/// <summary>Writes the tests of single fields in Milvus's syntax, and collects their values as template parameters.</summary>
internal sealed class PredicateWriter
{
    private readonly Dictionary<string, object> _parameters = [];

    public static bool IsComparison(ExpressionType type) => Symbol(type) is not null;

    /// <summary>The comparison that gives the same result when its operands are swapped.</summary>
    public static ExpressionType Mirror(ExpressionType comparison) => comparison switch
    {
        ExpressionType.LessThan => ExpressionType.GreaterThan,
        ExpressionType.LessThanOrEqual => ExpressionType.GreaterThanOrEqual,
        ExpressionType.GreaterThan => ExpressionType.LessThan,
        ExpressionType.GreaterThanOrEqual => ExpressionType.LessThanOrEqual,
        _ => comparison,
    };

    /// <summary>Omits the parameters of tests that were folded away.</summary>
    public FilterTemplate Template(Condition condition) =>
        new(condition.Text, _parameters.Where(p => condition.Text.Contains($"{{{p.Key}}}", StringComparison.Ordinal)).ToDictionary());

    public Predicate Compare(ScalarField field, ExpressionType comparison, object? value)
    {
        if (value is null)
        {
            return comparison == ExpressionType.Equal ? Predicate.IsNull(field) : Predicate.Of(false);
        }

        if (field.IsArray && comparison == ExpressionType.Equal && value is IList elements)
        {
            return SequenceEqual(field, [.. elements.Cast<object?>()]);
        }

        RequireArray(field, false);
        if (Encode(field, value) is not var (stored, sign) || (sign != 0 && comparison == ExpressionType.Equal))
        {
            return Predicate.Of(false);
        }

        // For an integer, x < 2.5 becomes x <= 2, and x >= 2.5 becomes x > 2.
        var isLess = comparison is ExpressionType.LessThan or ExpressionType.LessThanOrEqual;
        var symbol = sign == 0 ? Symbol(comparison) : sign < 0 ? (isLess ? "<=" : ">") : (isLess ? "<" : ">=");
        return Predicate.Test(field, $"{field.Name} {symbol} {Parameter(stored)}");
    }

    public static Predicate CompareFields(ScalarField left, ExpressionType comparison, ScalarField right)
    {
        RequireArray(left, false);
        RequireArray(right, false);
        RejectJson(left);
        RejectJson(right);
        if (left.ValueType != right.ValueType && !(NumberConversion.IsNumber(left.ValueType) && NumberConversion.IsNumber(right.ValueType)))
        {
            throw Mismatch(left, right.ValueType);
        }

        var values = Predicate.Test(left, right, $"{left.Name} {Symbol(comparison)} {right.Name}");
        return comparison == ExpressionType.Equal ? values | (Predicate.IsNull(left) & Predicate.IsNull(right)) : values;
    }

    public Predicate CompareLength(ScalarField array, ExpressionType comparison, int length)
    {
        RequireArray(array, true);
        return Predicate.Test(array, $"array_length({array.Name}) {Symbol(comparison)} {Parameter(length)}");
    }

    public Predicate SequenceEqual(ScalarField array, List<object?> elements)
    {
        RequireArray(array, true);
        var stored = Storable(array, elements);
        return stored.Length < elements.Count ? Predicate.Of(false)
            : stored.Length == 0 ? CompareLength(array, ExpressionType.Equal, 0)
            : Predicate.Test(array, $"{array.Name} == {Parameter(stored)}");
    }

    public Predicate In(ScalarField field, List<object?> values)
    {
        RequireArray(field, false);
        var listed = ListParameter(field, values) is { } list ? Predicate.Test(field, $"{field.Name} in {list}") : Predicate.Of(false);
        return values.Contains(null) ? listed | Predicate.IsNull(field) : listed;
    }

    public Predicate ContainsAny(ScalarField array, List<object?> values)
    {
        RequireArray(array, true);
        return ListParameter(array, values) is { } list
            ? Predicate.Test(array, $"array_contains_any({array.Name}, {list})")
            : Predicate.Of(false);
    }

    /// <summary>The pattern is a quoted literal, because Milvus 2.6.4 accepts no parameter after <c>like</c>.</summary>
    public static Predicate Like(ScalarField field, string before, string text, string after) =>
        Predicate.Test(field, $"{field.Name} like {Filter.Quote(before + Filter.EscapeLike(text) + after)}");

    /// <returns>Null if the field can hold none of the values. Milvus rejects an empty list.</returns>
    private string? ListParameter(ScalarField field, List<object?> values) =>
        Storable(field, values) is { Length: > 0 } stored ? Parameter(stored) : null;

    /// <summary>Encodes the values that the field can hold exactly, and omits the others.</summary>
    private static object[] Storable(ScalarField field, List<object?> values) =>
        [.. values.OfType<object>().Select(v => Encode(field, v)).Where(v => v?.Sign == 0).Select(v => v!.Value.Stored)];

    private string Parameter(object value)
    {
        var name = $"p{_parameters.Count}";
        _parameters.Add(name, value);
        return $"{{{name}}}";
    }

    /// <returns>The nearest value that the field can store and the sign of its error, or null for NaN.</returns>
    private static (object Stored, int Sign)? Encode(ScalarField field, object value)
    {
        if (field.Type is JsonType)
        {
            field = field.As(value.GetType()) ?? field;
        }

        RejectJson(field);
        var type = field.Type.ValueType;
        if (type.IsEnum && value is not Enum)
        {
            type = Enum.GetUnderlyingType(type); // C# compares enums as numbers.
        }

        if (!NumberConversion.IsNumber(type) || !NumberConversion.IsNumber(value.GetType()))
        {
            return value.GetType() == type ? (field.Type.Encode(value), 0) : throw Mismatch(field, value.GetType());
        }

        if (value is double.NaN or float.NaN)
        {
            return null;
        }

        var (nearest, sign) = NumberConversion.Nearest(value, type);
        return (nearest is float single ? (double)single : nearest, sign); // The client would send the float's shortest decimal.
    }

    private static void RequireArray(ScalarField field, bool isArray)
    {
        if (field.IsArray != isArray)
        {
            throw new NotSupportedException(
                $"The expression cannot be translated: expected {(isArray ? "an array" : "a scalar")} property, "
                + $"found '{field.Property.ModelName}' of type {field.ValueType.Name}.");
        }
    }

    private static void RejectJson(ScalarField field)
    {
        if (field.Type is JsonType)
        {
            throw new NotSupportedException(
                $"The expression cannot be translated: expected a string, bool, int, long or double in '{field.Property.ModelName}' "
                + $"to compare, found {field.ValueType.Name}.");
        }
    }

    private static InvalidCastException Mismatch(ScalarField field, Type found) =>
        new($"Property '{field.Property.ModelName}': expected a comparison with {field.Type.ValueType.Name}, found {found.Name}.");

    private static string? Symbol(ExpressionType type) => type switch
    {
        ExpressionType.Equal => "==",
        ExpressionType.LessThan => "<",
        ExpressionType.LessThanOrEqual => "<=",
        ExpressionType.GreaterThan => ">",
        ExpressionType.GreaterThanOrEqual => ">=",
        _ => null,
    };
}
