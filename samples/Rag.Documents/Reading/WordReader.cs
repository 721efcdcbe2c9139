using System.Globalization;
using DocumentFormat.OpenXml;
using DocumentFormat.OpenXml.Packaging;
using W = DocumentFormat.OpenXml.Wordprocessing;

namespace MiniMilvus.Rag.Reading;

/// <summary>
/// Word documents (.docx): paragraphs, lists, tables and notes. Pages are those of Word's last layout, where it left its marks.
/// </summary>
internal static class WordReader
{
    public static DocumentView Read(string name, byte[] bytes)
    {
        using var word = WordprocessingDocument.Open(ZipPackage.Open(name, bytes), isEditable: false);
        var body = word.MainDocumentPart?.Document?.Body ?? throw new UnreadableFileException("damaged: a Word file without a body");
        var document = new DocumentBuilder(name);
        var texts = word.MainDocumentPart.Parts.Select(p => p.OpenXmlPart)
            .Where(p => p is HeaderPart or FooterPart or FootnotesPart or EndnotesPart).Select(p => p.RootElement).OfType<OpenXmlElement>();
        WordText.ApplyStyles(word.MainDocumentPart.StyleDefinitionsPart?.Styles, texts.Append(body));
        WordNumbering.Annotate(word.MainDocumentPart, body);
        var margins = DisplayedMargins(word.MainDocumentPart, body).SelectMany(p => p.RootElement?.Descendants<W.Paragraph>() ?? [])
            .Where(p => !p.Ancestors<AlternateContentFallback>().Any()).Select(WordText.Of);
        foreach (var text in margins.Where(text => text.Any(char.IsLetter)).Distinct())
        {
            document.Add(TextBlockKind.Paragraph, text);
        }
        new Walk(document, word.MainDocumentPart, body.Descendants<W.LastRenderedPageBreak>().Any()).Visit(body);
        document.SetTitle(word.PackageProperties.Title);
        return document.Build();
    }

    /// <summary>Word retains first-page and even-page headers and footers that are switched off. A section inherits any it lacks.</summary>
    private static IEnumerable<OpenXmlPart> DisplayedMargins(MainDocumentPart main, W.Body body)
    {
        var hasEvenPages = IsOn(main.DocumentSettingsPart?.Settings?.GetFirstChild<W.EvenAndOddHeaders>());
        var current = new Dictionary<(string Element, string? Pages), string?>();
        var displayed = new HashSet<string?>();
        foreach (var section in body.Descendants<W.SectionProperties>())
        {
            foreach (var reference in section.Elements<W.HeaderFooterReferenceType>())
            {
                current[(reference.LocalName, reference.Type?.InnerText)] = reference.Id?.Value;
            }
            displayed.UnionWith(current.Where(margin => margin.Key.Pages switch
            {
                "first" => IsOn(section.GetFirstChild<W.TitlePage>()),
                "even" => hasEvenPages,
                _ => true,
            }).Select(margin => margin.Value));
        }
        return main.HeaderParts.Concat<OpenXmlPart>(main.FooterParts).Where(part => displayed.Contains(main.GetIdOfPart(part)));

        static bool IsOn(W.OnOffType? setting) => setting is not null && setting.Val?.Value != false;
    }

    private sealed class Walk(DocumentBuilder document, MainDocumentPart part, bool hasPages)
    {
        private readonly Dictionary<string, int> _headings = HeadingStyles(part);
        private readonly HashSet<string> _contents =
            [.. Styles(part).Where(s => s.Name.StartsWith("toc ", StringComparison.OrdinalIgnoreCase)).Select(s => s.Id)];
        private int _page = 1;

        private int? Page => hasPages ? _page : null;

        public void Visit(OpenXmlElement container)
        {
            foreach (var element in container.ChildElements)
            {
                switch (element)
                {
                    case W.Paragraph paragraph:
                        Add(paragraph);
                        break;
                    case W.Table table:
                        TableRows.AddTo(document, [.. Rows(table).Select(cells => new TableRow(cells, Page: Page))], ShapeOf(table));
                        AddNotes(table);
                        _page += table.Descendants<W.LastRenderedPageBreak>().Count();
                        break;
                    case W.SdtBlock or W.SdtContentBlock or W.CustomXmlBlock:
                        Visit(element);
                        break;
                }
            }
        }

        private void Add(W.Paragraph paragraph)
        {
            var breaks = paragraph.Descendants<W.LastRenderedPageBreak>().Count();
            // A mark before the first word says that the paragraph begins on the new page.
            var startsPage = breaks > 0
                && paragraph.Descendants().First(e => e is W.LastRenderedPageBreak or W.Text) is W.LastRenderedPageBreak;
            _page += startsPage ? 1 : 0;
            var properties = paragraph.ParagraphProperties;
            if (_contents.Contains(properties?.ParagraphStyleId?.Val?.Value ?? ""))
            {
                _page += breaks - (startsPage ? 1 : 0);
                return; // "Cancellation fees 12" says where something stands, and looks like an answer
            }
            var level = properties?.OutlineLevel?.Val?.Value is { } outline and < 6 ? outline + 1
                : _headings.GetValueOrDefault(properties?.ParagraphStyleId?.Val?.Value ?? "");
            var text = WordText.Of(paragraph);
            if (level > 0 || IsBold(paragraph, text))
            {
                document.AddHeading(text, level > 0 ? level : 6, Page);
            }
            else
            {
                document.Add(properties?.NumberingProperties is null ? TextBlockKind.Paragraph : TextBlockKind.ListItem, text, page: Page);
            }
            AddNotes(paragraph);
            foreach (var box in paragraph.Descendants<W.TextBoxContent>().Where(b => !b.Ancestors<AlternateContentFallback>().Any()))
            {
                Visit(box);
            }
            _page += breaks - (startsPage ? 1 : 0);
        }

