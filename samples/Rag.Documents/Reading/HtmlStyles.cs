using System.Text.RegularExpressions;
using AngleSharp.Css.Dom;
using AngleSharp.Css.Parser;
using AngleSharp.Dom;

namespace MiniMilvus.Rag.Reading;

/// <summary>
/// Finds the elements that a page's style sheets hide or strike. A rule does not count if another one shows the same subject again, as
/// <c>.open .answer</c> does for <c>.answer</c>, because a click or another screen then reveals the text.
/// </summary>
internal static partial class HtmlStyles
{
    /// <param name="readLinked">Returns the style sheet at a relative address, if it is available.</param>
    public static HashSet<IElement> HiddenIn(IParentNode page, Func<string, string?>? readLinked)
    {
        var rules = page.QuerySelectorAll("style, link[rel=stylesheet i][href]")
            .Where(sheet => sheet.GetAttribute("media") is null or "" or "all" or "screen" && sheet.Closest("noscript") is null)
            .Select(sheet => sheet.LocalName == "style" ? sheet.TextContent : readLinked?.Invoke(sheet.GetAttribute("href")!))
            .OfType<string>().SelectMany(Rules).ToList();
        var shown = rules.Where(rule => Shows().IsMatch(rule.Style) && !Hides(rule.Style))
            .SelectMany(rule => Subject(rule.Selector)).ToHashSet();
        return
        [
            .. Matching((_, style) => Strikes(style)),
            .. Matching((selector, style) => Hiding().IsMatch(style) && !shown.IsSupersetOf(Subject(selector)))
                .Where(e => !Shows().IsMatch(e.GetAttribute("style") ?? "")),
        ];

        IEnumerable<IElement> Matching(Func<string, string, bool> isWanted)
        {
            var selectors = rules.Where(rule => !rule.IsConditional && isWanted(rule.Selector, rule.Style))
                .Select(rule => rule.Selector).Distinct().Select(new CssSelectorParser().ParseSelector).OfType<ISelector>().ToList();
            return selectors.Count == 0 ? [] : page.QuerySelectorAll("body *").Where(e => selectors.Exists(s => s.Match(e, null)));
        }
    }

    public static bool Hides(string? style) => style is not null && (Hiding().IsMatch(style) || Strikes(style));

    private static bool Strikes(string style) => style.Contains("line-through", StringComparison.OrdinalIgnoreCase);

    /// <summary>One rule for each selector of a list. Pseudo-elements are skipped, because they are not part of the text.</summary>
    private static IEnumerable<(string Selector, string Style, bool IsConditional)> Rules(string sheet)
    {
        var (pieces, depth) = (Brace().Split(Comment().Replace(sheet, " ")), 0);
        for (var i = 1; i < pieces.Length; i += 2)
        {
            depth = Math.Max(0, depth + (pieces[i] == "{" ? 1 : -1));
            if (pieces[i] == "{" && pieces.ElementAtOrDefault(i + 2) == "}")
            {
                foreach (var selector in ListComma().Split(pieces[i - 1].Split(';')[^1]).Where(s => !PseudoElement().IsMatch(s)))
                {
                    yield return (selector.Trim(), pieces[i + 1], depth > 1);
                }
            }
        }
    }

    /// <summary>The classes and IDs that the styled element must have, or else its tag and attributes.</summary>
    private static string[] Subject(string selector) => selector.Split([' ', '\n', '\t', '>', '+', '~'])[^1] is var last
        && ClassOrId().Matches(last) is { Count: > 0 } names ? [.. names.Select(name => name.Value)] : [last];

    [GeneratedRegex(@"(?<![\w-])(display\s*:\s*none|visibility\s*:\s*hidden)", RegexOptions.IgnoreCase)]
    private static partial Regex Hiding();

    [GeneratedRegex(@"(?<![\w-])(display\s*:(?!\s*none)|visibility\s*:\s*visible)", RegexOptions.IgnoreCase)]
    private static partial Regex Shows();

    [GeneratedRegex(@"/\*.*?(\*/|$)|<!--|-->|<!\[CDATA\[|\]\]>", RegexOptions.Singleline)]
    private static partial Regex Comment();

    [GeneratedRegex("([{}])")]
    private static partial Regex Brace();

    [GeneratedRegex(@",(?![^(]{0,1000}\))")]
    private static partial Regex ListComma();

    [GeneratedRegex("::|:(before|after|first-l)")]
    private static partial Regex PseudoElement();

    [GeneratedRegex(@"[.#][\w-]+")]
    private static partial Regex ClassOrId();
}
