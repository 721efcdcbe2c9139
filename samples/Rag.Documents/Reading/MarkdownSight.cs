using System.Globalization;
using System.Text;
using AngleSharp.Dom;
using AngleSharp.Html.Parser;
using Markdig.Syntax;
using Markdig.Syntax.Inlines;

namespace MiniMilvus.Rag.Reading;

/// <summary>
/// Finds the Markdown that stands inside a hidden HTML element. Markdig does not pair start and end tags, so the HTML parser gets all
/// tags of the document, with a numbered comment in place of everything else.
/// </summary>
internal static class MarkdownSight
{
    private const string Prefix = "markdown ";

    private static readonly object HiddenKey = new();

    public static bool IsHidden(MarkdownObject? part) => part?.ContainsData(HiddenKey) == true;

    /// <summary>Marks the text if the part that it comes from is hidden.</summary>
    public static string Marked(MarkdownObject? part, string text) => IsHidden(part) ? HiddenText.Mark(text) : text;

    /// <summary>Records the result in the syntax tree, for <see cref="IsHidden"/>.</summary>
    public static void FindHidden(MarkdownDocument document)
    {
        if (!document.Descendants().Any(part => part is HtmlBlock or HtmlInline))
        {
            return;
        }
        var parts = new List<MarkdownObject>();
        var html = new StringBuilder("<body>");
        foreach (var block in document.Descendants<LeafBlock>())
        {
            AddPlaceholder(block);
            if (block is HtmlBlock)
            {
                html.Append(block.Lines.ToString());
            }
            else if (block.Inline is { } inlines)
            {
                AddParagraph(inlines);
            }
        }
        foreach (var comment in new HtmlParser().ParseDocument(html.ToString()).Descendants<IComment>().Where(HtmlSight.IsHidden))
        {
            if (comment.Data.StartsWith(Prefix, StringComparison.Ordinal)
                && int.TryParse(comment.Data.AsSpan(Prefix.Length), CultureInfo.InvariantCulture, out var index))
            {
                parts.ElementAtOrDefault(index)?.SetData(HiddenKey, true);
            }
        }

        void AddParagraph(ContainerInline inlines)
        {
            html.Append("<p>");
            foreach (var inline in inlines.Descendants<Inline>())
            {
                AddPlaceholder(inline);
                html.Append((inline as HtmlInline)?.Tag);
            }
            html.Append("</p>");
        }

        void AddPlaceholder(MarkdownObject part)
        {
            html.Append(CultureInfo.InvariantCulture, $"<!--{Prefix}{parts.Count}-->");
            parts.Add(part);
        }
    }
}
