using System.Collections.Frozen;
using System.Text.RegularExpressions;
using AngleSharp.Dom;
using AngleSharp.Svg.Dom;

namespace MiniMilvus.Rag.Reading;

/// <summary>
/// Selects the text of a web page: all but navigation, struck text and the elements that HTML never displays. Text that an attribute
/// hides is kept and marked, because a script may reveal it. Style sheets are ignored, because their rules depend on the screen.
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

    /// <summary>Whether an attribute of an enclosing element hides the node. Only <c>visibility</c> can be undone further inside.</summary>
    public static bool IsHidden(INode node)
    {
        string? visibility = null;
        for (var element = node as IElement ?? node.ParentElement; element is not null; element = element.ParentElement)
        {
            var display = Declared(element, "display");
            if (display == "NONE" || (display is null && element.HasAttribute("hidden")))
            {
                return true;
            }
            visibility ??= Declared(element, "visibility");
        }
        return visibility is "HIDDEN" or "COLLAPSE";
    }

    /// <summary>Marks the text if the node that it comes from is hidden.</summary>
    public static string Marked(INode node, string text) => IsHidden(node) ? HiddenText.Mark(text) : text;

    public static bool IsRaised(IElement element) => element.LocalName == "sup" || HasStyle(element, "vertical-align:super")
        || element is { ParentElement.LocalName: "msup", PreviousElementSibling: not null };

    public static string TextOf(IElement element, string lineBreak = " ") => string.Concat(element.ChildNodes.Select(node => node switch
    {
        IText text => Marked(text, text.Data.ReplaceLineEndings(lineBreak)),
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

    /// <summary>The keyword, in upper case, that the element's own style gives a property. SVG also has an attribute for each.</summary>
    private static string? Declared(IElement element, string property)
    {
        var declaration = element.GetAttribute("style") is { } style
            ? Declaration().Matches(style).LastOrDefault(m => m.Groups[1].Value.Equals(property, StringComparison.OrdinalIgnoreCase))
            : null;
        var attribute = element is ISvgElement ? element.GetAttribute(property) : null;
        return (declaration?.Groups[2].Value ?? attribute)?.ToUpperInvariant();
    }

    private static bool HasStyle(IElement element, string style) => element.GetAttribute("style")
        ?.Replace(" ", "", StringComparison.Ordinal).Contains(style, StringComparison.OrdinalIgnoreCase) == true;

    [GeneratedRegex(@"(?<![\w-])([\w-]+)\s*:\s*([\w-]+)")]
    private static partial Regex Declaration();

    [GeneratedRegex(@"(?<![\w-])text-decoration(-line)?\s*:[^;]*", RegexOptions.IgnoreCase)]
    private static partial Regex TextDecoration();

    [GeneratedRegex(@"(?<![a-z])(nav|navi|navbar|navigation|breadcrumbs?|toc|toctree)(?![a-z])", RegexOptions.IgnoreCase)]
    private static partial Regex MenuName();
}
