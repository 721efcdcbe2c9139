using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Globalization;
using System.Runtime.CompilerServices;
using MiniMilvus.Core.Errors;
using System.Text;

namespace MiniMilvus.Core.Expressions;

/// <summary>Cuts a filter's text into tokens, one at a time. Keywords count only in all-lower or all-upper case, as in Milvus.</summary>
internal sealed class FilterLexer(string text)
{
    private static readonly FrozenSet<string> s_keywords = new[]
    {
        "and", "or", "not", "in", "like", "is", "null", "exists", "true", "false",
        "json_contains", "json_contains_all", "json_contains_any",
        "array_contains", "array_contains_all", "array_contains_any", "array_length",
    }.ToFrozenSet(StringComparer.Ordinal);

    // Longer ones first.
    private static readonly string[] s_symbols =
        ["**", "==", "!=", "<=", ">=", "&&", "||", "<", ">", "!", "+", "-", "*", "/", "%", "(", ")", "[", "]", ","];

    private const int FoundLengthMax = 400;

    private int _at;

    /// <summary>Whether the next token may be the = behind an option's name; elsewhere it is a mistake for ==.</summary>
    public bool ExpectsOption { get; set; }

    public static bool IsKeyword(string word) => s_keywords.Contains(word);

    /// <summary>A word as it was written.</summary>
    public string TextOf(in FilterToken word) => text.Substring(word.Position, word.Text.Length);

    /// <summary>The token behind the last one, which comes again.</summary>
    public FilterToken Peek()
    {
        var at = _at;
        var next = Next();
        _at = at;
        return next;
    }

    public FilterToken Next()
    {
        while (_at < text.Length && char.IsWhiteSpace(text[_at]))
        {
            _at++;
        }

        var start = _at;
        if (start == text.Length)
        {
            return new FilterToken(FilterTokenKind.End, start, "");
        }

        var c = text[start];
        if (char.IsAsciiDigit(c) || (c == '.' && start + 1 < text.Length && char.IsAsciiDigit(text[start + 1])))
        {
            return Number(start);
        }

        if (IsNameStart(c))
        {
            return Word(start);
        }

        if (c is '\'' or '"')
        {
            return Quoted(start, c);
        }

        if (c == '{')
        {
            return Template(start);
        }

        if (c == '=' && ExpectsOption)
        {
            _at++;
            return new FilterToken(FilterTokenKind.Symbol, start, "=");
        }

        foreach (var symbol in s_symbols)
        {
            if (symbol[0] == c && string.CompareOrdinal(text, start, symbol, 0, symbol.Length) == 0)
            {
                _at += symbol.Length;
                return new FilterToken(FilterTokenKind.Symbol, start, symbol);
            }
        }

        throw Error(start, "expected an operand or an operator", $"'{c}'{(c == '=' ? " (equality is ==)" : "")}");
    }

    /// <summary>Estimates the number of elements in the list that begins at a position: its commas up to the next bracket.</summary>
    public int EstimateElements(int position)
    {
        var rest = text.AsSpan(position);
        return 1 + rest[..Math.Max(0, rest.IndexOfAny('[', ']'))].Count(',');
    }

    /// <summary>
    /// Reads the plain decimal integers that follow a comma in a list, each with the comma after it. A long list of keys thus needs no
    /// tokens. Any other element, and the last one, is left for <see cref="Next"/>.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void ReadIntegers(ImmutableArray<FilterValue>.Builder values, int countMax)
    {
        var rest = text.AsSpan(_at);
        while (values.Count < countMax)
        {
            var element = rest.TrimStart(' ');
            var (digits, value) = (0, 0UL);
            for (; digits < element.Length && char.IsAsciiDigit(element[digits]); digits++)
            {
                value = unchecked((10 * value) + (uint)(element[digits] - '0'));
            }

            // Up to 19 digits cannot overflow 64 bits. A leading zero means octal.
            var isPlain = digits is > 0 and <= 19 && value <= long.MaxValue && (digits == 1 || element[0] != '0');
            if (!isPlain || digits == element.Length || element[digits] != ',')
            {
                break;
            }

            values.Add(FilterValue.Of((long)value));
            rest = element[(digits + 1)..];
        }

        _at = text.Length - rest.Length;
    }

