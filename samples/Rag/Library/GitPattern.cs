using System.Text;

namespace MiniMilvus.Rag.Library;

/// <summary>A line of an ignore file, as in gitignore(5). Git matches bytes, so patterns and paths hold one byte per character.</summary>
internal sealed record GitPattern(string Glob, bool IsNegated, bool IsForFolders, bool IsAnchored)
{
    /// <summary>A failure also says which earlier star may still help, which prevents exponential backtracking.</summary>
    private enum Outcome
    {
        Match,
        RetryAnyStar,
        RetryDoubleStar,
        Impossible,
    }

    public static string BytesOf(string text) => Ascii.IsValid(text) ? text : Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(text));

    /// <returns>Null for a comment or a blank line.</returns>
    public static GitPattern? Parse(string line)
    {
        line = line.EndsWith('\r') ? line[..^1] : line;
        var glob = line.TrimEnd(' ');
        glob += glob != line && (glob.Length - glob.TrimEnd('\\').Length) % 2 == 1 ? " " : "";
        if (glob is "" or ['#', ..])
        {
            return null;
        }
        var (isNegated, isForFolders) = (glob[0] == '!', glob[^1] == '/');
        glob = glob[(isNegated ? 1 : 0)..^(isForFolders ? 1 : 0)];
        return new(glob.StartsWith('/') ? glob[1..] : glob, isNegated, isForFolders, glob.Contains('/', StringComparison.Ordinal));
    }

    /// <param name="path">Relative to the folder of the rules.</param>
    public bool Matches(ReadOnlySpan<char> path, bool isFolder, bool ignoresCase) =>
        (isFolder || !IsForFolders) && Match(0, IsAnchored ? path : path[(path.LastIndexOf('/') + 1)..], ignoresCase) == Outcome.Match;

    private Outcome Match(int at, ReadOnlySpan<char> text, bool ignoresCase)
    {
        for (; at < Glob.Length; at++, text = text[1..])
        {
            if (Glob[at] == '*')
            {
                return MatchStars(at, text, ignoresCase);
            }
            if (text.IsEmpty)
            {
                return Outcome.Impossible;
            }
            var c = Fold(text[0], ignoresCase);
            var isMatch = Glob[at] switch
            {
                '?' => c != '/',
                '[' => MatchSet(ref at, c, ignoresCase) && c != '/',
                '\\' => ++at < Glob.Length && Glob[at] == c,
                var literal => Fold(literal, ignoresCase) == c,
            };
            if (!isMatch)
            {
                return Outcome.RetryAnyStar;
            }
        }
        return text.IsEmpty ? Outcome.Match : Outcome.RetryAnyStar;
    }

    private Outcome MatchStars(int at, ReadOnlySpan<char> text, bool ignoresCase)
    {
        var rest = Glob.AsSpan(at).TrimStart('*');
        var next = Glob.Length - rest.Length;
        // Git strips a pattern's literal prefix first, so stars directly after it count as leading.
        var crossesFolders = next - at > 1 && rest is [] or ['/', ..] or ['\\', '/', ..]
            && (Glob.AsSpan().IndexOfAny(@"*?[\") == at || Glob[at - 1] == '/');
        if (crossesFolders && rest is ['/', ..] && Match(next + 1, text, ignoresCase)
            is (Outcome.Match or Outcome.Impossible) and var direct)
        {
            return direct;
        }
        for (var skipped = 0; skipped <= text.Length; skipped++)
        {
            var outcome = Match(next, text[skipped..], ignoresCase);
            if (outcome is Outcome.Match or Outcome.Impossible)
            {
                return outcome;
            }
            if (!crossesFolders && (outcome == Outcome.RetryDoubleStar || text[skipped..] is ['/', ..]))
            {
                return Outcome.RetryDoubleStar;
            }
        }
        return Outcome.Impossible;
    }

    /// <summary>Advances from the opening to the closing bracket. A malformed set matches nothing.</summary>
    private bool MatchSet(ref int at, char c, bool ignoresCase)
    {
        var isNegated = Glob.AsSpan(at + 1) is ['!' or '^', ..];
        var upper = ignoresCase && char.IsAsciiLetterLower(c) ? char.ToUpperInvariant(c) : c;
        var (isMember, previous) = (false, (char?)null);
        for (var first = at += isNegated ? 2 : 1; at < Glob.Length && (at == first || Glob[at] != ']'); at++)
        {
            var rest = Glob.AsSpan(at);
            if (rest[..(rest.IndexOf(']') + 1)] is ['[', ':', .. var name, ':', ']'])
            {
                if ((IsInClass(name, c) | IsInClass(name, upper)) is not { } isInClass)
                {
                    return false;
                }
                (isMember, previous, at) = (isMember || isInClass, null, at + name.Length + 3);
            }
            else if (previous is { } low && rest is ['-', not ']', ..])
            {
                var high = Glob[at += rest is [_, '\\', _, ..] ? 2 : 1];
                (isMember, previous) = (isMember || (c >= low && c <= high) || (upper >= low && upper <= high), null);
            }
            else
            {
                previous = Glob[at += rest is ['\\', _, ..] ? 1 : 0];
                isMember |= previous == c;
            }
        }
        return at < Glob.Length && isMember != isNegated;
    }

    private static bool? IsInClass(ReadOnlySpan<char> name, char c) => name switch
    {
        "alnum" => char.IsAsciiLetterOrDigit(c),
        "alpha" => char.IsAsciiLetter(c),
        "blank" => c is ' ' or '\t',
        "cntrl" => c is < ' ' or '\x7f',
        "digit" => char.IsAsciiDigit(c),
        "graph" => c is > ' ' and <= '~',
        "lower" => char.IsAsciiLetterLower(c),
        "print" => c is >= ' ' and <= '~',
        "punct" => c is > ' ' and <= '~' && !char.IsAsciiLetterOrDigit(c),
        "space" => c is ' ' or '\t' or '\n' or '\r',
        "upper" => char.IsAsciiLetterUpper(c),
        "xdigit" => char.IsAsciiHexDigit(c),
        _ => null,
    };

    private static char Fold(char c, bool ignoresCase) => ignoresCase && char.IsAsciiLetterUpper(c) ? char.ToLowerInvariant(c) : c;
}
