using MiniMilvus.Rag.Reading;
using static MiniMilvus.Rag.Tests.Reading.ZipSamples;

namespace MiniMilvus.Rag.Tests.Reading;

public sealed class WordNumberingTests
{
    private const string Namespaces = $"xmlns='{Schemas}/wordprocessingml/2006/main' xmlns:w='{Schemas}/wordprocessingml/2006/main'";

    /// <param name="paragraphs">For each paragraph, its list and level, or "s" for a style that inherits them.</param>
    [Theory]
    [InlineData("s 11 11 s 11", "IV. x|IV(a) x|IV(b) x|V. x|V(a) x")]
    [InlineData("10 20 20", "IV. x|IX. x|X. x")]
    [InlineData("11 10", "IV(a) x|V. x")]
    [InlineData("12 00 70", "x|x|x")]
    public void Paragraphs_have_the_numbers_that_Word_displays(string paragraphs, string expected)
    {
        var body = paragraphs.Split(' ')
            .Select(p => p == "s" ? "<pStyle w:val='s'/>" : $"<numPr><ilvl w:val='{p[1]}'/><numId w:val='{p[0]}'/></numPr>")
            .Select(properties => $"<p><pPr>{properties}</pPr><r><t>x</t></r></p>");
        var file = Office(
            ("d.xml", "wordprocessingml.document.main", $"<document {Namespaces}><body>{string.Concat(body)}</body></document>"),
            ("_rels/d.xml.rels", null, Relationships(("numbering", "n.xml"), ("styles", "s.xml"))),
            ("s.xml", "wordprocessingml.styles", $"""
                <styles {Namespaces}><style w:styleId='s'><basedOn w:val='b'/></style>
                <style w:styleId='b'><basedOn w:val='s'/><pPr><numPr><numId w:val='1'/></numPr></pPr></style></styles>
                """),
            ("n.xml", "wordprocessingml.numbering", $"""
                <numbering {Namespaces}><abstractNum w:abstractNumId='0'>
                <lvl w:ilvl='0'><start w:val='4'/><numFmt w:val='upperRoman'/><lvlText w:val='%1.'/></lvl>
                <lvl w:ilvl='1'><start w:val='1'/><numFmt w:val='lowerLetter'/><lvlText w:val='%1(%2)'/></lvl>
                <lvl w:ilvl='2'><numFmt w:val='bullet'/><lvlText w:val='o'/></lvl></abstractNum>
                <num w:numId='1'><abstractNumId w:val='0'/></num>
                <num w:numId='2'><abstractNumId w:val='0'/><lvlOverride w:ilvl='0'><startOverride w:val='9'/></lvlOverride></num>
                </numbering>
                """));
        Assert.Equal(expected, DocumentReader.Read("a.docx", file).Text.Replace('\n', '|'));
    }
}
