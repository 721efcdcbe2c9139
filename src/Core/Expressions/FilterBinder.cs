using System.Collections;
using System.Collections.Immutable;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Texts;
using System.Runtime.CompilerServices;

namespace MiniMilvus.Core.Expressions;

/// <summary>Builds nodes: binds names to fields, fills templates in, folds constants, and refuses what the types do not allow.</summary>
internal sealed partial class FilterBinder(
    FilterLexer lexer, CollectionSchema schema, IReadOnlyDictionary<string, object>? templates, IFilterLiterals? literals)
{
    private readonly HashSet<string> _usedTemplates = [];
    private long _repeatedLength;

    public bool HasField(string name) => schema.Find(name) is not null;

    public FilterOperand Field(FilterToken name, ImmutableArray<JsonStep> path)
    {
        var isDynamicName = name.Text == CollectionSchema.DynamicFieldName;
        var field = isDynamicName ? schema.DynamicField : schema.Find(name.Text);
        if (field is null && schema.PartsOf(name.Text).FirstOrDefault() is { } part)
        {
            throw lexer.Error(name.Position, $"expected a sub-field of the struct array field, as in {part.Name}", $"{name.Text} alone",
                ErrorReason.NotSupported);
        }

        if (field is null)
        {
            return schema.DynamicField is { } dynamic && !isDynamicName
                ? new JsonOperand(dynamic, path.Insert(0, new JsonStep(name.Text)))
                : throw lexer.Error(name.Position, $"expected a field of collection {schema.Name}", $"field {name.Text} not exist",
                    ErrorReason.FieldNotFound);
        }

        if (field.IsArray && path is not ([] or [{ Key: null }]))
        {
            throw lexer.Error(name.Position, "expected the index of one element after an array field", $"another path into {field.Name}");
        }

        if (field.Type == DataType.Json)
        {
            return new JsonOperand(field, path);
        }

        if (path.Length > 0)
        {
            throw lexer.Error(name.Position, "expected a JSON field before [", $"field {field.Name} of type {field.WireType}");
        }

        return ColumnTypes.Find(field.Type) is { FilterKind: not FilterValueKind.None }
            ? new FieldOperand(field)
            : throw lexer.Error(name.Position, "expected a scalar field", $"field {field.Name} of type {field.WireType}");
    }

    public FilterExpression AsFilter(FilterNode node) => node switch
    {
        { Filter: { } filter } => filter,
        { Operand: ConstantOperand { Kind: FilterValueKind.Bool } constant } => new ConstantFilter(constant.Value.Bool),
        { Operand: { Kind: FilterValueKind.Bool or FilterValueKind.Json } operand } =>
            new CompareFilter(operand, CompareOperator.Equal, new ConstantOperand(FilterValue.Of(true))),
        _ => throw lexer.Error(node.Position, "expected a condition", $"a value of type {node.Operand!.Kind}"),
    };

    public JsonOperand AsJson(FilterNode node) => node.Operand as JsonOperand
        ?? throw lexer.Error(node.Position, "expected a JSON field or a path into one", Describe(node));

    public FilterValue AsConstant(FilterNode node) => node.Operand is ConstantOperand constant
        ? constant.Value
        : throw lexer.Error(node.Position, "expected a constant", Describe(node));

    public FilterNode Arithmetic(FilterNode left, ArithmeticOperator op, FilterNode right)
    {
        var a = AsNumber(left);
        var b = AsNumber(right);
        if (a is not ConstantOperand x || b is not ConstantOperand y)
        {
            var operand = new ArithmeticOperand(a, op, b);
            return operand.Depth <= FilterExpression.DepthMax
                ? new FilterNode(left.Position, null, operand)
                : throw lexer.Error(right.Position, $"expected at most {FilterExpression.DepthMax} operators in one sum", "more");
        }

        var value = ArithmeticOperand.Compute(x.Value, op, y.Value);
        var isOverflow = value is { Kind: FilterValueKind.Float, Exact: not null };
        if (isOverflow && op == ArithmeticOperator.Power)
        {
            (value, isOverflow) = (FilterValue.Of(Math.Pow(x.Value.Number, y.Value.Number)), false); // 10 ** 20 has no 64-bit integer
        }

        return value.IsNumber && !isOverflow && double.IsFinite(value.Number)
            ? new FilterNode(left.Position, null, new ConstantOperand(value))
            : throw lexer.Error(
                left.Position, "expected constants that evaluate to a 64-bit number", "an overflow or a division by zero");
    }

    public FilterNode Negate(FilterNode node, int position)
    {
        if (node.Operand is ConstantOperand { Kind: FilterValueKind.Float } constant)
        {
            return new FilterNode(position, null, new ConstantOperand(FilterValue.Of(-constant.Value.Number)));
        }

        var zero = new FilterNode(position, null, new ConstantOperand(FilterValue.Of(0L)));
        return Arithmetic(zero, ArithmeticOperator.Subtract, node);
    }

    public FilterExpression Compare(FilterNode left, CompareOperator op, FilterNode right)
    {
        switch (left.Operand, right.Operand)
        {
            case ({ Kind: FilterValueKind.Timestamp }, _) or (_, { Kind: FilterValueKind.Timestamp }):
                return CompareTimestamps(left, op, right);
            case (_, ArrayLiteral array):
                return CompareArray(left, op, array, right.Position);
            case (ArrayLiteral array, _):
                return CompareArray(right, op, array, left.Position);
        }

        var a = AsComparable(left);
        var b = AsComparable(right);
        if (a is ConstantOperand x && b is ConstantOperand y)
        {
            CheckComparable(a.Kind, op, b.Kind, right.Position);
            return new ConstantFilter(FilterValue.Holds(x.Value, op, y.Value));
        }

        CheckComparable(a.Kind, op, b.Kind, right.Position);
        return new CompareFilter(RoundedFor(b, op, a), op, RoundedFor(a, op, b));
    }

    public FilterExpression Contains(JsonOperand array, ContainsMode mode, ImmutableArray<FilterValue> values, int position) =>
        new ContainsFilter(array, mode, AsElements(array.Field, values, position));

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public FilterExpression In(FilterNode left, ImmutableArray<FilterValue> values, int position)
    {
        if (left.Operand is { Kind: FilterValueKind.Timestamp })
        {
            ImmutableArray<FilterValue> times = [.. values.Select(value => ToMicroseconds(value, position))];
            return new InFilter(AsTimestamp(left), times);
        }

        var operand = AsComparable(left);
        var kind = operand.Kind;
        foreach (var value in values)
        {
            if (value.Kind != kind)
            {
                CheckComparable(kind, CompareOperator.Equal, value.Kind, position);
            }
        }

        return new InFilter(
            operand, operand is JsonOperand { Field.ElementType: DataType.Float } ? [.. values.Select(AsFloatElement)] : values);
    }

    public FilterExpression Empty(FilterToken function, List<FilterNode> arguments)
    {
        CheckArguments(function, arguments, 1);
        return new CompareFilter(AsString(arguments[0]), CompareOperator.Equal, new ConstantOperand(FilterValue.Of("")));
    }

    public FilterExpression StartsWith(FilterToken function, List<FilterNode> arguments)
    {
        CheckArguments(function, arguments, 2);
        var (text, prefix) = (AsString(arguments[0]), AsString(arguments[1]));
        return prefix is ConstantOperand constant
            ? new LikeFilter(text, LikePattern.StartingWith(constant.Value.Text))
            : new StartsWithFilter(text, prefix);
    }

    private FilterOperand AsString(FilterNode node) => AsComparable(node) is { Kind: FilterValueKind.Text or FilterValueKind.Json } operand
        ? operand
        : throw lexer.Error(node.Position, "expected a VarChar field, a JSON path or a string", Describe(node));

    private void CheckArguments(FilterToken function, List<FilterNode> arguments, int count)
    {
        if (arguments.Count != count)
        {
            throw lexer.Error(
                function.Position, $"expected {count} argument{(count == 1 ? "" : "s")} in {function.Text}()", $"{arguments.Count}");
        }
    }

    public FilterExpression Like(FilterNode left, FilterNode pattern)
    {
        var operand = AsOperand(left);
        if (operand.Kind is not (FilterValueKind.Text or FilterValueKind.Json))
        {
            throw lexer.Error(left.Position, "expected a VarChar field or a JSON path before 'like'", Describe(left));
        }

        return pattern.Operand is ConstantOperand { Kind: FilterValueKind.Text } constant
            ? new LikeFilter(operand, new LikePattern(constant.Value.Text))
            : throw lexer.Error(pattern.Position, "expected a string after 'like'", Describe(pattern));
    }

    /// <param name="minimum">How many of the words; null = any.</param>
    public FilterExpression TextMatch(FilterNode left, FilterNode text, FilterNode? minimum) => new TextMatchFilter(
        AsMatched(left), TextFilter.CheckQuery(AsText(text, "the text to match")),
        (int)AsCount(minimum, "minimum_should_match", 1, TextMatchFilter.MinimumMax));

    /// <param name="slop">How far apart the words may be; null = not at all.</param>
    public FilterExpression PhraseMatch(FilterNode left, FilterNode text, FilterNode? slop) =>
        new PhraseMatchFilter(AsMatched(left), AsPhrase(text), AsCount(slop, "slop", 0, uint.MaxValue));

    private string AsPhrase(FilterNode node) => AsText(node, "the text to match") is { Length: <= PhraseMatchFilter.PhraseLengthMax } text
        ? text
        : throw lexer.Error(node.Position, $"expected a phrase of at most {PhraseMatchFilter.PhraseLengthMax} characters", "a longer one");

    private FieldOperand AsMatched(FilterNode left)
    {
        if (left.Operand is not FieldOperand { Field.IsMatched: true } field)
        {
            throw lexer.Error(left.Position, "expected a VarChar field with enable_match", Describe(left));
        }

        if (field.Field.AnalyzerVersion <= AnalyzerVersions.First)
        {
            TextAnalyzer.Of(field.Field); // Version 1 parameters were not validated when the field was created.
        }

        return field;
    }

    private string AsText(FilterNode text, string role) => text.Operand is ConstantOperand { Kind: FilterValueKind.Text } constant
        ? constant.Value.Text
        : throw lexer.Error(text.Position, $"expected a string as {role}", Describe(text));

    private long AsCount(FilterNode? node, string name, long least, long most) => node switch
    {
        null => least,
        { Operand: ConstantOperand { Kind: FilterValueKind.Int, Value.Int: var given } } when given >= least && given <= most => given,
        { } other => throw lexer.Error(other.Position, $"expected an integer from {least} to {most} as {name}", Describe(other)),
    };

    public FilterExpression IsNull(FilterNode left) => AsOperand(left) is (FieldOperand or JsonOperand) and var operand
        ? new IsNullFilter(operand)
        : throw lexer.Error(left.Position, "expected a field before 'is null'", Describe(left));

    public FilterValue TemplateValue(FilterToken token) => Value(token, Use(token));

    public bool IsList(FilterToken token) => Template(token) is IEnumerable and not string;

    /// <param name="arrays">So deep may arrays lie in it.</param>
    public ImmutableArray<FilterValue> TemplateList(FilterToken token, int arrays)
    {
        var found = Use(token);
        return found is IEnumerable list and not string
            ? List(list, token, arrays)
            : throw lexer.Error(token.Position, "expected a template with a list", found.GetType().Name);
    }

    private ImmutableArray<FilterValue> List(IEnumerable list, FilterToken token, int arrays)
    {
        // The runtime lets an unsigned array pass as a signed one.
        if (list is ICollection<long> integers && list.GetType() != typeof(ulong[]))
        {
            return Integers(integers.ToArray());
        }

        return [.. list.Cast<object>().Select(item => arrays > 0 && item is IEnumerable inner and not string
            ? FilterValue.OfArray(List(inner, token, arrays - 1))
            : Value(token, item))];
    }

    /// <summary>Converts a list that may have many thousands of keys, without boxing them.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static ImmutableArray<FilterValue> Integers(long[] integers)
    {
        var values = ImmutableArray.CreateBuilder<FilterValue>(integers.Length);
        foreach (var integer in integers)
        {
            values.Add(FilterValue.Of(integer));
        }

        return values.MoveToImmutable();
    }

    /// <summary>Limits repeated uses of a template: each one copies its value, so a short filter could otherwise fill the memory.</summary>
    private object Use(FilterToken token)
    {
        var value = Template(token);
        _repeatedLength += _usedTemplates.Add(token.Text) ? 0 : Length(value, FilterExpression.DepthMax);
        return _repeatedLength <= FilterExpression.TextLengthMax
            ? value
            : throw lexer.Error(
                token.Position, $"expected repeated templates to add at most {FilterExpression.TextLengthMax} characters", "more");

        static long Length(object value, int depth) => 2 + value switch
        {
            string text => text.Length,
            IEnumerable list when depth > 0 => list.Cast<object>().Sum(item => Length(item, depth - 1)),
            _ => 2,
        };
    }

    private object Template(FilterToken token) => templates is not null && templates.TryGetValue(token.Text, out var value)
        ? value
        : throw lexer.Error(token.Position, "expected a value for every template", $"none for {{{token.Text}}}");

    private FilterValue Value(FilterToken token, object value) => value switch
    {
        bool v => FilterValue.Of(v),
        sbyte or short or int or long or byte or ushort or uint =>
            FilterValue.Of(Convert.ToInt64(value, System.Globalization.CultureInfo.InvariantCulture)),
        double v when double.IsFinite(v) => FilterValue.Of(v),
        float v when float.IsFinite(v) => FilterValue.Of((double)v),
        string v => FilterValue.Of(v),
        _ => throw lexer.Error(token.Position, "expected a bool, a finite number or a string in the template", value.GetType().Name),
    };

    /// <summary>An operand that is compared with a scalar.</summary>
    private FilterOperand AsComparable(FilterNode node) => AsOperand(node) switch
    {
        JsonOperand { Field.IsArray: true, Path.Length: 0 } array => throw lexer.Error(
            node.Position, "expected an element, array_length or array_contains", $"all of the array field {array.Field.Name}"),
        FieldOperand { Field.WireType: DataType.Geometry } => throw lexer.Error(
            node.Position, "expected a spatial function such as st_equals", Describe(node)),
        ArrayLiteral => throw lexer.Error(node.Position, "expected a scalar", "an array"),
        var operand => operand,
    };

    private FilterOperand AsOperand(FilterNode node) => node.Operand ?? throw lexer.Error(node.Position, "expected a value", "a condition");

    private FilterOperand AsNumber(FilterNode node) => AsOperand(node) is { MayBeNumber: true } operand
        ? operand
        : throw lexer.Error(node.Position, "expected a number", Describe(node));

    private void CheckComparable(FilterValueKind left, CompareOperator op, FilterValueKind right, int position)
    {
        var areNumbers = left is FilterValueKind.Int or FilterValueKind.Float && right is FilterValueKind.Int or FilterValueKind.Float;
        var isAllowed = left == FilterValueKind.Json || right == FilterValueKind.Json || areNumbers || left == right;
        if (!isAllowed || right == FilterValueKind.Timestamp)
        {
            throw lexer.Error(position, $"expected something to compare with {left}", right.ToString());
        }

        if (left == FilterValueKind.Bool && op is not (CompareOperator.Equal or CompareOperator.NotEqual))
        {
            throw lexer.Error(position, "expected == or != between booleans", "an order");
        }
    }

    private static string Describe(FilterNode node) => node switch
    {
        { Filter: not null } => "a condition",
        { Operand: FieldOperand field } => $"field {field.Field.Name} of type {field.Field.WireType}",
        { Operand: ConstantOperand constant } => constant.Value.ToString(),
        _ => $"a value of type {node.Operand!.Kind}",
    };
}
