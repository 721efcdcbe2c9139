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

    /// <summary>Whether the text is the exact reply that the prompt asks for if the passages hold no answer.</summary>
    public static bool IsRefusal(string text) => Normalized(text) == Unknown;

    /// <summary>Whether further output may turn the text into that reply.</summary>
    public static bool MayBeRefusal(string text) => Unknown.StartsWith(Normalized(text), StringComparison.Ordinal);

    public static IEnumerable<int> CitationsIn(string text) => Citation().Matches(text).SelectMany(citation => citation.Groups[1].Captures)
        .Select(number => int.Parse(number.ValueSpan, CultureInfo.InvariantCulture));

    public static string WithoutCitations(string text) => Citation().Replace(text, "");

    public static string Cut(string text, int charsMax) =>
        text.Length <= charsMax ? text : text[..(char.IsHighSurrogate(text[charsMax - 1]) ? charsMax - 1 : charsMax)];

    private static string Normalized(string text) => text.ToLowerInvariant().Replace('’', '\'').Trim('*', '_', '"', '“', '”', '.', ' ');

    [GeneratedRegex(@"</(think|thinking|reasoning)>", RegexOptions.RightToLeft)]
    private static partial Regex ReasoningEnd();

    // The tag may be incomplete.
    [GeneratedRegex(@"^<((think|thinking|reasoning)>|[a-z]{0,9}$)")]
    private static partial Regex ReasoningStart();

    [GeneratedRegex(@" ?\[(?:([0-9]{1,3})(?:, ?|(?=\])))+\]")]
    private static partial Regex Citation();
}
