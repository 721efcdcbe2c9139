using System.Collections;
using System.Linq.Expressions;
using System.Reflection;
using System.Text.Json;
using MiniMilvus.VectorData.Mapping;

namespace MiniMilvus.VectorData.Filters;

/// <summary>Resolves the operands of a predicate. Each is a property of the record, or a value that does not depend on it.</summary>
internal sealed class OperandBinder(ParameterExpression record, RecordMapper mapper)
{
    public static NotSupportedException Unsupported(Expression found, string expected) =>
        new($"The expression cannot be translated: expected {expected}, found '{found}'.");

    public static ScalarField SortField(LambdaExpression selector, RecordMapper mapper) =>
        new OperandBinder(selector.Parameters[0], mapper).Field(selector.Body)
            is { IsArray: false, IsMember: false, Type: not JsonType } field
            ? field
            : throw Unsupported(selector, "a scalar property to sort by");

    public static bool IsValue(Expression node)
    {
        var finder = new FreeParameterFinder();
        finder.Visit(node);
        return finder.Free.Count == 0;
    }

    public static object? Evaluate(Expression node) => node switch
    {
        // Compiling is slow, so literals and captured variables are read directly.
        ConstantExpression constant => constant.Value,
        MemberExpression { Member: FieldInfo field, Expression: ConstantExpression closure } => field.GetValue(closure.Value),
        UnaryExpression { NodeType: ExpressionType.Convert } lift when Nullable.GetUnderlyingType(lift.Type) == lift.Operand.Type =>
            Evaluate(lift.Operand),
        _ when IsValue(node) => Expression.Lambda<Func<object?>>(Expression.Convert(node, typeof(object))).Compile()(),
        _ => throw Unsupported(node, "a value that does not depend on the record"),
    };

    public static List<object?> EvaluateList(Expression node) => Evaluate(node) switch
    {
        HashSet<string> set when set.Comparer == EqualityComparer<string>.Default || set.Comparer == StringComparer.Ordinal => [.. set],
        // Other sets may ignore case, which the server would not.
        ICollection<string> and not IList => throw Unsupported(node, "an array, a list or a HashSet with the default comparer"),
        IEnumerable values => [.. values.Cast<object?>()],
        _ => throw Unsupported(node, "a collection that is not null"),
    };

    public ScalarField Field(Expression node) => node switch
    {
        MemberExpression member when member.Expression == record => mapper.Scalar(member.Member.Name),
        MethodCallExpression { Method.Name: "get_Item", Arguments: [var name] } indexer
            when indexer.Object == record && record.Type == typeof(Dictionary<string, object?>) => mapper.Scalar((string)Evaluate(name)!),
        MethodCallExpression { Method.Name: "get_Item" or nameof(JsonElement.GetProperty), Object: { } json, Arguments: [var key] }
            when Field(json) is { Type: JsonType } field && Evaluate(key) is string name => field.Member(name),
        MethodCallExpression { Method.Name: "GetString" or "GetBoolean" or "GetInt32" or "GetInt64" or "GetDouble", Object: { } json }
            when json.Type == typeof(JsonElement) && Field(json).As(node.Type) is { } value => value,
        MemberExpression { Member.Name: "Value", Expression: { } nullable } when Nullable.GetUnderlyingType(nullable.Type) is not null =>
            Field(nullable),
        UnaryExpression { NodeType: ExpressionType.Convert } cast => FieldOfCast(cast),
        _ => throw Unsupported(node, "a property of the record"),
    };

    /// <summary>The array of <c>r.Tags.Length</c>, <c>r.Tags.Count</c> or <c>r.Tags.Count()</c>; null for other expressions.</summary>
    public ScalarField? ArrayOfLength(Expression node) => node switch
    {
        UnaryExpression { NodeType: ExpressionType.ArrayLength } length => Field(length.Operand),
        MemberExpression { Member.Name: "Count", Expression: { } list } when ScalarField.ElementType(list.Type) is not null => Field(list),
        MethodCallExpression { Method.Name: "Count", Arguments: [var array] } call when call.Method.DeclaringType == typeof(Enumerable) =>
            Field(array),
        _ => null,
    };

    private ScalarField FieldOfCast(UnaryExpression cast)
    {
        var field = Field(cast.Operand);
        var (from, to) = (field.ValueType, Nullable.GetUnderlyingType(cast.Type) ?? cast.Type);
        if (to.IsAssignableFrom(from))
        {
            return field;
        }

        if (field.ValueType == typeof(object))
        {
            return field.As(to) ?? throw Unsupported(cast, "a cast to string, bool, int, long, double or a dictionary");
        }

        if (cast.Operand.Type == typeof(object))
        {
            throw new InvalidCastException($"Property '{field.Property.ModelName}': expected a cast to {from.Name}, found {to.Name}.");
        }

        // C# compares enums as numbers.
        var number = from.IsEnum ? Enum.GetUnderlyingType(from) : from;
        return NumberConversion.IsExact(number, to) ? field : throw Unsupported(cast, "a conversion that preserves every value");
    }

    private sealed class FreeParameterFinder : ExpressionVisitor
    {
        public HashSet<ParameterExpression> Free { get; } = [];

        protected override Expression VisitParameter(ParameterExpression node)
        {
            Free.Add(node);
            return node;
        }

        protected override Expression VisitLambda<T>(Expression<T> node)
        {
            Visit(node.Body);
            Free.ExceptWith(node.Parameters);
            return node;
        }
    }
}
