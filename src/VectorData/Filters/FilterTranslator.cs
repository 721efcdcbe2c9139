using System.Diagnostics.CodeAnalysis;
using System.Linq.Expressions;
using Microsoft.Extensions.VectorData.ProviderServices.Filter;
using MiniMilvus.VectorData.Mapping;

namespace MiniMilvus.VectorData.Filters;

/// <summary>Translates a LINQ predicate to a filter that selects the records for which C# would evaluate it to true.</summary>
internal sealed class FilterTranslator(OperandBinder operands, PredicateWriter writer) : FilterTranslatorBase
{
    /// <returns>Null if no record can match.</returns>
    public static FilterTemplate? Translate(LambdaExpression? filter, RecordMapper mapper)
    {
        if (filter is null)
        {
            return FilterTemplate.All;
        }

        var writer = new PredicateWriter();
        var condition = new FilterTranslator(new OperandBinder(filter.Parameters[0], mapper), writer).Translate(filter.Body).WhenTrue;
        return condition == Condition.False ? null : condition == Condition.True ? FilterTemplate.All : writer.Template(condition);
    }

    private Predicate Translate(Expression node) => node switch
    {
        _ when OperandBinder.IsValue(node) => Predicate.Of((bool)OperandBinder.Evaluate(node)!),
        UnaryExpression { NodeType: ExpressionType.Not } not => !Translate(not.Operand),
        BinaryExpression { NodeType: ExpressionType.AndAlso or ExpressionType.And } and => And(Translate(and.Left), and.Right),
        BinaryExpression { NodeType: ExpressionType.OrElse or ExpressionType.Or } or => Or(Translate(or.Left), or.Right),
        BinaryExpression { NodeType: ExpressionType.NotEqual } unequal => !Compare(unequal.Left, ExpressionType.Equal, unequal.Right),
        BinaryExpression binary when PredicateWriter.IsComparison(binary.NodeType) => Compare(binary.Left, binary.NodeType, binary.Right),
        MemberExpression { Member.Name: "HasValue", Expression: { } nullable } when Nullable.GetUnderlyingType(nullable.Type) is not null =>
            !Predicate.IsNull(operands.Field(nullable)),
        MethodCallExpression call when TranslateCall(call) is { } predicate => predicate,
        _ => writer.Compare(operands.Field(node), ExpressionType.Equal, true),
    };

    // Short-circuit, so that "range == null || r.Age > range.Min" does not evaluate range.Min.
    private Predicate And(Predicate left, Expression right) => left.WhenTrue == Condition.False ? left : left & Translate(right);

    private Predicate Or(Predicate left, Expression right) => left.WhenTrue == Condition.True ? left : left | Translate(right);

    private Predicate Compare(Expression left, ExpressionType comparison, Expression right)
    {
        if (OperandBinder.IsValue(left) && !OperandBinder.IsValue(right))
        {
            return Compare(right, PredicateWriter.Mirror(comparison), left);
        }

        if (!OperandBinder.IsValue(right))
        {
            return PredicateWriter.CompareFields(operands.Field(left), comparison, operands.Field(right));
        }

        return operands.ArrayOfLength(left) is { } array
            ? writer.CompareLength(array, comparison, (int)OperandBinder.Evaluate(right)!)
            : writer.Compare(operands.Field(left), comparison, OperandBinder.Evaluate(right));
    }

    private Predicate? TranslateCall(MethodCallExpression call) => call switch
    {
        _ when call.Method.DeclaringType == typeof(string) => TranslateStringCall(call),
        _ when MatchContains(call) is var (source, item) => OperandBinder.IsValue(source)
            ? writer.In(operands.Field(item), OperandBinder.EvaluateList(source))
            : writer.ContainsAny(operands.Field(source), [OperandBinder.Evaluate(item)]),
        { Method.Name: nameof(Enumerable.SequenceEqual), Arguments: [_, _] or [_, _, ConstantExpression { Value: null }] }
            when call.Method.DeclaringType == typeof(Enumerable) || call.Method.DeclaringType == typeof(MemoryExtensions) =>
            SequenceEqual(WithoutSpan(call.Arguments[0]), WithoutSpan(call.Arguments[1])),
        { Method.Name: nameof(Enumerable.Any) } when call.Method.DeclaringType == typeof(Enumerable) => call.Arguments switch
        {
            [var array] => writer.CompareLength(operands.Field(array), ExpressionType.GreaterThan, 0),
            [var array, LambdaExpression test] => writer.ContainsAny(operands.Field(array), AcceptedElements(test)),
            _ => null,
        },
        _ => null,
    };

