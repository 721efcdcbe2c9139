using System.Collections.Immutable;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Core.Expressions;

/// <summary>Operands: arithmetic, constants, fields, JSON paths and functions.</summary>
internal sealed partial class FilterParser
{
    private static readonly Dictionary<string, SpatialPredicate> s_spatial =
        Enum.GetValues<SpatialPredicate>().ToDictionary(SpatialFilter.NameOf);

    private FilterNode Sum()
    {
        var left = Product();
        while (_token.Is("+") || _token.Is("-"))
        {
            var op = Advance().Text == "+" ? ArithmeticOperator.Add : ArithmeticOperator.Subtract;
            left = TakeLiteral("interval") is { } interval
                ? _binder.AddInterval(left, op == ArithmeticOperator.Subtract, interval)
                : _binder.Arithmetic(left, op, Product());
        }

        return left;
    }

    private FilterNode Product()
    {
        var left = Sign();
        while (_token.Is("*") || _token.Is("/") || _token.Is("%"))
        {
            var op = Advance().Text switch
            {
                "*" => ArithmeticOperator.Multiply,
                "/" => ArithmeticOperator.Divide,
                _ => ArithmeticOperator.Modulo,
            };
            left = _binder.Arithmetic(left, op, Sign());
        }

        return left;
    }

    private FilterNode Sign()
    {
        if (_enclosed is not null || (!_token.Is("-") && !_token.Is("+")))
        {
            return Power();
        }

        var sign = Advance();
        if (_token.Kind == FilterTokenKind.Integer && sign.Text == "-" && _token.Integer == 1UL << 63)
        {
            Advance();
            return new FilterNode(sign.Position, null, new ConstantOperand(FilterValue.Of(long.MinValue)));
        }

        Enter();
        var operand = Sign();
        _depth--;
        return sign.Text == "-" ? _binder.Negate(operand, sign.Position) : operand;
    }

    private FilterNode Power()
    {
        var left = Primary();
        while (_token.Is("**"))
        {
            // To the left, as Milvus's grammar has it: 2 ** 3 ** 2 is 64. A sign takes the powers behind it along.
            Advance();
            left = _binder.Arithmetic(left, ArithmeticOperator.Power, _token.Is("-") || _token.Is("+") ? Sign() : Primary());
        }

        return left;
    }

    private FilterNode Primary()
    {
        if (_enclosed is { } enclosed)
        {
            _enclosed = null;
            return enclosed;
        }

        if (TakeLiteral("iso") is { } timestamp)
        {
            return _binder.Timestamp(timestamp);
        }

        TakeAsName();
        var token = _token;
        switch (token.Kind)
        {
            case FilterTokenKind.Integer:
                Advance();
                return token.Integer <= long.MaxValue
                    ? Constant(token, FilterValue.Of((long)token.Integer))
                    : throw _lexer.Error(token.Position, "expected a 64-bit integer", "a larger one");
            case FilterTokenKind.Float:
                Advance();
                return Constant(token, FilterValue.Of(token.Float));
            case FilterTokenKind.Text:
                return Constant(token, FilterValue.Of(Text()));
            case FilterTokenKind.Template:
                Advance();
                return Constant(token, _binder.TemplateValue(token));
            case FilterTokenKind.Name:
                return Nested(Name);
            case FilterTokenKind.Keyword when token.Text is "true" or "false":
                Advance();
                return Constant(token, FilterValue.Of(token.Text == "true"));
            case FilterTokenKind.Keyword when token.Text == "array_length":
                Advance();
                Expect("(");
                var array = _binder.AsJson(Nested(Sum));
                Expect(")");
                return new FilterNode(token.Position, null, new ArrayLengthOperand(array));
            case FilterTokenKind.Keyword when token.Text.StartsWith("json_contains", StringComparison.Ordinal)
                || token.Text.StartsWith("array_contains", StringComparison.Ordinal):
                return Nested(Contains);
            case FilterTokenKind.Symbol when token.Text == "(":
                Advance();
                var inner = Condition();
                Expect(")");
                return inner with { Position = token.Position };
            default:
                throw Unexpected("expected a field, a constant or '('");
        }
    }

    /// <summary>The string after ISO or INTERVAL. These words are not reserved: they remain names unless a string follows.</summary>
    private FilterNode? TakeLiteral(string word)
    {
        if (_token.Kind != FilterTokenKind.Name || !_token.Text.Equals(word, StringComparison.OrdinalIgnoreCase)
            || _lexer.Peek().Kind is not (FilterTokenKind.Text or FilterTokenKind.Template))
        {
            return null;
        }

        Advance();
        return Primary();
    }

    private static FilterNode Constant(FilterToken token, FilterValue value) => new(token.Position, null, new ConstantOperand(value));

    /// <summary>A string. <c>\%</c> and <c>\_</c> mean something to 'like' alone.</summary>
    private string Text()
    {
        var token = Advance();
        return _isPattern || token.PatternEscape == 0
            ? token.Text
            : throw _lexer.UnknownEscape(token.PatternEscape);
    }

    private FilterNode Contains()
    {
        var function = Advance();
        Expect("(");
        var path = _binder.AsJson(Sum());
        Expect(",");
        var isList = function.Text.EndsWith("_all", StringComparison.Ordinal) || function.Text.EndsWith("_any", StringComparison.Ordinal);
        var values = isList ? ValueList(arrays: FilterExpression.DepthMax) : [Element(FilterExpression.DepthMax)];
        Expect(")");
        var mode = function.Text.EndsWith("_all", StringComparison.Ordinal) ? ContainsMode.All : ContainsMode.Any;
        return new FilterNode(function.Position, _binder.Contains(path, mode, values, function.Position), null);
    }

