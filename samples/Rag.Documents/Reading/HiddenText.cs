using System.Text.RegularExpressions;

namespace MiniMilvus.Rag.Reading;

/// <summary>
/// Carries the ranges of hidden text from a reader to <see cref="DocumentBuilder"/>, which puts them into blocks of their own. The marks
/// are noncharacters, which Unicode reserves for such internal use.
/// </summary>
internal static partial class HiddenText
{
    private const string Open = "\uFDD0";
    private const string Close = "\uFDD1";

    public static string Mark(string text) => string.IsNullOrWhiteSpace(text) ? text : Open + Revealed(text) + Close;

    public static bool IsIn(string text) => Marked().IsMatch(text);

    /// <summary>The text without its hidden parts.</summary>
    public static string Displayed(string text) => Marked().Replace(text, "");

    /// <summary>The text with its hidden parts. A space keeps a hidden 4 and a visible 9 from reading as 49.</summary>
    public static string Revealed(string text)
    {
        var joined = text.Replace(Close + Open, "", StringComparison.Ordinal);
        return Marked().Replace(InsideWord().Replace(joined, "$0 "), "$1");
    }

    [GeneratedRegex($"{Open}([^{Open}{Close}]*){Close}")]
    private static partial Regex Marked();

    [GeneratedRegex($@"(?<=\w)[{Open}{Close}](?=\w)")]
    private static partial Regex InsideWord();
}
