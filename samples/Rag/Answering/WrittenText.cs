using System.Globalization;
using System.Text.RegularExpressions;

namespace MiniMilvus.Rag.Answering;

/// <summary>Interprets a language model's output, which may be incomplete.</summary>
internal static partial class WrittenText
{
    private const string Unknown = "i don't know";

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

    [GeneratedRegex(@" ?\[(?:([0-9]{1,3})(?:, ?|(?=\])))+\]")]
    private static partial Regex Citation();
}
