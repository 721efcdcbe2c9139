using System.Text;
using System.Text.RegularExpressions;
using MiniMilvus.Rag.Reading;
using static MiniMilvus.Rag.Tests.Reading.ZipSamples;

namespace MiniMilvus.Rag.Tests.Reading;

/// <summary>A reader never silently deletes or changes text, and does not present withdrawn text as current.</summary>
public sealed class FidelityTests
{
    private const string Namespaces =
        $"xmlns='{Schemas}/wordprocessingml/2006/main' xmlns:w='{Schemas}/wordprocessingml/2006/main' "
        + $"xmlns:m='{Schemas}/officeDocument/2006/math' xmlns:r='{RelationshipNamespace}'";

    private const string Picture = "q 560 0 0 740 26 26 cm /I Do Q ", Logo = "q 50 0 0 50 26 26 cm /I Do Q ";
    private const string Words = "BT /F 10 Tf 60 700 Td (See the next page.) Tj ET ";

    [Theory]
    [InlineData("a.html", "10<sup>-5</sup> and $49<span style='vertical-align: super'>1</span>", "10⁻⁵ and $49¹")]
    [InlineData("a.html", "<math><msup><mn>10</mn><mn>5</mn></msup></math>", "10⁵")]
    [InlineData("a.html", "<table><tr><th>Fee<td>$49<sup>1</sup></table>", "Fee: $49¹")]
    [InlineData("a.html", "<b style='text-decoration: line-through'>$59</b> $49", "$49")]
    [InlineData("a.html", "<table><tr style='text-decoration:line-through'><th>Fee<td>$59<tr><th>Fee<td>$49</table>", "Fee: $49")]
    [InlineData("a.html", "<pre>a = <del>1</del>2<br>b = 3</pre>", "a = 2\nb = 3")]
    [InlineData("a.md", "It is 10<sup>5</sup>, <del>$59</del> $49", "It is 10⁵, $49")]
    [InlineData("a.md", "From 10^5 to 10^6, 5~10 or 20~30, 2*3*4", "From 10^5 to 10^6, 5~10 or 20~30, 2*3*4")]
    [InlineData("a.md", "- [x] Pay\n- [ ] Call", "[x] Pay\n[ ] Call")]
    [InlineData("a.txt", "> 5 kg: 4 euros\n> 10 kg: 7 euros", "> 5 kg: 4 euros\n> 10 kg: 7 euros")]
    [InlineData("a.txt", "- 5 °C at night\n- Frost", "- 5 °C at night\nFrost")]
    [InlineData("a.txt", "It is a well-\nknown rule.", "It is a well-\nknown rule.")]
    [InlineData("a.txt", "Q3: Why did sales fall?\nThe shop was closed.", "Q3: Why did sales fall?\nThe shop was closed.")]
    public void Markup_is_removed_without_changing_the_meaning(string name, string text, string expected) =>
        Assert.Equal(expected, DocumentReader.Read(name, Encoding.UTF8.GetBytes(text)).CleanText);

    [Theory, InlineData("<p>Shares<p>at par"), InlineData("Shares<ul><li>at par</ul>")]
    public void Html_table_keeps_its_rows_if_a_cell_has_several_blocks(string cell) => Assert.Equal(
        ["TableRow : Item: Cash; 2024: 5,993", "TableRow : Item: Shares at par; 2024: 219"],
        Blocks("a.html", Encoding.UTF8.GetBytes($"<table><tr><th>Item<th>2024<tr><td>Cash<td>5,993<tr><td>{cell}<td>219</table>")));

    [Theory]
    [InlineData("<r><rPr><vertAlign w:val='superscript'/></rPr><t>5</t></r>", "10⁵")]
    [InlineData("<r><rPr><strike/></rPr><t>5</t></r><r><rPr><dstrike/></rPr><t>6</t></r>", "10")]
    [InlineData("<r><rPr><vanish/></rPr><t>5</t></r><r><rPr><strike w:val='0'/></rPr><t>6</t></r>", "106")]
    [InlineData("<r><rPr><rStyle w:val='Old'/></rPr><t>5</t></r><r><rPr><rStyle w:val='Old'/><strike w:val='0'/></rPr><t>6</t></r>", "106")]
    [InlineData("</p><p><pPr><pStyle w:val='Older'/></pPr><r><t>5</t></r>", "10")]
    [InlineData("<moveFrom><r><t>5</t></r></moveFrom><moveTo><r><t>6</t></r></moveTo>", "106")]
    [InlineData("<r><sym w:font='Symbol' w:char='F06D'/><t>g</t></r>", "10\uFFFDg")]
    [InlineData("<m:oMath><m:f><m:num>[a+b]</m:num><m:den>[2]</m:den></m:f></m:oMath>", "10 (a+b)/2")]
    [InlineData("<m:oMath><m:sSup><m:e><m:d><m:e>[1+r]</m:e></m:d></m:e><m:sup>[2]</m:sup></m:sSup>[5]</m:oMath>", "10(1+r)^2 5")]
    [InlineData("<m:oMath><m:rad><m:deg>[3]</m:deg><m:e>[x]</m:e></m:rad></m:oMath>", "10³√x")]
    public void Word_paragraph_has_its_current_text(string runs, string expected) => Assert.Equal(
        expected, Word($"<p><r><t>10</t></r>{runs.Replace("[", "<m:r><m:t>").Replace("]", "</m:t></m:r>")}</p>"));

