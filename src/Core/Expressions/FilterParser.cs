using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Core.Expressions;

/// <summary>
/// The filter parser. Precedence: or &lt; and &lt; not &lt; comparison &lt; sum &lt; product &lt; sign &lt; power. Names are bound and
/// types are checked as the tree grows, so every error has a position. FilterParser.Logic.cs reads the logical operators, this file
/// comparisons, and FilterParser.Operands.cs their operands; <see cref="FilterBinder"/> builds the checked nodes.
/// </summary>
internal sealed partial class FilterParser
{
    private readonly FilterLexer _lexer;
    private readonly FilterBinder _binder;
    private FilterToken _token;
    private int _depth;
    private int _calls;
    private int _parts;
    private bool _isPattern;
    private bool _isList;
    private FilterToken? _sample;
    private int _samples;

    private FilterParser(FilterLexer lexer, FilterBinder binder) => (_lexer, _binder, _token) = (lexer, binder, lexer.Next());

    public static FilterExpression? Parse(
        string text, CollectionSchema schema, IReadOnlyDictionary<string, object>? templates, IFilterLiterals? literals)
    {
        if (string.IsNullOrWhiteSpace(text))
        {
            return null;
        }

        var lexer = new FilterLexer(text);
        var parser = new FilterParser(lexer, new FilterBinder(lexer, schema, templates, literals));
        var root = parser.Flatten(parser._binder.AsFilter(parser.Condition()), FilterExpression.DepthMax);
        if (parser._token.Kind != FilterTokenKind.End)
        {
            throw parser.Unexpected("expected an operator or the end");
        }

        return parser._sample is { } sample && Samples(root) != parser._samples
            ? throw parser._lexer.Error(
                sample.Position, "expected random_sample alone or joined by 'and' to other conditions", "it elsewhere")
            : root;
    }

    private static int Samples(FilterExpression filter) => filter switch
    {
        SampleFilter => 1,
        AndFilter all => all.Parts.Sum(Samples),
        _ => 0,
    };

    private FilterNode Comparison()
    {
        if (_enclosed is null && _token.Is("exists"))
        {
            var position = Advance().Position;
            var path = Sum();
            return new FilterNode(position, new ExistsFilter(_binder.AsJson(path)), null);
        }

        var left = Comparand();
        if (TryCompareOperator(out var op))
        {
            return Compared(left, op);
        }

        var word = _token;
        var isNegated = word.Is("not");
        if (isNegated)
        {
            Advance();
            word = _token;
            if (!word.Is("in") && !word.Is("like"))
            {
                throw Unexpected("expected 'in' or 'like' after 'not'");
            }
        }

        FilterExpression filter;
        switch (word)
        {
            case { Kind: FilterTokenKind.Keyword, Text: "in" }:
                Advance();
                filter = _binder.In(left, ValueList(arrays: 0, allowsTimestamps: true), word.Position);
                break;
            case { Kind: FilterTokenKind.Keyword, Text: "like" }:
                Advance();
                _isPattern = true;
                filter = _binder.Like(left, Sum());
                _isPattern = false;
                break;
            case { Kind: FilterTokenKind.Keyword, Text: "is" }:
                Advance();
                isNegated = _token.Is("not");
                if (isNegated)
                {
                    Advance();
                }

                Expect("null");
                filter = _binder.IsNull(left);
                break;
            case { Kind: FilterTokenKind.Name }:
                throw Unexpected(FilterLexer.IsKeyword(word.Text.ToLowerInvariant())
                    ? $"expected '{word.Text.ToLowerInvariant()}' or '{word.Text.ToUpperInvariant()}'"
                    : "expected an operator");
            default:
                return left;
        }

        return new FilterNode(left.Position, isNegated ? new NotFilter(filter) : filter, null);
    }

    private FilterNode Comparand() => _enclosed is null && IsAtList()
        ? new FilterNode(_token.Position, null, new ArrayLiteral(ValueList(FilterExpression.DepthMax)))
        : Sum();

