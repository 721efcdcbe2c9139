using System.Text;

namespace MiniMilvus.Core.Expressions;

/// <summary>
/// A compiled LIKE pattern: <c>%</c> any run, <c>_</c> any one character; a <c>\</c> before one of them or before another <c>\</c> takes
/// that as it is. Matching never backtracks further than the last <c>%</c>, so it costs at most text × pattern.
/// </summary>
public sealed record LikePattern
{
    private const char Any = '%';
    private const char One = '_';
    private readonly char[] _characters;
    private readonly bool[] _isLiteral;
    private readonly bool _isPrefix;

    /// <summary>The UTF-8 text between the <c>%</c> signs. Null if the pattern has a <c>_</c> or a surrogate, or no <c>%</c>.</summary>
    private readonly byte[][]? _pieces;

    public LikePattern(string text)
    {
        Text = text;
        var characters = new StringBuilder(text.Length);
        var literal = new List<bool>(text.Length);
        for (var i = 0; i < text.Length; i++)
        {
            var escaped = text[i] == '\\' && i + 1 < text.Length && text[i + 1] is Any or One or '\\';
            i += escaped ? 1 : 0;
            var isLiteral = escaped || text[i] is not (Any or One);
            if (!isLiteral && text[i] == Any && literal.Count > 0 && !literal[^1] && characters[^1] == Any)
            {
                continue;
            }

            characters.Append(text[i]);
            literal.Add(isLiteral);
        }

        _characters = characters.ToString().ToCharArray();
        _isLiteral = [.. literal];
        var wild = Array.IndexOf(_isLiteral, false);
        if (wild < 0)
        {
            wild = _characters.Length;
        }

        Prefix = new string(_characters, 0, wild);
        _isPrefix = wild == _characters.Length - 1 && _characters[wild] == Any;
        int[] wildcards = [.. Enumerable.Range(0, _characters.Length).Where(i => !_isLiteral[i])];
        _pieces = wildcards.Length == 0 || !wildcards.All(IsAny) || text.Any(char.IsSurrogate) ? null :
        [
            .. wildcards.Prepend(-1).Zip([.. wildcards, _characters.Length], (a, b) => Encoding.UTF8.GetBytes(_characters[(a + 1)..b])),
        ];
    }

    /// <summary>The pattern that matches every text with this prefix.</summary>
    internal static LikePattern StartingWith(string prefix) => new(
        prefix.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("%", "\\%", StringComparison.Ordinal)
            .Replace("_", "\\_", StringComparison.Ordinal) + Any);

    /// <summary>The pattern as written.</summary>
    public string Text { get; }

    /// <summary>What every match begins with.</summary>
    public string Prefix { get; }

    public bool IsMatch(string value) => IsMatch(value, CancellationToken.None);

    public bool IsMatch(string value, CancellationToken ct)
    {
        if (_isPrefix)
        {
            return value.StartsWith(Prefix, StringComparison.Ordinal);
        }

        int at = 0, pattern = 0, retryPattern = -1, retryAt = 0;
        while (at < value.Length)
        {
            if (pattern < _characters.Length && IsAny(pattern))
            {
                retryPattern = ++pattern;
                retryAt = at;
            }
            else if (pattern < _characters.Length && !_isLiteral[pattern])
            {
                at += Width(value, at);
                pattern++;
            }
            else if (pattern < _characters.Length && _characters[pattern] == value[at])
            {
                at++;
                pattern++;
            }
            else if (retryPattern >= 0)
            {
                ct.ThrowIfCancellationRequested();
                pattern = retryPattern;
                retryAt += Width(value, retryAt);
                at = retryAt;
            }
            else
            {
                return false;
            }
        }

        while (pattern < _characters.Length && IsAny(pattern))
        {
            pattern++;
        }

        return pattern == _characters.Length;
    }

    /// <summary>Whether the pattern is <see cref="Prefix"/> followed by <c>%</c>.</summary>
    internal bool IsPrefix => _isPrefix;

    internal bool IsMatch(ReadOnlySpan<byte> utf8, CancellationToken ct)
    {
        if (_pieces is not [var first, .., var last])
        {
            return IsMatch(Encoding.UTF8.GetString(utf8), ct);
        }

        if (!utf8.StartsWith(first) || !utf8[first.Length..].EndsWith(last))
        {
            return false;
        }

        utf8 = utf8[first.Length..^last.Length];
        foreach (var piece in _pieces.AsSpan(1..^1))
        {
            if (utf8.IndexOf(piece) is not (>= 0 and var at))
            {
                return false;
            }

            utf8 = utf8[(at + piece.Length)..];
        }

        return true;
    }

    public bool Equals(LikePattern? other) => other is not null && Text == other.Text;

    public override int GetHashCode() => Text.GetHashCode(StringComparison.Ordinal);

    private bool IsAny(int index) => !_isLiteral[index] && _characters[index] == Any;

    private static int Width(string value, int at) =>
        char.IsHighSurrogate(value[at]) && at + 1 < value.Length && char.IsLowSurrogate(value[at + 1]) ? 2 : 1;
}