    private Predicate SequenceEqual(Expression left, Expression right) => OperandBinder.IsValue(left)
        ? writer.SequenceEqual(operands.Field(right), OperandBinder.EvaluateList(left))
        : writer.SequenceEqual(operands.Field(left), OperandBinder.EvaluateList(right));

    /// <summary>C# 14 converts arrays to spans, to call the methods of <see cref="MemoryExtensions"/>.</summary>
    private static Expression WithoutSpan(Expression node) => node switch
    {
        MethodCallExpression { Type.IsByRefLike: true, Method.Name: "op_Implicit", Arguments: [var array] } => array,
        UnaryExpression { Type.IsByRefLike: true, NodeType: ExpressionType.Convert } cast => cast.Operand,
        _ => node,
    };

    private Predicate? TranslateStringCall(MethodCallExpression call)
    {
        var arguments = call.Arguments.ToList();
        if (arguments is [.., var last] && last.Type == typeof(StringComparison))
        {
            if (OperandBinder.Evaluate(last) is not StringComparison.Ordinal)
            {
                throw OperandBinder.Unsupported(call, "an ordinal comparison");
            }

            arguments.Remove(last);
        }

        return (call.Method.Name, call.Object, arguments) switch
        {
            (nameof(string.IsNullOrEmpty), null, [var text]) => writer.In(operands.Field(text), [null, ""]),
            (nameof(string.Equals), null, [var a, var b]) => Compare(a, ExpressionType.Equal, b),
            (nameof(string.Equals), { } a, [var b]) => Compare(a, ExpressionType.Equal, b),
            (nameof(string.StartsWith), { } text, [var part]) => Like(text, "", part, "%"),
            (nameof(string.EndsWith), { } text, [var part]) => Like(text, "%", part, ""),
            (nameof(string.Contains), { } text, [var part]) => Like(text, "%", part, "%"),
            _ => null,
        };
    }

    private Predicate Like(Expression text, string before, Expression part, string after) => PredicateWriter.Like(
        operands.Field(text), before, OperandBinder.Evaluate(part)?.ToString() ?? throw OperandBinder.Unsupported(part, "text"), after);

    /// <summary>The values that pass <c>e => values.Contains(e)</c> or <c>e => e == value</c>.</summary>
    private static List<object?> AcceptedElements(LambdaExpression test) => test.Body switch
    {
        MethodCallExpression call when MatchContains(call) is var (source, item) && item == test.Parameters[0] =>
            OperandBinder.EvaluateList(source),
        BinaryExpression { NodeType: ExpressionType.Equal } equal when WithoutEnumCast(equal.Left) == test.Parameters[0] =>
            [OperandBinder.Evaluate(equal.Right)],
        _ => throw OperandBinder.Unsupported(test, "e => values.Contains(e) or e => e == value"),
    };

    private static Expression WithoutEnumCast(Expression node) =>
        node is UnaryExpression { NodeType: ExpressionType.Convert, Operand.Type.IsEnum: true } cast
        && NumberConversion.IsExact(Enum.GetUnderlyingType(cast.Operand.Type), cast.Type) ? cast.Operand : node;

    private static (Expression Source, Expression Item)? MatchContains(MethodCallExpression call) => call switch
    {
        _ when TryMatchContains(call, out var source, out var item) => (source, item),
        { Method.Name: "Contains", Object: { } source, Arguments: [var item] }
            when source.Type != typeof(string) && IsSequenceOf(source.Type, call.Method.GetParameters()[0].ParameterType) => (source, item),
        _ => null,
    };

    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "IEnumerable<T> is referenced here, so the trimmer keeps it.")]
    private static bool IsSequenceOf(Type type, Type element) => type.GetInterfaces().Any(
        i => i.IsGenericType && i.GetGenericTypeDefinition() == typeof(IEnumerable<>)
            && element.IsAssignableFrom(i.GenericTypeArguments[0]));
}