    [Fact]
    public void Deleted_row_of_a_word_table_is_left_out() => Assert.Equal(
        "New", Word($"<tbl><tr><trPr><del/></trPr><tc>{Paragraph("Old")}</tc></tr><tr><tc>{Paragraph("New")}</tc></tr></tbl>"));

    [Theory]
    [InlineData("[default 0][first 1]", "", "Bank")]
    [InlineData("[default 0][first 1]<titlePg/>", "", "Bank|Draft")]
    [InlineData("[default 0][first 1]<titlePg w:val='0'/>", "", "Bank")]
    [InlineData("[default 0][even 1]<titlePg/>", "", "Bank")]
    [InlineData("[default 0][even 1]", "<evenAndOddHeaders/>", "Bank|Draft")]
    [InlineData("[first 1]</sectPr></pPr></p><p><pPr><sectPr><titlePg/>", "", "Draft")]
    [InlineData("[first 1]</sectPr></pPr></p><p><pPr><sectPr>[first 0]<titlePg/>", "", "Bank")]
    [InlineData("[default 0]<footerReference w:type='first' r:id='r2'/>", "", "Bank")]
    [InlineData("[default 0]<footerReference w:type='default' r:id='r2'/>", "", "Bank|Kiel")]
    [InlineData("[default 0][first 3]<titlePg/>", "", "Bank")]
    public void Word_headers_and_footers_are_read_once_if_a_section_displays_them(string section, string settings, string expected)
    {
        var references = Regex.Replace(section, @"\[(\w+) (\d)\]", "<headerReference w:type='$1' r:id='r$2'/>");
        Assert.Equal(expected, Word($"<p><pPr><sectPr>{references}</sectPr></pPr></p>", settings).Replace('\n', '|'));
    }

    [Theory, InlineData(0, "Dear Ida\nNote"), InlineData(1, "Dear Ida")]
    public void Word_text_box_is_read_unless_hidden(int hidden, string expected) => Assert.Equal(expected, Word($"""
        <p><r><t>Dear Ida</t><drawing><anchor xmlns='{Schemas}/drawingml/2006/wordprocessingDrawing'><docPr id='1' hidden='{hidden}'/>
        <graphic xmlns='{Schemas}/drawingml/2006/main'><graphicData>
        <wsp xmlns='http://schemas.microsoft.com/office/word/2010/wordprocessingShape'><txbx>
        <w:txbxContent><w:p><w:r><w:t>Note</w:t></w:r></w:p></w:txbxContent></txbx></wsp></graphicData></graphic></anchor></drawing></r></p>
        """));

    [Theory]
    [InlineData(Picture, true), InlineData(Picture + Words, true), InlineData(Logo + Words, false), InlineData("", false)]
    public void Pdf_pages_that_are_pictures_give_a_warning(string page, bool isPicture) => Assert.Equal(
        isPicture ? "text in pictures is not read: 1 of 2 pages may be scans (page 2)" : null,
        DocumentReader.Read("a.pdf", Pdf([Words, page])).Warning);

    // "next" spans x = 97.3 to 116.2, on the baseline y = 700.
    [Theory]
    [InlineData("97 703 m 116 703 l S", "", true)]
    [InlineData("97 702.5 19 0.6 re f", "", true)]
    [InlineData("", "<</Subtype/StrikeOut/Rect[50 690 200 720]/QuadPoints[97 709 116 709 97 698 116 698]>>", true)]
    [InlineData("", "<</Subtype/Highlight/Rect[97 698 116 709]/QuadPoints[97 709 116 709 97 698 116 698]>>", false)]
    [InlineData("97 699 m 116 699 l S", "", false)]
    [InlineData("97 698 19 11 re f", "", false)]
    [InlineData("40 703 m 300 703 l S", "", false)]
    [InlineData("97 703 m 103 703 l S", "", false)]
    public void Struck_pdf_text_is_left_out_with_a_warning(string drawing, string annotation, bool isStruck)
    {
        var pdf = DocumentReader.Read("a.pdf", Pdf([Words + drawing], annotations: annotation));
        Assert.Equal(isStruck ? "See the page." : "See the next page.", pdf.CleanText);
        Assert.Equal(isStruck ? "struck text is left out (page 1)" : null, pdf.Warning);
    }

