using System.Text;
using System.Text.RegularExpressions;
using AngleSharp.Dom;
using AngleSharp.Html.Dom;
using AngleSharp.Html.Parser;

namespace MiniMilvus.Rag.Reading;

/// <summary>Reads HTML. <see cref="HtmlSight"/> selects the clean text.</summary>
internal static partial class HtmlReader
{
    public static DocumentView Read(string name, byte[] bytes, bool isXhtml)
    {
        var start = Encoding.Latin1.GetString(bytes.AsSpan(0, Math.Min(bytes.Length, 2048)));
        var declared = DeclaredEncoding().Match(start) is { Success: true } match ? match.Groups[1].Value : null;
        var source = TextDecoder.DecodeVerbatim(bytes, declared);
        // An HTML parser reads <title/> or <script/> as a start tag. A comment of equal length preserves all offsets.
        var html = isXhtml ? EmptyElement().Replace(source.Verbatim, tag => "<?".PadRight(tag.Length - 1) + ">") : source.Verbatim;
        var page = new HtmlParser(new HtmlParserOptions { IsKeepingSourceReferences = true }).ParseDocument(html);
        var document = new DocumentBuilder(name, source);
        document.SetTitle(page.Title);
        AddTo(document, page, TextBlockKind.Paragraph, line: null);
        return document.Build();
    }

    public static int? Offset(IElement element) => element.SourceReference?.Position.Index;

    /// <summary>Adds HTML that is embedded in another format.</summary>
    public static void AddTo(DocumentBuilder document, string html, TextBlockKind kind, int? line) =>
        AddTo(document, new HtmlParser().ParseDocument(html), kind, line);

    private static void AddTo(DocumentBuilder document, IHtmlDocument page, TextBlockKind kind, int? line)
    {
        if (page.Body is { } body)
        {
            new Walk(document, line).Visit(body, kind);
        }
    }

    [GeneratedRegex("""(?:charset|encoding)\s*=\s*["']?([\w-]+)""", RegexOptions.IgnoreCase)]
    private static partial Regex DeclaredEncoding();

    [GeneratedRegex(@"<(?!(br|hr|link|p|t[dhr])\b)[A-Za-z][\w:]*(\s[^<>]*)?/>")]
    private static partial Regex EmptyElement();

    /// <summary>Collects inline text until a block begins or ends.</summary>
    private sealed class Walk(DocumentBuilder document, int? line)
    {
        private readonly StringBuilder _text = new();

        public void Visit(IElement element, TextBlockKind kind, int level = 0)
        {
            foreach (var node in element.ChildNodes)
            {
                switch (node)
                {
                    case IText text:
                        _text.Append(HtmlSight.Marked(text, text.Data.ReplaceLineEndings(" ")));
                        break;
                    case IElement child when HtmlSight.IsOmitted(child):
                        break;
                    case IElement { TagName: "BR" }:
                        Flush(kind, level);
                        break;
                    case IHtmlTableElement table when IsData(table):
                        Flush(kind, level);
                        HtmlTable.AddTo(document, table, line);
                        break;
                    case IElement child when HtmlSight.IsBlock(child):
                        Flush(kind, level);
                        VisitBlock(child, kind);
                        break;
                    case IElement child when HtmlSight.IsRaised(child):
                        _text.Append(TidyText.Superscript(HtmlSight.TextOf(child)));
                        break;
                    case IElement child:
                        VisitInline(child, kind, level);
                        break;
                }
            }
            if (HtmlSight.IsBlock(element))
            {
                Flush(kind, level);
            }
        }

        private void VisitBlock(IElement block, TextBlockKind kind)
        {
            document.StartAt(Offset(block));
            switch (block.TagName)
            {
                case ['H', >= '1' and <= '6' and var level]:
                    Visit(block, TextBlockKind.Heading, level - '0');
                    break;
                case "SUMMARY" or "LEGEND" or "DT":
                    Visit(block, TextBlockKind.Heading, 6);
                    break;
                case "LI":
                    Visit(block, TextBlockKind.ListItem);
                    break;
                case "PRE":
                    document.Add(TextBlockKind.Code, HtmlSight.TextOf(block, "\n"), line: line);
                    break;
                default:
                    Visit(block, kind is TextBlockKind.Heading ? TextBlockKind.Paragraph : kind);
                    break;
            }
        }

        private void VisitInline(IElement child, TextBlockKind kind, int level)
        {
            if (child is IHtmlAnchorElement or IHtmlButtonElement && child.PreviousSibling is IHtmlAnchorElement or IHtmlButtonElement)
            {
                _text.Append(' ');
            }
            var start = _text.Length;
            Visit(child, kind, level);
            if (child is IHtmlAnchorElement && ContactAddress.In(child.GetAttribute("href")) is { } address
                && start <= _text.Length
                && !_text.ToString(start, _text.Length - start).Contains(address, StringComparison.OrdinalIgnoreCase))
            {
                _text.Append(HtmlSight.Marked(child, $" ({address})"));
            }
        }

        private void Flush(TextBlockKind kind, int level)
        {
            document.Add(kind, _text.ToString(), level, line: line);
            _text.Clear();
        }

        // Old pages use tables for layout. Those contain headings or other tables, or have their columns in a single row.
        private static bool IsData(IHtmlTableElement table) => table.QuerySelector("table, h1, h2, h3, h4") is null
            && table.Rows.Count(r => r.Cells.Length > 1) > (table.QuerySelector("ul, ol, p + p") is null ? 0 : 1);
    }
}
