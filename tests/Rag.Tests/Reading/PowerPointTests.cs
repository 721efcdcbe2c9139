using MiniMilvus.Rag.Reading;
using static MiniMilvus.Rag.Tests.Reading.ZipSamples;

namespace MiniMilvus.Rag.Tests.Reading;

public sealed class PowerPointTests
{
    private const string Namespaces =
        $"xmlns='{Schemas}/presentationml/2006/main' xmlns:a='{Schemas}/drawingml/2006/main' xmlns:r='{RelationshipNamespace}'";

    [Fact]
    public void Slides_are_read_in_presentation_order_with_titles_tables_and_notes()
    {
        var table = "<graphicFrame><a:graphic><a:graphicData><a:tbl><a:tblPr firstRow='1'/>"
            + $"<a:tr>{Cell("Pier")}{Cell("Boat")}</a:tr><a:tr>{Cell("North")}{Cell("Ida")}</a:tr>"
            + $"<a:tr><a:tc vMerge='1'/>{Cell("Ole")}</a:tr></a:tbl></a:graphicData></a:graphic></graphicFrame>";
        var file = Office(
            ("ppt/deck.xml", "presentationml.presentation.main",
                $"<presentation {Namespaces}><sldIdLst><sldId id='257' r:id='r1'/><sldId id='256' r:id='r0'/></sldIdLst></presentation>"),
            ("ppt/_rels/deck.xml.rels", null, Relationships(("slide", "1.xml"), ("slide", "2.xml"))),
            ("ppt/1.xml", "presentationml.slide", Slide("sld", table)),
            ("ppt/2.xml", "presentationml.slide", Slide(
                "sld", $"<grpSp>{Shape("body", "Fees rise in May")}</grpSp>{Shape("title", "Budget")}{Shape("ftr", "Sailing club")}")),
            ("ppt/_rels/2.xml.rels", null, Relationships(("notesSlide", "notes.xml"))),
            ("ppt/notes.xml", "presentationml.notesSlide", Slide("notes", Shape("body", "Mention the crane.") + Shape("sldNum", "1"))));
        Assert.Equal(
            [
                "Heading 1: Budget", "Paragraph 1: Fees rise in May", "Paragraph 1: Sailing club", "Paragraph 1: Mention the crane.",
                "Heading 2: Slide 2", "TableRow 2: Pier: North; Boat: Ida", "TableRow 2: Pier: North; Boat: Ole",
            ],
            Blocks("a.pptx", file));
    }

    [Theory]
    [InlineData("baseline='30000'", "", "Fee $49¹|Club|Fee $49¹")]
    [InlineData("strike='sngStrike'", "", "Fee $49|Club|Fee $49")]
    [InlineData("strike='noStrike' baseline='0'", "show='0'", "Fee $491|Club")]
    public void Slides_are_read_as_shown_with_their_footer_once(string format, string secondSlide, string expected)
    {
        var shapes = Shape("title", $"Fee $49</a:t></a:r><a:r><a:rPr {format}/><a:t>1") + Shape("ftr", "Club");
        var file = Office(
            ("ppt/deck.xml", "presentationml.presentation.main",
                $"<presentation {Namespaces}><sldIdLst><sldId id='256' r:id='r0'/><sldId id='257' r:id='r1'/></sldIdLst></presentation>"),
            ("ppt/_rels/deck.xml.rels", null, Relationships(("slide", "1.xml"), ("slide", "2.xml"))),
            ("ppt/1.xml", "presentationml.slide", Slide("sld", shapes)),
            ("ppt/2.xml", "presentationml.slide", Slide("sld", shapes).Insert("<sld ".Length, secondSlide + " ")));
        Assert.Equal(expected, DocumentReader.Read("a.pptx", file).Text.Replace('\n', '|'));
    }

    [Theory, InlineData(0, "Fees|Shape|Member|Cell|Diagram"), InlineData(1, "Fees")]
    public void Shapes_groups_tables_and_diagrams_are_read_unless_hidden(int hidden, string expected)
    {
        const string diagram = $"xmlns:d='{Schemas}/drawingml/2006/diagram'";
        var properties = $"<cNvPr id='2' name='x' hidden='{hidden}'/>";
        var shapes = Shape("title", "Fees") + Shape("body", "Shape").Replace("<nvPr>", properties + "<nvPr>", StringComparison.Ordinal)
            + $"<grpSp><nvGrpSpPr>{properties}</nvGrpSpPr>{Shape("body", "Member")}</grpSp>"
            + Frame($"<a:tbl><a:tr>{Cell("Cell")}</a:tr></a:tbl>") + Frame($"<d:relIds {diagram} r:dm='r0'/>");
        var file = Office(
            ("ppt/deck.xml", "presentationml.presentation.main",
                $"<presentation {Namespaces}><sldIdLst><sldId id='256' r:id='r0'/></sldIdLst></presentation>"),
            ("ppt/_rels/deck.xml.rels", null, Relationships(("slide", "1.xml"))),
            ("ppt/1.xml", "presentationml.slide", Slide("sld", shapes)),
            ("ppt/_rels/1.xml.rels", null, Relationships(("diagramData", "d.xml"))),
            ("ppt/d.xml", "drawingml.diagramData",
                $"<d:dataModel {diagram} {Namespaces}><d:ptLst><d:pt><d:t>{Paragraph("Diagram")}</d:t></d:pt></d:ptLst></d:dataModel>"));
        Assert.Equal(expected, DocumentReader.Read("a.pptx", file).Text.Replace('\n', '|'));

        string Frame(string content) => $"<graphicFrame><nvGraphicFramePr>{properties}</nvGraphicFramePr>"
            + $"<a:graphic><a:graphicData>{content}</a:graphicData></a:graphic></graphicFrame>";
    }

    private static string Slide(string root, string shapes) => $"<{root} {Namespaces}><cSld><spTree>{shapes}</spTree></cSld></{root}>";

    private static string Shape(string placeholder, string text) =>
        $"<sp><nvSpPr><nvPr><ph type='{placeholder}'/></nvPr></nvSpPr><txBody>{Paragraph(text)}</txBody></sp>";

    private static string Cell(string text) => $"<a:tc><a:txBody>{Paragraph(text)}</a:txBody></a:tc>";

    private static string Paragraph(string text) => $"<a:p><a:r><a:t>{text}</a:t></a:r></a:p>";
}
