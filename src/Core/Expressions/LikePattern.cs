using System.Text;

namespace MiniMilvus.Core.Expressions;

/// <summary>
/// A compiled LIKE pattern, which is matched on UTF-8 bytes. <c>%</c> matches any text and <c>_</c> any one character. A <c>\</c> escapes
/// either of them, or another <c>\</c>.
/// <code>
/// pattern    a_c % de % f__
/// pieces     ["a", "c"]  ["de"]  ["f", "", ""]     the literals of a piece are one character apart
/// </code>
/// The first piece must start the text and the last must end it. The others take their leftmost match, so a piece is never matched twice
/// at one position, and the cost is at most text × pattern.
/// </summary>
public sealed record LikePattern
{
    private const char Any = '%';
    private const char One = '_';

    /// <summary>Never occurs in UTF-8. It replaces a literal with half of a surrogate pair, which matches no text.</summary>
    private const byte InvalidByte = 0xFF;

    private readonly byte[][][] _pieces;

    /// <summary>The number of characters that the last piece matches.</summary>
    private readonly int _lastPieceLength;

    public LikePattern(string text)
    {
        Text = text;
        var pieces = Split(text);
        _pieces = [.. pieces.Select(literals => literals.Select(Encode).ToArray())];
        _lastPieceLength = pieces[^1].Sum(literal => literal.EnumerateRunes().Count()) + pieces[^1].Count - 1;
    }

    /// <summary>The pattern as written.</summary>
    public string Text { get; }

    /// <summary>The bytes that every match begins with.</summary>
    internal ReadOnlySpan<byte> Utf8Prefix => _pieces[0][0];

    /// <summary>Whether the pattern is <see cref="Utf8Prefix"/> followed by <c>%</c>.</summary>
    internal bool IsPrefix => _pieces is [[_], [[]]];

    /// <summary>The pattern that matches every text with this prefix.</summary>
    internal static LikePattern StartingWith(string prefix) => new(
        prefix.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("%", "\\%", StringComparison.Ordinal)
            .Replace("_", "\\_", StringComparison.Ordinal) + Any);

    internal bool IsMatch(ReadOnlySpan<byte> utf8, CancellationToken ct)
    {
        if (!TrySkip(ref utf8, _pieces[0]))
        {
            return false;
        }

        if (_pieces.Length == 1)
        {
            return utf8.IsEmpty;
        }

        if (_lastPieceLength > 0 && !TryTrimLastPiece(ref utf8))
        {
            return false;
        }

        for (var i = 1; i < _pieces.Length - 1; i++)
        {
            if (!TryFind(ref utf8, _pieces[i], ct))
            {
                return false;
            }
        }

        return true;
    }

    public bool Equals(LikePattern? other) => other is not null && Text == other.Text;

    public override int GetHashCode() => Text.GetHashCode(StringComparison.Ordinal);

    /// <summary>Moves a <c>_</c> that follows a <c>%</c> in front of it, so that each piece to be searched starts with a literal.</summary>
    private static List<List<string>> Split(string pattern)
    {
        List<List<string>> pieces = [[]];
        var literal = new StringBuilder();
        for (var i = 0; i < pattern.Length; i++)
        {
            var followsAny = pieces.Count > 1 && pieces[^1].Count == 0 && literal.Length == 0;
            switch (pattern[i])
            {
                case '\\' when i + 1 < pattern.Length && pattern[i + 1] is Any or One or '\\':
                    literal.Append(pattern[++i]);
                    break;
                case Any when followsAny:
                    break;
                case Any:
                    EndLiteral();
                    pieces.Add([]);
                    break;
                case One when followsAny:
                    pieces[^2].Add("");
                    break;
                case One:
                    EndLiteral();
                    break;
                default:
                    literal.Append(pattern[i]);
                    break;
            }
        }

        EndLiteral();
        return pieces;

        void EndLiteral()
        {
            pieces[^1].Add(literal.ToString());
            literal.Clear();
        }
    }

    private static byte[] Encode(string literal) => FilterValue.Of(literal).ToUtf8() ?? [InvalidByte];

    /// <summary>If the text starts with the piece, removes that part.</summary>
    private static bool TrySkip(ref ReadOnlySpan<byte> text, byte[][] piece)
    {
        var rest = text;
        for (var i = 0; i < piece.Length; i++)
        {
            if (i > 0)
            {
                if (rest.IsEmpty)
                {
                    return false;
                }

                Rune.DecodeFromUtf8(rest, out _, out var width);
                rest = rest[width..];
            }

            if (!rest.StartsWith(piece[i]))
            {
                return false;
            }

            rest = rest[piece[i].Length..];
        }

        text = rest;
        return true;
    }

    /// <summary>Removes the text up to the end of the piece's first match.</summary>
    private static bool TryFind(ref ReadOnlySpan<byte> text, byte[][] piece, CancellationToken ct)
    {
        for (var at = text.IndexOf(piece[0]); at >= 0; at = text.IndexOf(piece[0]))
        {
            text = text[at..];
            if (TrySkip(ref text, piece))
            {
                return true;
            }

            ct.ThrowIfCancellationRequested();
            text = text[1..];
        }

        return false;
    }

    private bool TryTrimLastPiece(ref ReadOnlySpan<byte> text)
    {
        var start = text.Length;
        for (var i = 0; i < _lastPieceLength && start > 0; i++)
        {
            Rune.DecodeLastFromUtf8(text[..start], out _, out var width);
            start -= width;
        }

        var end = text[start..];
        text = text[..start];
        return TrySkip(ref end, _pieces[^1]);
    }
}
