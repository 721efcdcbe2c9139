using System.Collections.Frozen;
using System.Text.RegularExpressions;
using AngleSharp.Dom;

namespace MiniMilvus.Rag.Reading;

/// <summary>
/// Selects the text of a web page: all but navigation, struck text and the elements that HTML never displays. Style sheets,
/// <c>display</c> and <c>hidden</c> are ignored, because a script or another screen may reveal what they hide.
/// </summary>
internal static partial class HtmlSight
{
    private static readonly FrozenSet<string> Omitted = FrozenSet.Create(
        StringComparer.OrdinalIgnoreCase,
        "SCRIPT", "STYLE", "TEMPLATE", "HEAD", "IFRAME", "DATALIST", "TITLE", "DESC", "METADATA", "NAV", "DEL", "S", "STRIKE");

    private static readonly FrozenSet<string> Blocks = new[]
    {
        "ADDRESS", "ARTICLE", "ASIDE", "BLOCKQUOTE", "BODY", "CAPTION", "CENTER", "DD", "DETAILS", "DIV", "DL", "DT", "FIELDSET",
        "FIGCAPTION", "FIGURE", "FOOTER", "FORM", "H1", "H2", "H3", "H4", "H5", "H6", "HEADER", "HR", "LEGEND", "LI", "MAIN", "OL", "P",
        "PRE", "SECTION", "SUMMARY", "TABLE", "TBODY", "TD", "TFOOT", "TH", "THEAD", "TR", "UL", "DIALOG", "OPTION",
    }.ToFrozenSet();

    public static bool IsBlock(IElement element) => Blocks.Contains(element.TagName) || element.LocalName == "text";

    public static bool IsOmitted(IElement element) =>
        Omitted.Contains(element.TagName) || IsStruck(element) || element.GetAttribute("role") == "navigation" || IsMenu(element);

    public static bool IsRaised(IElement element) => element.LocalName == "sup" || HasStyle(element, "vertical-align:super")
        || element is { ParentElement.LocalName: "msup", PreviousElementSibling: not null };

    public static string TextOf(IElement element, string lineBreak = " ") => string.Concat(element.ChildNodes.Select(node => node switch
    {
        IText text => text.Data.ReplaceLineEndings(lineBreak),
        IElement child when IsOmitted(child) => "",
        IElement { TagName: "BR" } => lineBreak,
        IElement child when IsRaised(child) => TidyText.Superscript(TextOf(child)),
        IElement child => IsBlock(child) ? lineBreak + TextOf(child, lineBreak) + lineBreak : TextOf(child, lineBreak),
        _ => "",
    }));

    /// <summary>Old pages mark their navigation only by name. "Menu" is not such a name, because restaurants use it for content.</summary>
    private static bool IsMenu(IElement element) =>
        MenuName().IsMatch($"{element.Id} {element.ClassName}") && element.QuerySelector("a[href]") is not null
        && LettersIn(element.TextContent) == element.QuerySelectorAll("a[href]").Sum(a => LettersIn(a.TextContent));

    private static int LettersIn(string text) => text.Count(char.IsLetterOrDigit);

    private static bool IsStruck(IElement element) => element.GetAttribute("style") is { } style
        && TextDecoration().Matches(style) is [.., var last] && last.Value.Contains("line-through", StringComparison.OrdinalIgnoreCase);

    private static bool HasStyle(IElement element, string style) => element.GetAttribute("style")
        ?.Replace(" ", "", StringComparison.Ordinal).Contains(style, StringComparison.OrdinalIgnoreCase) == true;

    [GeneratedRegex(@"(?<![\w-])text-decoration(-line)?\s*:[^;]*", RegexOptions.IgnoreCase)]
    private static partial Regex TextDecoration();

    [GeneratedRegex(@"(?<![a-z])(nav|navi|navbar|navigation|breadcrumbs?|toc|toctree)(?![a-z])", RegexOptions.IgnoreCase)]
    private static partial Regex MenuName();
}
