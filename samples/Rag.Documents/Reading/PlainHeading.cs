using System.Text.RegularExpressions;

namespace MiniMilvus.Rag.Reading;

/// <summary>Tells the headings of plain text: they have no mark but how they stand above a text.</summary>
internal static partial class PlainHeading
{
    private const int CharsMax = 80;
    private const int WordsMax = 8;
    private const int TextMin = 50;
    private const int ListMin = 2;

    /// <summary>Adds the heading that begins at a line; returns how many lines it took, 0 where there is none.</summary>
    public static int AddTo(DocumentBuilder document, string[] lines, int at)
    {
        var line = lines[at].Trim();
        var next = at + 1 < lines.Length ? lines[at + 1].Trim() : "";
        var begins = at == 0 || string.IsNullOrWhiteSpace(lines[at - 1]);
        if (Ruler().IsMatch(next) && line.Length <= CharsMax && begins)
        {
            document.AddHeading(line, next[0] == '=' ? 1 : 2, line: at + 1);
            return 2;
        }
        if (begins && IsNumbered(lines, at))
        {
            document.AddHeading(line, 3, line: at + 1);
            return 1;
        }
        if (line.Length > CharsMax || Contact().IsMatch(line) || Lines.Bullet(line) is not null || Lines.BeginsMessage(line))
        {
            return 0;
        }
        var isCapital = line.Length > 3 && line.Any(char.IsLetter) && !line.Any(c => char.IsLower(c) || char.IsDigit(c));
        var isHeading = isCapital || (begins && IsTitle(line, isFirst: document.IsEmpty) && IsAboveText(lines, at))
            || (line[^1] is ':' or '?' && next.Length > 0 && !IsQuestion(next));
        if (isHeading)
        {
            document.AddHeading(line.TrimEnd(':'), isCapital ? 2 : line[^1] == '?' ? 6 : 3, line: at + 1);
        }
        return isHeading ? 1 : 0;
    }

    public static bool IsRuler(string line) => Ruler().IsMatch(line);

    public static bool IsQuestion(string line) => Question().IsMatch(line);

    /// <summary>"Opening hours" or "What to do in winter"; "Bins go out on Tuesday" and "Wifi: sunflower42" are notes.</summary>
    private static bool IsTitle(string line, bool isFirst) =>
        char.IsLetterOrDigit(line[0]) && !".,;!".Contains(line[^1], StringComparison.Ordinal)
        && (isFirst || !line.Contains(": ", StringComparison.Ordinal))
        && (line.Split(' ').Length <= WordsMax || line[^1] == '?' || Asks().IsMatch(line));

    /// <summary>
    /// Right above a text that is much longer, a list or labels, or apart from a text of several lines. Short notes stand in a row.
    /// </summary>
    private static bool IsAboveText(string[] lines, int at)
    {
        var line = lines[at].Trim();
        if (at + 1 < lines.Length && !string.IsNullOrWhiteSpace(lines[at + 1]))
        {
            return (line.Length <= CharsMax / 2 && lines[at + 1].Trim().Length > Math.Max(2 * line.Length, TextMin))
                || (!Lines.HasLabel(line) && IsAboveList(lines, at));
        }
        var next = Array.FindIndex(lines, at + 1, l => !string.IsNullOrWhiteSpace(l));
        return next >= 0 && (lines[next].Trim().Length > Math.Max(2 * line.Length, TextMin)
            || (lines[next].TrimEnd()[^1] is '.' or '!' or '?' && (line[^1] == '?' || IsShort(line)))
            || (next + 1 < lines.Length && !string.IsNullOrWhiteSpace(lines[next + 1])));
    }

    private static bool IsAboveList(string[] lines, int at)
    {
        var items = lines.Skip(at + 1).Take(ListMin).Select(l => l.Trim()).ToList();
        return items.Count == ListMin && (items.TrueForAll(l => Lines.Bullet(l) is not null) || items.TrueForAll(Lines.HasLabel));
    }

    private static bool IsShort(string line) => line.Split(' ').Length <= 4 && !line.Contains(": ", StringComparison.Ordinal);

    /// <summary>"3. Hangar" or "§ 3 Rent" above a text. Where another number comes before or after, they are a list.</summary>
    private static bool IsNumbered(string[] lines, int at)
    {
        if (!NumberedTitle().IsMatch(lines[at].Trim()))
        {
            return false;
        }
        var before = at == 0 ? -1 : Array.FindLastIndex(lines, at - 1, l => !string.IsNullOrWhiteSpace(l));
        var after = Array.FindIndex(lines, at + 1, l => !string.IsNullOrWhiteSpace(l));
        return after >= 0 && !Number().IsMatch(lines[after]) && (before < 0 || !Number().IsMatch(lines[before]));
    }

    [GeneratedRegex(@"^\s*([=_*~-])\1{2,}\s*$")]
    private static partial Regex Ruler();

    [GeneratedRegex(@"^(§\s*\d{1,2}|\d{1,2}(\.\d{1,2})*[.)]|\d{1,2}(\.\d{1,2})+)\s+\p{Lu}[^.;!?]{2,60}$")]
    private static partial Regex NumberedTitle();

    [GeneratedRegex(@"^\s*\(?\d{1,2}(\.\d{1,2})*[.)]\s")]
    private static partial Regex Number();

    [GeneratedRegex(@"^(how|what|when|where|who|why|which|if|wie|was|wann|wo|wer|warum|welche)\b", RegexOptions.IgnoreCase)]
    private static partial Regex Asks();

    [GeneratedRegex(@"^[QF]\d*[:.]\s+", RegexOptions.IgnoreCase)]
    private static partial Regex Question();

    [GeneratedRegex(@"@|https?://|www\.|\d{3}[\s/-]?\d{3}")]
    private static partial Regex Contact();
}
