using System.Collections.Frozen;
using System.Text.RegularExpressions;
using AngleSharp.Dom;

namespace MiniMilvus.Rag.Reading;

/// <summary>What a reader can see of a web page, also after a click on a question or a tab; its menus are left out.</summary>
internal sealed partial class HtmlSight
{
    private static readonly FrozenSet<string> Unseen = new[]
    {
        "SCRIPT", "STYLE", "NOSCRIPT", "TEMPLATE", "SVG", "NAV", "HEAD", "IFRAME", "OBJECT", "SELECT", "BUTTON", "DIALOG", "DEL", "S",
        "STRIKE",
    }.ToFrozenSet();

    private static readonly FrozenSet<string> Blocks = new[]
    {
        "ADDRESS", "ARTICLE", "ASIDE", "BLOCKQUOTE", "BODY", "CAPTION", "CENTER", "DD", "DETAILS", "DIV", "DL", "DT", "FIELDSET",
        "FIGCAPTION", "FIGURE", "FOOTER", "FORM", "H1", "H2", "H3", "H4", "H5", "H6", "HEADER", "HR", "LEGEND", "LI", "MAIN", "OL", "P",
        "PRE", "SECTION", "SUMMARY", "TABLE", "TBODY", "TD", "TFOOT", "TH", "THEAD", "TR", "UL",
    }.ToFrozenSet();

    private static readonly string[] Opening = ["aria-controls", "data-bs-target", "data-target"];

    private readonly HashSet<IElement> _openers, _hiddenBySheet;
    private readonly HashSet<string> _opened;

    public HtmlSight(IParentNode page, Func<string, string?>? readLinked)
    {
        _hiddenBySheet = HtmlStyles.HiddenIn(page, readLinked);
        _openers = [.. page.QuerySelectorAll(string.Join(", ", Opening.Select(name => $"[{name}]")))
            .Where(e => e.Closest("nav, header") is null)];
        _opened = [.. _openers.SelectMany(Targets)];
    }

    /// <summary>A script may reveal such text, and this reader runs none.</summary>
    public string? Warning => _hiddenBySheet.Any(e => IsUnseen(e) && e.TextContent.Any(char.IsLetterOrDigit)
        && !Unseen.Contains(e.TagName) && !e.GetAncestors().OfType<IElement>().Any(IsUnseen))
        ? "text that a style sheet hides or strikes is left out" : null;

    public static bool IsBlock(IElement element) => Blocks.Contains(element.TagName);

    public bool IsUnseen(IElement element) =>
        (Unseen.Contains(element.TagName.ToUpperInvariant()) && !_openers.Contains(element))
        || element.GetAttribute("role") == "navigation" || IsMenu(element) || (IsHidden(element) && !_opened.Contains(element.Id ?? ""));

    public static bool IsRaised(IElement element) => element.LocalName == "sup" || HasStyle(element, "vertical-align:super")
        || element is { ParentElement.LocalName: "msup", PreviousElementSibling: not null };

    public string TextOf(IElement element, string lineBreak = " ") => string.Concat(element.ChildNodes.Select(node => node switch
    {
        IText text => text.Data.ReplaceLineEndings(lineBreak),
        IElement child when IsUnseen(child) => "",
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

    private bool IsHidden(IElement element) =>
        element.HasAttribute("hidden") || element.GetAttribute("role") is "dialog" or "alertdialog"
        || HtmlStyles.Hides(element.GetAttribute("style")) || _hiddenBySheet.Contains(element);

    private static bool HasStyle(IElement element, string style) => element.GetAttribute("style")
        ?.Replace(" ", "", StringComparison.Ordinal).Contains(style, StringComparison.OrdinalIgnoreCase) == true;

    private static IEnumerable<string> Targets(IElement opener) =>
        Opening.SelectMany(name => (opener.GetAttribute(name) ?? "").Split(' '))
            .Select(id => id.TrimStart('#')).Where(id => id.Length > 0);

    [GeneratedRegex(@"(?<![a-z])(nav|navi|navbar|navigation|breadcrumbs?|toc|toctree)(?![a-z])", RegexOptions.IgnoreCase)]
    private static partial Regex MenuName();
}
