using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Markdig;
using Markdig.Extensions.EmphasisExtras;
using Markdig.Extensions.Tables;
using Markdig.Extensions.Yaml;
using Markdig.Syntax;
using Markdig.Syntax.Inlines;

namespace MiniMilvus.Rag.Reading;

/// <summary>Reads Markdown. The clean text is the front matter and the rendered text.</summary>
internal static partial class MarkdownReader
{
    private static readonly MarkdownPipeline Pipeline = new MarkdownPipelineBuilder()
        .UsePipeTables().UseGridTables().UseYamlFrontMatter().UseEmphasisExtras(EmphasisExtraOptions.Strikethrough)
        .UseDefinitionLists().UseAutoLinks().Build();

    public static DocumentView Read(string name, SourceText source)
    {
        MarkdownDocument blocks;
        try
        {
            blocks = Markdown.Parse(source.Normalized, Pipeline);
        }
        catch (ArgumentException)
        {
            // Markdig rejects deep nesting and very large tables.
            return PlainTextReader.Read(name, source);
        }
        MarkdownSight.FindHidden(blocks);
        var document = new DocumentBuilder(name, source);
        var yaml = blocks.OfType<YamlFrontMatterBlock>().FirstOrDefault()?.Lines.ToString() ?? "";
        var properties = FrontMatter.AddTo(document, yaml, line: 2);
        foreach (var block in blocks)
        {
            Add(document, block, TextBlockKind.Paragraph);
        }
        var tags = blocks.Descendants<ParagraphBlock>().SelectMany(paragraph => TagsIn(paragraph.Inline)).Distinct().ToList();
        if (tags.Count > 0)
        {
            properties["tags"] = [.. properties.GetValueOrDefault("tags", []).Union(tags)];
        }
        return document.Build() with { Properties = properties };
    }

    private static void Add(DocumentBuilder document, Block block, TextBlockKind kind, string number = "")
    {
        var line = block.Line + 1;
        switch (block)
        {
            case YamlFrontMatterBlock or LinkReferenceDefinitionGroup or ThematicBreakBlock:
                break;
            case HeadingBlock heading:
                document.AddHeading(Text(heading.Inline), heading.Level, line: line);
                break;
            case HtmlBlock html:
                var hiding = MarkdownSight.IsHidden(html) ? "<div hidden>" : "";
                HtmlReader.AddTo(document, hiding + html.Lines.ToString(), kind, line);
                break;
            case CodeBlock code:
                document.StartAtLine(line);
                var lines = MarkdownSight.Marked(code, code.Lines.ToString());
                document.Add(TextBlockKind.Code, lines, line: code is FencedCodeBlock ? line + 1 : line);
                break;
            case Table table:
                var rows = table.OfType<Markdig.Extensions.Tables.TableRow>()
                    .Select(r => (r.IsHeader, Row: new TableRow([.. r.OfType<TableCell>().Select(Text)], r.Line + 1))).ToList();
                document.StartAtLine(line);
                // Markdown requires a header row, so tables without one leave it empty.
                TableRows.AddTo(
                    document, [.. rows.Select(r => r.Row)],
                    rows.Exists(r => r.IsHeader && r.Row.Filled > 0) ? TableShape.NamedColumns : TableShape.Unknown);
                break;
            case LeafBlock { Inline: { } inline }:
                // Authors use an entirely bold line as a heading.
                if (kind == TextBlockKind.Paragraph && IsBold(inline))
                {
                    document.AddHeading(Text(inline), 6, line: line);
                    break;
                }
                document.Add(kind, MarkdownSight.Marked(block, number) + Text(inline), line: line);
                break;
            case ContainerBlock container:
                var inner = container is ListItemBlock ? TextBlockKind.ListItem : kind;
                foreach (var child in container)
                {
                    Add(document, child, inner, child == container[0] ? NumberOf(container) : "");
                }
                break;
        }
    }

    // "8. November" at the beginning of a line is a list item to the parser, and a date to its reader.
    private static string NumberOf(ContainerBlock block) =>
        block is ListItemBlock { Parent: ListBlock { IsOrdered: true }, Order: var order }
            ? string.Create(CultureInfo.InvariantCulture, $"{order}. ")
            : "";

    /// <summary>Tags such as <c>#tax</c> in running text, but not in code or links.</summary>
    private static IEnumerable<string> TagsIn(ContainerInline? inline) =>
        Tag().Matches(string.Concat(inline?.Select(part => part is LiteralInline or EmphasisInline ? Text(part) : " ") ?? []))
            .Select(tag => tag.Groups[1].Value).Where(tag => tag.Any(char.IsLetter));

    [GeneratedRegex(@"(?<!\S)#([\w/-]+)")]
    private static partial Regex Tag();

    private static string Text(TableCell cell) => string.Join(' ', cell.Descendants<LeafBlock>().Select(b => Text(b.Inline)));

    private static bool IsBold(ContainerInline inline) =>
        inline.FirstChild is EmphasisInline { DelimiterCount: >= 2, DelimiterChar: '*' or '_' } only && only == inline.LastChild
        && Text(only).Length <= 120;

    private static string Text(Inline? inline)
    {
        var text = new StringBuilder();
        Append(text, inline);
        return text.ToString();
    }

    private static void Append(StringBuilder text, Inline? inline)
    {
        switch (inline)
        {
            case LiteralInline literal:
                text.Append(MarkdownSight.Marked(literal, literal.Content.ToString()));
                break;
            case CodeInline code:
                text.Append(MarkdownSight.Marked(code, code.Content));
                break;
            case LineBreakInline:
                text.Append('\n');
                break;
            case HtmlEntityInline entity:
                text.Append(MarkdownSight.Marked(entity, entity.Transcoded.ToString()));
                break;
            case AutolinkInline link:
                text.Append(MarkdownSight.Marked(link, link.Url));
                break;
            case HtmlInline { Tag: var tag } when tag.StartsWith("<br", StringComparison.OrdinalIgnoreCase):
                text.Append(' ');
                break;
            case EmphasisInline { DelimiterChar: '~', DelimiterCount: 2 }: // struck out
                break;
            case ContainerInline container:
                var (start, tagEnd) = (text.Length, -1);
                // The asterisks of 2*3*4 are operators.
                var isProduct = container is EmphasisInline { DelimiterChar: '*' } && start > 0 && char.IsDigit(text[^1]);
                var mark = isProduct ? new string('*', ((EmphasisInline)container).DelimiterCount) : "";
                text.Append(MarkdownSight.Marked(container, mark));
                foreach (var child in container)
                {
                    Append(text, child);
                    var html = (child as HtmlInline)?.Tag.ToUpperInvariant().TrimEnd('>').Split(' ')[0];
                    tagEnd = html is "<SUP" or "<DEL" or "<S" or "<STRIKE" ? text.Length : tagEnd;
                    if (tagEnd >= 0 && html is "</SUP" or "</DEL" or "</S" or "</STRIKE")
                    {
                        var inner = text.ToString(tagEnd, text.Length - tagEnd);
                        text.Remove(tagEnd, inner.Length).Append(html == "</SUP" ? TidyText.Superscript(inner) : "");
                    }
                }
                text.Append(MarkdownSight.Marked(container, mark));
                if (container is LinkInline { Url: { } url } && ContactAddress.In(url) is { } address
                    && !text.ToString(start, text.Length - start).Contains(address, StringComparison.OrdinalIgnoreCase))
                {
                    text.Append(MarkdownSight.Marked(container, $" ({address})"));
                }
                break;
        }
    }
}