    private FilterNode TextMatch(FilterToken function)
    {
        Expect("(");
        var field = Sum();
        Expect(",");
        var text = Sum();
        FilterNode? option = null;
        var isPhrase = function.Text is "phrase_match" or "PHRASE_MATCH";
        if (_token.Is(","))
        {
            Advance();
            if (!isPhrase)
            {
                if (_token is not { Kind: FilterTokenKind.Name, Text: "minimum_should_match" or "MINIMUM_SHOULD_MATCH" })
                {
                    throw Unexpected("expected minimum_should_match");
                }

                _lexer.ExpectsOption = true;
                Advance();
                _lexer.ExpectsOption = false;
                Expect("=");
            }

            option = Sum();
        }

        Expect(")");
        return new FilterNode(
            function.Position, isPhrase ? _binder.PhraseMatch(field, text, option) : _binder.TextMatch(field, text, option), null);
    }

    private FilterNode Sample(FilterToken function)
    {
        (_sample, _samples) = (function, _samples + 1);
        Expect("(");
        var share = _binder.AsConstant(Sum());
        Expect(")");
        return share.IsNumber && share.Number is > 0 and < 1
            ? new FilterNode(function.Position, new SampleFilter(share.Number), null)
            : throw _lexer.Error(function.Position, "expected a fraction above 0 and below 1 in random_sample", share.ToString());
    }

    private FilterExpression Call(FilterToken function)
    {
        var name = function.Text.ToLowerInvariant();
        return name switch
        {
            "empty" => _binder.Empty(function, Arguments()),
            "starts_with" => _binder.StartsWith(function, Arguments()),
            _ when s_spatial.TryGetValue(name, out var predicate) => _binder.Spatial(function, predicate, Arguments()),
            _ => throw _lexer.Error(
                function.Position, "expected a field or a supported function", $"{function.Text}()", ErrorReason.NotSupported),
        };
    }

    private List<FilterNode> Arguments()
    {
        var arguments = new List<FilterNode>();
        Expect("(");
        while (!_token.Is(")"))
        {
            arguments.Add(Sum());
            if (!_token.Is(","))
            {
                break;
            }

            Advance();
        }

        Expect(")");
        return arguments;
    }

    private FilterNode Name()
    {
        var name = Advance();
        if (_token.Is("(") && name.Text is "text_match" or "TEXT_MATCH" or "phrase_match" or "PHRASE_MATCH")
        {
            return TextMatch(name);
        }

        if (_token.Is("(") && name.Text is "random_sample" or "RANDOM_SAMPLE")
        {
            return Sample(name);
        }

        if (_token.Is("("))
        {
            return new FilterNode(name.Position, Call(name), null);
        }

        if (_token.Is("[") && _lexer.Peek() is { Kind: FilterTokenKind.Name or FilterTokenKind.Keyword } part
            && $"{name.Text}[{_lexer.TextOf(part)}]" is var ofStruct && _binder.HasField(ofStruct))
        {
            Advance();
            Advance();
            Expect("]");
            name = name with { Text = ofStruct };
        }

        var steps = ImmutableArray.CreateBuilder<JsonStep>();
        while (_token.Is("["))
        {
            var bracket = Advance();
            var step = _token;
            if (steps.Count == FilterExpression.DepthMax)
            {
                throw _lexer.Error(bracket.Position, $"expected at most {FilterExpression.DepthMax} steps in a path", "more");
            }

            steps.Add(step switch
            {
                { Kind: FilterTokenKind.Text } => new JsonStep(Text()),
                { Kind: FilterTokenKind.Integer, Integer: <= int.MaxValue } => new JsonStep(null, (int)Advance().Integer),
                _ => throw Unexpected("expected a quoted key or an index"),
            });
            Expect("]");
        }

        return new FilterNode(name.Position, null, _binder.Field(name, steps.ToImmutable()));
    }

    private bool IsAtList() => _token.Is("[") || (_token.Kind == FilterTokenKind.Template && _binder.IsList(_token));

    /// <param name="arrays">How deeply arrays may be nested in it.</param>
    private FilterValue Element(int arrays, bool allowsTimestamps = false)
    {
        if (arrays > 0 && IsAtList())
        {
            return FilterValue.OfArray(Nested(() => ValueList(arrays - 1)));
        }

        var node = Sum();
        return allowsTimestamps || node.Operand is not ConstantOperand { Kind: FilterValueKind.Timestamp }
            ? _binder.AsConstant(node)
            : throw _lexer.Error(node.Position, "expected a bool, a number or a string", "a timestamp");
    }

    /// <inheritdoc cref="Element"/>
    private ImmutableArray<FilterValue> ValueList(int arrays, bool allowsTimestamps = false)
    {
        if (_token.Kind == FilterTokenKind.Template)
        {
            return _binder.TemplateList(Advance(), arrays);
        }

        Expect("[");
        var isInner = _isList;
        _isList = true;
        var values = ImmutableArray.CreateBuilder<FilterValue>(
            Math.Min(_lexer.EstimateElements(_token.Position), FilterExpression.PartsMax));
        while (!_token.Is("]"))
        {
            if (values.Count == FilterExpression.PartsMax)
            {
                throw Unexpected($"expected at most {FilterExpression.PartsMax} values");
            }

            values.Add(Element(arrays, allowsTimestamps));
            if (!_token.Is(","))
            {
                break;
            }

            _lexer.ReadIntegers(values, FilterExpression.PartsMax);
            Advance();
        }

        _isList = isInner;
        Expect("]");
        return values.DrainToImmutable();
    }
}