    public MiniMilvusException Error(int position, string expected, string found, ErrorReason reason = ErrorReason.InvalidParameter) =>
        Error(position, $"{expected}, found {(found.Length > FoundLengthMax ? $"{found[..FoundLengthMax]}…" : found)}", reason);

    public MiniMilvusException Error(int position, string problem, ErrorReason reason = ErrorReason.InvalidParameter)
    {
        const int around = 60;
        var from = Math.Max(0, position - around);
        var to = Math.Min(text.Length, position + around);
        var excerpt = $"{(from > 0 ? "…" : "")}{text[from..to]}{(to < text.Length ? "…" : "")}";
        return MiniMilvusException.Invalid(reason,
            string.Create(CultureInfo.InvariantCulture, $"filter, position {position}: {problem}, in: {excerpt}"));
    }

    private static bool IsNameStart(char c) => char.IsLetter(c) || c is '_' or '$';

    private FilterToken Word(int start)
    {
        while (_at < text.Length && (IsNameStart(text[_at]) || char.IsDigit(text[_at])))
        {
            _at++;
        }

        var word = text[start.._at];
        if (word == "True" || word == "False")
        {
            return new FilterToken(FilterTokenKind.Keyword, start, word.ToLowerInvariant());
        }

        var lower = word.ToLowerInvariant();
        return s_keywords.Contains(lower) && (word == lower || !word.Any(char.IsLower))
            ? new FilterToken(FilterTokenKind.Keyword, start, lower)
            : new FilterToken(FilterTokenKind.Name, start, word);
    }

    private FilterToken Template(int start)
    {
        var end = text.IndexOf('}', start);
        var name = end < 0 ? "" : text[(start + 1)..end].Trim();
        if (name.Length == 0)
        {
            throw Error(start, "expected a template {name}", end < 0 ? "no closing brace" : "no name");
        }

        _at = end + 1;
        return new FilterToken(FilterTokenKind.Template, start, name);
    }

    private FilterToken Number(int start)
    {
        if (text[start] == '0' && start + 1 < text.Length && char.ToLowerInvariant(text[start + 1]) is 'x' or 'b' or 'o')
        {
            var radix = char.ToLowerInvariant(text[start + 1]) switch { 'x' => 16u, 'b' => 2u, _ => 8u };
            _at += 2;
            return Integer(start, _at, radix);
        }

        SkipDigits();
        var isFloat = false;
        if (_at < text.Length && text[_at] == '.')
        {
            isFloat = true;
            _at++;
            SkipDigits();
        }

        if (_at < text.Length && text[_at] is 'e' or 'E')
        {
            isFloat = true;
            _at++;
            if (_at < text.Length && text[_at] is '+' or '-')
            {
                _at++;
            }

            SkipDigits();
        }

        if (!isFloat)
        {
            var isOctal = text[start] == '0' && _at - start > 1;
            _at = start;
            return Integer(start, start, isOctal ? 8u : 10u);
        }

        RefuseNameAfterNumber(start);
        var span = text.AsSpan(start, _at - start);
        const NumberStyles styles = NumberStyles.AllowDecimalPoint | NumberStyles.AllowExponent;
        return double.TryParse(span, styles, CultureInfo.InvariantCulture, out var value) && double.IsFinite(value)
            ? new FilterToken(FilterTokenKind.Float, start, "", 0, value)
            : throw Error(start, "expected a finite number", $"'{span}'");
    }

    private FilterToken Integer(int start, int digits, uint radix)
    {
        ulong value = 0;
        _at = digits;
        while (_at < text.Length && Digit(text[_at]) < radix)
        {
            var wide = ((UInt128)value * radix) + Digit(text[_at++]);
            if (wide > 1UL << 63)
            {
                throw Error(start, "expected a 64-bit integer", "a larger one");
            }

            value = (ulong)wide;
        }

        if (_at == digits)
        {
            throw Error(start, $"expected a digit below {radix}", _at < text.Length ? $"'{text[_at]}'" : "the end");
        }

        RefuseNameAfterNumber(start);
        return new FilterToken(FilterTokenKind.Integer, start, "", value);
    }

