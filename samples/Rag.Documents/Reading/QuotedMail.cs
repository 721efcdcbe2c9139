using System.Text.RegularExpressions;

namespace MiniMilvus.Rag.Reading;

/// <summary>Mails that answer others repeat them below, with a mark before each line: "> > See you on Friday."</summary>
internal static partial class QuotedMail
{
    private const int LinesMin = 2;

    /// <summary>The lines without these marks. A single one may be a sign: "> 5 kg".</summary>
    public static string[] Unmark(string[] lines) =>
        lines.Count(l => Marks().IsMatch(l)) < LinesMin ? lines : [.. lines.Select(l => Marks().Replace(l, ""))];

    [GeneratedRegex(@"^\s*(>\s?)+")]
    private static partial Regex Marks();
}
