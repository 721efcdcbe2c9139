using System.Text.RegularExpressions;

namespace MiniMilvus.Rag.Reading;

/// <summary>What a line's beginning and end say, in texts whose lines were wrapped.</summary>
internal static partial class Lines
{
    private const char SoftHyphen = '\u00AD';

    /// <returns>Null for a line that begins no list item.</returns>
    public static string? Bullet(string line) => ListMark().Match(line) is { Success: true } mark ? mark.Value : null;

    /// <summary>Removes a bullet, but neither the number of an item nor what may be the sign of a number: "- 5 °C".</summary>
    public static string WithoutBullet(string line) => Bullet(line) is [var mark, ..] bullet && !char.IsLetterOrDigit(mark) && mark != '('
        && !(mark is '+' or '-' or '–' && char.IsDigit(line.ElementAtOrDefault(bullet.Length))) ? line[bullet.Length..] : line;

    /// <summary>Whether a line begins a list item, and not the rest of a date: "… endet am", "3. Mai um 18 Uhr".</summary>
    public static bool BeginsItem(string line, string above) =>
        Bullet(line) is not null && !(BeforeDate().IsMatch(above) && Date().IsMatch(line));

    /// <summary>Whether a line begins a message of a chat or an entry of a log, with its time.</summary>
    public static bool BeginsMessage(string line) => Stamp().IsMatch(line);

    /// <summary>Whether a line begins with a name for what it says: "Light: full sun".</summary>
    public static bool HasLabel(string line) => Label().IsMatch(line);

    /// <summary>Whether a word is hyphenated across two lines. "Vor- und Nachteile" is not one word.</summary>
    public static bool IsHyphenated(string above, string below) => Divided().IsMatch(above) && below.Length > 0 && char.IsLower(below[0])
        && (above[^1] == SoftHyphen || !Conjunction().IsMatch(below));

    [GeneratedRegex(@"^([•▪●◦‣·*–+-]|\(?\d{1,2}[.)]|\(?[a-z]\))\s+")]
    private static partial Regex ListMark();

    [GeneratedRegex(
        @"^\u200E?(\[?(\d{4}-\d\d-\d\d|\d{1,2}([./-])\d{1,2}\3\d{2,4}),?[ T]\d{1,2}[:.]\d\d([:.]\d\d)?|\[\d{1,2}:\d\d(:\d\d)?)"
        + @"(\s?[AaPp][Mm])?\]?\s")]
    private static partial Regex Stamp();

    [GeneratedRegex(@"^\p{Lu}[\p{L}'’/-]*( [\p{L}'’/&-]+){0,3}: ")]
    private static partial Regex Label();

    [GeneratedRegex(@"\b(am|vom|zum|bis|ab|seit|der|den|dem|des)$")]
    private static partial Regex BeforeDate();

    [GeneratedRegex(@"^\d{1,2}\.\s+(Januar|Februar|März|April|Mai|Juni|Juli|August|September|Oktober|November|Dezember)\b")]
    private static partial Regex Date();

    [GeneratedRegex(@"\p{L}[-\u00AD]$")]
    private static partial Regex Divided();

    [GeneratedRegex(@"^(und|oder|bzw|sowie|and|or|to|bis|in|out|up|off|of)\b")]
    private static partial Regex Conjunction();
}
