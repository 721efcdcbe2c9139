using System.Text.RegularExpressions;

namespace MiniMilvus.Rag.Reading;

/// <summary>Joins wrapped lines. The document's own spelling decides whether a hyphen at the end of a line belongs to the word.</summary>
internal sealed partial class PdfLineJoiner(IEnumerable<PdfLine> lines)
{
    private readonly Dictionary<string, int> _frequency = lines.SelectMany(l => WordOrPair().Matches(l.Text))
        .CountBy(m => m.Groups[1].Value, StringComparer.OrdinalIgnoreCase).ToDictionary(StringComparer.OrdinalIgnoreCase);

    /// <summary>Chinese and Japanese have no spaces between words.</summary>
    public static string JoinWords(string left, string right) => IsCjk(left[^1]) && IsCjk(right[0]) ? left + right : $"{left} {right}";

    public string Join(string above, string below)
    {
        var (last, next) = (above[(above.LastIndexOf(' ') + 1)..], below.Split(' ')[0]);
        if (BrokenUrl().IsMatch(last) && RestOfUrl().IsMatch(next))
        {
            return above + below;
        }
        if (Lines.IsHyphenated(last, below))
        {
            var (head, tail) = (LastLetters().Match(last[..^1]).Value, string.Concat(next.TakeWhile(char.IsLetter)));
            var isCompound = _frequency.GetValueOrDefault($"{head}-{tail}") > _frequency.GetValueOrDefault(head + tail);
            return (isCompound ? above : above[..^1]) + below;
        }
        return last is [.., var letter, '-'] && char.IsLetter(letter) && (char.IsUpper(next[0]) || char.IsDigit(next[0]))
            ? above + below
            : JoinWords(above, below);
    }

    private static bool IsCjk(char c) =>
        c is (>= '\u3000' and <= '\u30FF') or (>= '\u3400' and <= '\u9FFF') or (>= '\uFF00' and <= '\uFF60');

    // Matches twice in "debian-user": the pair, then "user".
    [GeneratedRegex(@"(?<!\p{L})(?=(\p{L}+(-\p{L}+)?))")]
    private static partial Regex WordOrPair();

    [GeneratedRegex(@"\p{L}+$", RegexOptions.RightToLeft)]
    private static partial Regex LastLetters();

    [GeneratedRegex(@"https?:(\S*[./_#?=-])?$")]
    private static partial Regex BrokenUrl();

    [GeneratedRegex(@"^(?!https?:)[a-z0-9/~#]\S*([._#=]\w|[/)])")]
    private static partial Regex RestOfUrl();
}
