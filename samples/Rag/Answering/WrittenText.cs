using System.Globalization;
using System.Text.RegularExpressions;

namespace MiniMilvus.Rag.Answering;

/// <summary>Interprets a language model's output, which may be incomplete.</summary>
internal static partial class WrittenText
{
    private const string Unknown = "i don't know";

    /// <summary>Removes reasoning, and control characters, which a terminal would execute.</summary>
    public static string Visible(string output)
    {
        // Some chat templates put the opening tag into the prompt, so only the closing one appears.
        var text = output[(ReasoningEnd().Match(output) is { Success: true } end ? end.Index + end.Length : 0)..].TrimStart();
        return ReasoningStart().IsMatch(text) ? "" : string.Concat(text.Where(c => c is '\n' or '\t' || !char.IsControl(c))).Trim();
    }

    /// <summary>An answer that cites a passage is no refusal, even if it admits a gap.</summary>
    public static bool IsRefusal(string text) => !Citation().IsMatch(text) && Refusal().IsMatch(Normalized(text));

    /// <summary>Whether further output may turn the text into the refusal that the prompt asks for.</summary>
    public static bool MayBeRefusal(string text) => Unknown.StartsWith(Normalized(text), StringComparison.Ordinal) || IsRefusal(text);

    public static IEnumerable<int> CitationsIn(string text) => Citation().Matches(text).SelectMany(citation => citation.Groups[1].Captures)
        .Select(number => int.Parse(number.ValueSpan, CultureInfo.InvariantCulture));

    public static string WithoutCitations(string text) => Citation().Replace(text, "");

    public static string Cut(string text, int charsMax) =>
        text.Length <= charsMax ? text : text[..(char.IsHighSurrogate(text[charsMax - 1]) ? charsMax - 1 : charsMax)];

    private static string Normalized(string text) => text.ToLowerInvariant().Replace('’', '\'').TrimStart('*', '_', '"', '“', ' ');

    [GeneratedRegex(@"</(think|thinking|reasoning)>", RegexOptions.RightToLeft)]
    private static partial Regex ReasoningEnd();

    // The tag may be incomplete.
    [GeneratedRegex(@"^<((think|thinking|reasoning)>|[a-z]{0,9}$)")]
    private static partial Regex ReasoningStart();

    [GeneratedRegex(@" ?\[(?:([0-9]{1,3})(?:, ?|(?=\])))+\]")]
    private static partial Regex Citation();

    [GeneratedRegex(
        @"^[^.]{0,60}?(\bi (don't|do not) know|\bi (can't|cannot|couldn't|could not) (answer|find|help|assist)"
        + @"|\b(passages|context|documents) (\w+ )?(don't|doesn't|do not|does not) (contain|hold|say|mention|provide|include|specify)"
        + @"|\bich weiß (es |das )?nicht|\bweiß ich nicht|\bno (lo )?sé\b|\bje ne sais pas|我不知道)")]
    private static partial Regex Refusal();
}