    private FilterNode Compared(FilterNode left, CompareOperator op)
    {
        var middle = Comparand();
        var position = _token.Position;
        var first = _binder.Compare(left, op, middle);
        if (!TryCompareOperator(out var second))
        {
            return new FilterNode(left.Position, first, null);
        }

        var isRange = (IsLess(op) && IsLess(second)) || (IsGreater(op) && IsGreater(second));
        if (!isRange)
        {
            throw _lexer.Error(position, "expected a range in one direction, as in a < x <= b", "another pair of comparisons");
        }

        var rest = _binder.Compare(middle, second, Sum());
        if (TryCompareOperator(out _))
        {
            throw Unexpected("expected at most two comparisons in a range");
        }

        return new FilterNode(left.Position, new AndFilter([first, rest]), null);
    }

    private static bool IsLess(CompareOperator op) => op is CompareOperator.Less or CompareOperator.LessOrEqual;

    private static bool IsGreater(CompareOperator op) => op is CompareOperator.Greater or CompareOperator.GreaterOrEqual;

    private bool TryCompareOperator(out CompareOperator op)
    {
        CompareOperator? found = _token is not { Kind: FilterTokenKind.Symbol } ? null : _token.Text switch
        {
            "==" => CompareOperator.Equal,
            "!=" => CompareOperator.NotEqual,
            "<" => CompareOperator.Less,
            "<=" => CompareOperator.LessOrEqual,
            ">" => CompareOperator.Greater,
            ">=" => CompareOperator.GreaterOrEqual,
            _ => null,
        };
        op = found ?? default;
        if (found is null)
        {
            return false;
        }

        Advance();
        return true;
    }

    /// <summary>
    /// Milvus has no fields that are named like words of the language; here some may be. Where an operand begins, such a word is the field
    /// unless it means something there: <c>in in [1]</c>, <c>not in [1]</c>, but <c>not (in == 1)</c>.
    /// </summary>
    private void TakeAsName()
    {
        var name = _token.Kind == FilterTokenKind.Keyword ? _lexer.TextOf(_token) : "";
        if (name.Length == 0 || !_binder.HasField(name))
        {
            return;
        }

        var isName = _token.Text switch
        {
            "true" or "false" => false,
            "not" or "exists" => _lexer.Peek() is var next && (next.Is("in") || next.Is("like") || next.Is("is")
                || (next.Kind == FilterTokenKind.Symbol && next.Text is "==" or "!=" or "<" or "<=" or ">" or ">=")),
            "and" or "or" or "in" or "like" or "is" or "null" => true,
            _ => !_lexer.Peek().Is("("),
        };
        _token = isName ? _token with { Kind = FilterTokenKind.Name, Text = name } : _token;
    }

    private FilterToken Advance()
    {
        if (!_isList && ++_parts > FilterExpression.PartsMax)
        {
            throw Unexpected($"expected at most {FilterExpression.PartsMax} tokens");
        }

        var token = _token;
        _token = _lexer.Next();
        return token;
    }

    private FilterToken Expect(string symbolOrKeyword) =>
        _token.Is(symbolOrKeyword) ? Advance() : throw Unexpected($"expected '{symbolOrKeyword}'");

    private MiniMilvusException Unexpected(string expected) => _lexer.Error(_token.Position, expected, _token.ToString());

    private void Enter()
    {
        if (++_depth > FilterExpression.DepthMax)
        {
            throw TooDeep(_token.Position);
        }
    }

    /// <summary>Bounds the recursion through function arguments and lists. The slack leaves room for the call around a list.</summary>
    private T Nested<T>(Func<T> read)
    {
        var result = ++_calls <= FilterExpression.DepthMax + 8 ? read() : throw TooDeep(_token.Position);
        _calls--;
        return result;
    }

    private MiniMilvusException TooDeep(int position) =>
        _lexer.Error(position, $"expected at most {FilterExpression.DepthMax} levels of nesting", "more");
}

/// <summary>What has been read: a filter or an operand, and where it begins.</summary>
internal readonly record struct FilterNode(int Position, FilterExpression? Filter, FilterOperand? Operand);
