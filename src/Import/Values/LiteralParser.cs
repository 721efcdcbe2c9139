using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using static MiniMilvus.Import.Values.FileValue;

namespace MiniMilvus.Import.Values;

/// <summary>
/// Parses the lists and dictionaries that tools write into CSV cells in place of JSON. pandas writes Python literals
/// (<c>['a', 'b']</c>, <c>{'a': None}</c>) and NumPy arrays (<c>[1. 2.5]</c>); DuckDB writes <c>[a, 'b, c']</c> and <c>{1=0.5}</c>.
/// </summary>
internal sealed partial class LiteralParser
{
    private const int DepthMax = 64;

    private readonly string _text;
    private readonly bool _allowsUnquotedStrings;
    private int _at;
    private int _values;

    private LiteralParser(string text, bool allowsUnquotedStrings) => (_text, _allowsUnquotedStrings) = (text, allowsUnquotedStrings);

    private char Next => _at < _text.Length ? _text[_at] : throw Unexpected("more text");

    /// <param name="allowsUnquotedStrings">An unquoted word is a string, and may contain spaces. Otherwise it must be a number.</param>
    public static FileValue? Parse(string text, bool allowsUnquotedStrings)
    {
        var parser = new LiteralParser(text, allowsUnquotedStrings);
        var value = parser.Value(0);
        parser.SkipSpaces();
        return parser._at == text.Length ? value : throw parser.Unexpected("the end");
    }

    private FileValue? Value(int depth)
    {
        if (depth > DepthMax || ++_values > ElementsMax)
        {
            throw Unexpected($"at most {DepthMax} levels and {ElementsMax} elements");
        }

        SkipSpaces();
        switch (Next)
        {
            case '[' or '(':
                return new Elements(Items(Next == '[' ? ']' : ')', () => Value(depth + 1)));
            case '{':
                return new Members(Items('}', () => (Key(), Value(depth + 1))));
            case '\'' or '"':
                return new Text(Quoted());
            default:
                return Unquoted();
        }
    }

    private List<T> Items<T>(char end, Func<T> read)
    {
        var items = new List<T>();
        var isCommaSeparated = (bool?)null;
        _at++;
        SkipSpaces();
        while (Next != end)
        {
            items.Add(read());
            var hasSpace = SkipSpaces();
            if (Next == end)
            {
                break;
            }

            // One list uses one separator. This rejects decimal commas, as in [0,5 1,5].
            isCommaSeparated ??= Next == ',';
            if (isCommaSeparated.Value ? Next != ',' : !hasSpace)
            {
                throw Unexpected("a separator");
            }

            _at += isCommaSeparated.Value ? 1 : 0;
            SkipSpaces();
        }

        _at++;
        return items;
    }

    private string Key()
    {
        var key = Next is '\'' or '"' ? Quoted() : Take(Word());
        SkipSpaces();
        _at += Next is ':' or '=' ? 1 : throw Unexpected("':'");
        return key;
    }

    private FileValue? Unquoted()
    {
        // NumPy 2 prints a scalar as np.float32(0.5).
        if (NumpyScalar().Match(_text, _at) is { Success: true } scalar)
        {
            _at += scalar.Length;
            return Constant(scalar.Groups[1].Value);
        }

        var word = Take(_allowsUnquotedStrings ? Words() : Word());
        return word is "None" or "NULL" ? null : _allowsUnquotedStrings ? new Text(word) : Constant(word);
    }

    private FileValue? Constant(string word) => word switch
    {
        "null" => null,
        "True" or "true" => new Flag(true),
        "False" or "false" => new Flag(false),
        ['0', >= '0' and <= '9', ..] => throw Unexpected("a number without thousands separators or leading zeros", word.Length),
        _ when JsonNumber().IsMatch(word) => new Number(word),
        _ when double.TryParse(word, NumberStyles.Float, CultureInfo.InvariantCulture, out var real) => new Real(real),
        // DuckDB writes the string '12' as 12, so a document with unquoted strings has lost its types.
        _ => throw new FormatException($"{Unexpected("a number or a quoted string", word.Length).Message}; "
            + "DuckDB does not quote the strings of a struct unless the column is cast to JSON"),
    };

    private string Quoted()
    {
        var quote = _text[_at++];
        var text = new StringBuilder();
        while (Next != quote)
        {
            text.Append(Next == '\\' ? Escaped() : _text.AsSpan(_at++, 1));
        }

        _at++;
        return text.ToString();
    }

    private string Escaped() => Take(Escape()) switch
    {
        @"\n" => "\n",
        @"\r" => "\r",
        @"\t" => "\t",
        [_, var itself] => itself.ToString(),
        var code => Rune.TryCreate(uint.Parse(code.AsSpan(2), NumberStyles.HexNumber, CultureInfo.InvariantCulture), out var rune)
            ? rune.ToString()
            : throw Unexpected("a Unicode character", code.Length),
    };

    private string Take(Regex pattern)
    {
        var match = pattern.Match(_text, _at);
        _at += match.Success ? match.Length : throw Unexpected("a value");
        return match.Value;
    }

    private bool SkipSpaces()
    {
        var start = _at;
        _at = _text.Length - _text.AsSpan(_at).TrimStart(" \t\r\n").Length;
        return _at > start;
    }

    private FormatException Unexpected(string expected, int back = 0) =>
        new($"expected JSON, or a list or dictionary as Python or DuckDB writes it, found '{Shorten(_text)}' "
            + $"(expected {expected} at character {_at - back + 1})");

    [GeneratedRegex("""\G[^\s,:=\[\]{}()'"]+""")]
    private static partial Regex Word();

    /// <summary>NumPy abbreviates a long array with "...", which must not become an element.</summary>
    [GeneratedRegex("""\G(?!\.\.\.\s)[^,:=\[\]{}()'"]*[^ \t\r\n,:=\[\]{}()'"]""")]
    private static partial Regex Words();

    [GeneratedRegex(@"\Gnp\.(?:float|u?int)[0-9]+\(([^()]{1,40})\)")]
    private static partial Regex NumpyScalar();

    [GeneratedRegex(@"^-?(?:0|[1-9][0-9]*)(?:\.[0-9]+)?(?:[eE][+-]?[0-9]+)?\z")]
    private static partial Regex JsonNumber();

    [GeneratedRegex("""\G\\(?:[nrt\\'"]|x[0-9a-fA-F]{2}|u[0-9a-fA-F]{4}|U[0-9a-fA-F]{8})""")]
    private static partial Regex Escape();
}