    private void RefuseNameAfterNumber(int start)
    {
        if (_at < text.Length && (IsNameStart(text[_at]) || char.IsDigit(text[_at]) || text[_at] == '.'))
        {
            throw Error(start, "expected a number", $"'{text[start..(_at + 1)]}'");
        }
    }

    private void SkipDigits()
    {
        while (_at < text.Length && char.IsAsciiDigit(text[_at]))
        {
            _at++;
        }
    }

    private static uint Digit(char c) =>
        char.IsAsciiDigit(c) ? (uint)(c - '0') : char.IsAsciiHexDigit(c) ? (uint)((c | 0x20) - 'a' + 10) : uint.MaxValue;

    private FilterToken Quoted(int start, char quote)
    {
        var end = start + 1 + text.AsSpan(start + 1).IndexOfAny(quote, '\\');
        if (end > start && text[end] == quote)
        {
            _at = end + 1;
            return new FilterToken(FilterTokenKind.Text, start, text[(start + 1)..end]);
        }

        var value = new StringBuilder();
        var patternEscape = 0;
        for (_at = start + 1; _at < text.Length; _at++)
        {
            var c = text[_at];
            if (c == quote)
            {
                _at++;
                return new FilterToken(FilterTokenKind.Text, start, value.ToString(), PatternEscape: patternEscape);
            }

            if (c == '\\' && _at + 1 < text.Length)
            {
                _at++;
                patternEscape = patternEscape == 0 && text[_at] is '%' or '_' ? _at - 1 : patternEscape;
                Escape(value);
            }
            else
            {
                value.Append(c);
            }
        }

        throw Error(start, $"expected a string closed by {quote}", "the end");
    }

    /// <summary>Silence would compare with a text that nobody wrote: a Windows path whose backslashes are not doubled, say.</summary>
    public MiniMilvusException UnknownEscape(int position) => Error(position,
        "expected a valid escape (\\n, \\t, \\', \\\", \\\\, \\u0041 …; \\% and \\_ after 'like' only), and \\\\ for a backslash",
        $"{text.AsSpan(position, 2)}");

    private void Escape(StringBuilder value)
    {
        var c = text[_at];
        switch (c)
        {
            case 'a': value.Append('\a'); break;
            case 'v': value.Append('\v'); break;
            case '?': value.Append('?'); break;
            case 'n': value.Append('\n'); break;
            case 't': value.Append('\t'); break;
            case 'r': value.Append('\r'); break;
            case 'b': value.Append('\b'); break;
            case 'f': value.Append('\f'); break;
            case '0' when _at + 1 == text.Length || !char.IsAsciiDigit(text[_at + 1]): value.Append('\0'); break;
            case '\\' or '\'' or '"': value.Append(c); break;
            case 'x': Hex(value, 2); break;
            case 'u': Hex(value, 4); break;
            case 'U': CodePoint(value); break;
            case '%' or '_': value.Append('\\').Append(c); break; // for LIKE to read
            default: throw UnknownEscape(_at - 1);
        }
    }

    private void CodePoint(StringBuilder value)
    {
        const int digits = 8;
        if (_at + digits >= text.Length
            || !int.TryParse(text.AsSpan(_at + 1, digits), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var code)
            || !Rune.IsValid(code))
        {
            throw Error(_at - 1, $"expected {digits} hex digits of a character after \\U", "something else");
        }

        value.Append(new Rune(code));
        _at += digits;
    }

    private void Hex(StringBuilder value, int digits)
    {
        if (_at + digits >= text.Length
            || !ushort.TryParse(text.AsSpan(_at + 1, digits), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var code))
        {
            throw Error(_at - 1, $"expected {digits} hex digits after \\{text[_at]}", "something else");
        }

        value.Append((char)code);
        _at += digits;
    }
}