    [Theory, InlineData("CMBX10", "Heading"), InlineData("NimbusRomNo9L-Medi", "Heading"), InlineData("Roboto-Medium", "Paragraph")]
    public void Bold_fonts_of_tex_make_headings(string font, string kind) =>
        Assert.Equal($"{kind} 1: ABBA", Blocks("a.pdf", Pdf(["BT /G 10 Tf 60 730 Td (ABBA) Tj ET " + Words], font))[0]);

    private static string Paragraph(string text) => $"<p><r><t>{text}</t></r></p>";

    private static string Word(string body, string settings = "") => DocumentReader.Read("a.docx", Office(
        ("d.xml", "wordprocessingml.document.main", $"<document {Namespaces}><body>{body}</body></document>"),
        ("_rels/d.xml.rels", null, Relationships(
            ("header", "0.xml"), ("header", "1.xml"), ("footer", "2.xml"), ("header", "3.xml"), ("styles", "s.xml"),
            ("settings", "t.xml"))),
        ("t.xml", "wordprocessingml.settings", $"<settings {Namespaces}>{settings}</settings>"),
        ("s.xml", "wordprocessingml.styles", $"<styles {Namespaces}><style w:styleId='Old'><rPr><strike/></rPr></style>"
            + "<style w:styleId='Older'><basedOn w:val='Old'/></style><style w:styleId='Loop'><basedOn w:val='Loop'/></style></styles>"),
        ("0.xml", "wordprocessingml.header", $"<hdr {Namespaces}>{Paragraph("Bank")}</hdr>"),
        ("1.xml", "wordprocessingml.header", $"<hdr {Namespaces}>{Paragraph("Draft")}</hdr>"),
        ("2.xml", "wordprocessingml.footer", $"<ftr {Namespaces}>{Paragraph("Kiel")}</ftr>"),
        ("3.xml", "wordprocessingml.header", $"<hdr {Namespaces}>{Paragraph("Bank")}</hdr>"))).Text;

    /// <param name="pages">Content streams, in which F is Helvetica, G the named font and I an image.</param>
    private static byte[] Pdf(string[] pages, string font = "Helvetica", string annotations = "")
    {
        var named = $"<</Type/Font/Subtype/Type1/BaseFont/{font}/Encoding/WinAnsiEncoding/FirstChar 65/LastChar 66/Widths[600 600]"
            + $"/FontDescriptor<</Type/FontDescriptor/FontName/{font}/Flags 32/FontBBox[0 0 600 700]>>>>";
        string[] objects =
        [
            "<</Type/Catalog/Pages 2 0 R>>",
            $"<</Type/Pages/Kids[{string.Join(' ', pages.Select((_, i) => $"{5 + (2 * i)} 0 R"))}]/Count {pages.Length}>>",
            "<</Type/Font/Subtype/Type1/BaseFont/Helvetica>>",
            "<</Type/XObject/Subtype/Image/Width 2/Height 2/ColorSpace/DeviceGray/BitsPerComponent 8/Length 4>>\nstream\nzAAz\nendstream",
            .. pages.SelectMany((page, i) => (string[])
            [
                $"<</Type/Page/Parent 2 0 R/MediaBox[0 0 612 792]/Contents {6 + (2 * i)} 0 R/Annots[{annotations}]"
                + $"/Resources<</Font<</F 3 0 R/G {named}>>/XObject<</I 4 0 R>>>>>>",
                $"<</Length {page.Length}>>\nstream\n{page}\nendstream",
            ]),
        ];
        var (file, offsets, size) = ("%PDF-1.4\n", "0000000000 65535 f \n", objects.Length + 1);
        foreach (var (i, body) in objects.Index())
        {
            (file, offsets) = ($"{file}{i + 1} 0 obj\n{body}\nendobj\n", $"{offsets}{file.Length:D10} 00000 n \n");
        }
        return Encoding.ASCII.GetBytes(
            $"{file}xref\n0 {size}\n{offsets}trailer\n<</Size {size}/Root 1 0 R>>\nstartxref\n{file.Length}\n%%EOF\n");
    }
}