        private static bool IsBold(W.Paragraph paragraph, string text) =>
            text.Length is > 0 and <= 100 && !text.EndsWith('.')
            && RunsOf(paragraph).ToList() is { Count: > 0 } runs
            && runs.TrueForAll(r => r.RunProperties?.Bold is { } bold && (bold.Val?.Value ?? true));

        // Those with a text. Links and content controls stand around some; a text box has paragraphs of its own.
        private static IEnumerable<W.Run> RunsOf(W.Paragraph paragraph) => paragraph.Descendants<W.Run>().Where(r =>
            r.Ancestors<W.Paragraph>().First() == paragraph && r.Elements<W.Text>().Any(t => !string.IsNullOrWhiteSpace(t.Text)));

        private static string Text(W.TableCell cell) => string.Join(' ', cell.Descendants<W.Paragraph>().Select(WordText.Of));

        /// <summary>The first row names the columns where it is marked so, or is bold and the next is not.</summary>
        private static TableShape ShapeOf(W.Table table) =>
            RowsOf(table).Take(2).ToList() is [var first, var second]
                && (IsMarked(first) || (IsBold(first) && !IsBold(second)))
                ? TableShape.NamedColumns
                : TableShape.Unknown;

        // "Repeat as header" is set by default in some programs, also where the first row is one like the others.
        private static bool IsMarked(W.TableRow row) =>
            row.TableRowProperties?.GetFirstChild<W.TableHeader>() is not null
            && CellsOf(row).Select(Text).Where(t => t.Length > 0).ToList() is { Count: > 2 } cells
            && !cells.Exists(c => c.Any(char.IsDigit));

        private static bool IsBold(W.TableRow row) =>
            row.Descendants<W.Paragraph>().Where(p => WordText.Of(p).Length > 0).ToList() is { Count: > 1 } paragraphs
            && paragraphs.TrueForAll(p => IsBold(p, WordText.Of(p)));

        // Content controls may stand around rows and cells; a cell may hold another table.
        private static IEnumerable<W.TableRow> RowsOf(W.Table table) =>
            table.Descendants<W.TableRow>().Where(r => r.Ancestors<W.Table>().First() == table);

        private static IEnumerable<W.TableCell> CellsOf(W.TableRow row) =>
            row.Descendants<W.TableCell>().Where(c => c.Ancestors<W.TableRow>().First() == row);

        /// <summary>Each row with a cell for every column: a cell may cover several, and rows below it.</summary>
        private static IEnumerable<string[]> Rows(W.Table table)
        {
            string[] above = [];
            // A name in the header stands above all rows anyway.
            var isNamed = ShapeOf(table) == TableShape.NamedColumns
                || (RowsOf(table).FirstOrDefault() is { } first && IsBold(first));
            foreach (var (number, row) in RowsOf(table).Index())
            {
                var cells = new List<string>();
                foreach (var cell in CellsOf(row))
                {
                    var properties = cell.TableCellProperties;
                    var isCovered = properties?.VerticalMerge is { } merge && merge.Val?.Value != W.MergedCellValues.Restart;
                    cells.Add(!isCovered ? Text(cell) : number > 1 || !isNamed ? above.ElementAtOrDefault(cells.Count) ?? "" : "");
                    cells.AddRange(Enumerable.Repeat("", Math.Clamp(properties?.GridSpan?.Val?.Value ?? 1, 1, 60) - 1));
                }
                yield return above = [.. cells];
            }
        }

        /// <summary>Footnotes and endnotes, right below what they belong to.</summary>
        private void AddNotes(OpenXmlElement element)
        {
            var notes = element.Descendants<W.FootnoteReference>().Where(WordText.IsCurrent)
                .Select(r => Note(part.FootnotesPart?.Footnotes?.Elements<W.Footnote>(), r.Id?.Value))
                .Concat(element.Descendants<W.EndnoteReference>().Where(WordText.IsCurrent)
                    .Select(r => Note(part.EndnotesPart?.Endnotes?.Elements<W.Endnote>(), r.Id?.Value)));
            foreach (var text in notes)
            {
                document.Add(TextBlockKind.Paragraph, text, page: Page);
            }

            static string Note(IEnumerable<W.FootnoteEndnoteType>? all, long? id) =>
                string.Join(' ', all?.FirstOrDefault(n => n.Id?.Value == id)?.Descendants<W.Paragraph>().Select(WordText.Of) ?? []);
        }

        // The style's own name is English in every language of Word; its id is not.
        private static IEnumerable<(string Name, string Id)> Styles(MainDocumentPart part) =>
            (part.StyleDefinitionsPart?.Styles?.Elements<W.Style>() ?? [])
                .Select(s => (s.StyleName?.Val?.Value ?? "", s.StyleId?.Value ?? "")).Where(s => s.Item2.Length > 0);

        private static Dictionary<string, int> HeadingStyles(MainDocumentPart part)
        {
            var levels = new Dictionary<string, int>(StringComparer.Ordinal);
            foreach (var (name, id) in Styles(part))
            {
                var level = name.Equals("Title", StringComparison.OrdinalIgnoreCase) ? 1
                    : name.StartsWith("heading ", StringComparison.OrdinalIgnoreCase)
                        && int.TryParse(name.AsSpan(8), NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number
                    : 0;
                if (level > 0)
                {
                    levels[id] = level;
                }
            }
            return levels;
        }
    }
}
