using DocumentFormat.OpenXml;
using DocumentFormat.OpenXml.Packaging;
using A = DocumentFormat.OpenXml.Drawing;
using P = DocumentFormat.OpenXml.Presentation;

namespace MiniMilvus.Rag.Reading;

/// <summary>Reads PowerPoint files (.pptx) in slide order: title, text, tables, SmartArt and speaker notes. A slide is a page.</summary>
internal static class PowerPointReader
{
    public static DocumentView Read(string name, byte[] bytes)
    {
        using var file = PresentationDocument.Open(ZipPackage.Open(name, bytes), isEditable: false);
        var presentation = file.PresentationPart ?? throw new UnreadableFileException("damaged: a PowerPoint file without slides");
        var document = new DocumentBuilder(name);
        var footers = new HashSet<string>(StringComparer.Ordinal);
        foreach (var (i, id) in (presentation.Presentation?.SlideIdList?.Elements<P.SlideId>() ?? []).Index())
        {
            if (presentation.GetPartById(id.RelationshipId?.Value ?? "") is SlidePart slide && slide.Slide?.Show?.Value != false)
            {
                AddSlide(document, slide, i + 1, footers);
            }
        }
        return document.Build();
    }

    private static void AddSlide(DocumentBuilder document, SlidePart slide, int page, HashSet<string> footers)
    {
        var shapes = (slide.Slide?.Descendants() ?? [])
            .Where(e => e is P.Shape or A.Table && !e.Ancestors<AlternateContentFallback>().Any() && !IsHidden(e))
            .Where(e => PlaceholderOf(e) != "sldNum" && Text(e).Length > 0)
            .Where(e => PlaceholderOf(e) is not ("ftr" or "hdr" or "dt") || footers.Add(Text(e))).ToList();
        var title = shapes.Find(s => PlaceholderOf(s) is "title" or "ctrTitle");
        var hiddenDiagrams = slide.Slide?.Descendants<A.Diagrams.RelationshipIds>().Where(IsHidden).Select(d => d.DataPart?.Value) ?? [];
        var diagrams = slide.DiagramDataParts.ExceptBy(hiddenDiagrams, slide.GetIdOfPart)
            .Select(p => p.DataModelRoot).OfType<OpenXmlElement>();
        var notes = slide.NotesSlidePart?.NotesSlide?.Descendants<P.Shape>()
            .Where(s => PlaceholderOf(s) is "body" or null && Text(s).Length > 0 && !IsHidden(s)) ?? [];
        var content = shapes.Where(s => s != title).Concat(diagrams).Concat(notes).ToList();
        if (title is not null || content.Count > 0)
        {
            // Without a heading of its own, the slide would be indexed under the title of the previous one.
            document.AddHeading(title is null ? $"Slide {page}" : Text(title), 1, page);
        }
        foreach (var shape in content)
        {
            if (shape is A.Table table)
            {
                var hasHeader = table.TableProperties?.FirstRow?.Value == true;
                TableRows.AddTo(document, Rows(table, page), hasHeader ? TableShape.NamedColumns : TableShape.Unknown);
                continue;
            }
            foreach (var paragraph in shape.Descendants<A.Paragraph>())
            {
                document.Add(TextBlockKind.Paragraph, Line(paragraph), page: page);
            }
        }
    }

    /// <summary>A cell that spans several rows is repeated in each of them.</summary>
    private static List<TableRow> Rows(A.Table table, int page)
    {
        var rows = new List<TableRow>();
        foreach (var row in table.Elements<A.TableRow>())
        {
            var cells = row.Elements<A.TableCell>().Select((cell, column) =>
                cell.VerticalMerge?.Value == true ? rows.LastOrDefault()?.Cells.ElementAtOrDefault(column) ?? ""
                : cell.HorizontalMerge?.Value == true ? ""
                : Text(cell));
            rows.Add(new TableRow([.. cells], Page: page));
        }
        return rows;
    }

    /// <summary>The first child of a shape, frame or group holds its non-visual properties.</summary>
    private static bool IsHidden(OpenXmlElement element) => element.Ancestors().Prepend(element)
        .Any(shape => shape.FirstChild?.GetFirstChild<P.NonVisualDrawingProperties>()?.Hidden?.Value == true);

    private static string? PlaceholderOf(OpenXmlElement shape) => shape.Descendants<P.PlaceholderShape>().FirstOrDefault()?.Type?.InnerText;

    private static string Text(OpenXmlElement shape) => string.Join(' ', shape.Descendants<A.Paragraph>().Select(Line)).Trim();

    private static string Line(A.Paragraph paragraph) => string.Concat(paragraph.Descendants().Select(e => e switch
    {
        A.Text { Parent: A.Run { RunProperties.Strike.InnerText: "sngStrike" or "dblStrike" } } => "",
        A.Text { Parent: A.Run { RunProperties.Baseline: { HasValue: true, Value: > 0 } } } text => TidyText.Superscript(text.Text),
        A.Text text => text.Text,
        _ => e is A.Break ? " " : "",
    }));
}
