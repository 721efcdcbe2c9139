using static MiniMilvus.Rag.Tests.Reading.ZipSamples;

namespace MiniMilvus.Rag.Tests.Reading;

public sealed class EpubTests
{
    [Fact]
    public void Chapters_are_read_in_spine_order_without_the_table_of_contents_and_struck_text() => Assert.Equal(
        ["Heading : Arrival", "Paragraph : Call the harbor.", "Paragraph : Pay before you leave."],
        Blocks("a.epub", Book(encrypted: "font.otf")));

    [Fact]
    public void Encrypted_chapter_is_reported_as_drm() =>
        Assert.Equal("a DRM-protected EPUB", Reason("a.epub", Book(encrypted: "a.xhtml")));

    [Fact]
    public void Missing_chapter_is_reported_as_damage() =>
        Assert.Equal("damaged: the EPUB has no lost.xhtml", Reason("a.epub", Book(last: "../lost.xhtml")));

    private static byte[] Book(string encrypted = "", string last = "../a.xhtml") => Zip(
        ("META-INF/container.xml", "<container><rootfiles><rootfile full-path='book/content.opf'/></rootfiles></container>"),
        ("META-INF/encryption.xml", $"<encryption><CipherReference URI='{encrypted}'/></encryption>"),
        ("book/content.opf", $"""
            <package xmlns='http://www.idpf.org/2007/opf'>
              <manifest>
                <item id='a' href='{last}' media-type='application/xhtml+xml'/>
                <item id='b' href='text/first%20part.xhtml' media-type='application/xhtml+xml'/>
              </manifest>
              <spine><itemref idref='b'/><itemref idref='a'/></spine>
            </package>
            """),
        ("a.xhtml", "<html><head><title/><link rel='stylesheet' href='book/a.css'/><link rel='stylesheet' href='lost.css'/></head>"
            + "<body><p class='folded'>Pay before you leave.</p><p><s>Pay on arrival.</s></p></body></html>"),
        ("book/a.css", ".folded { display: none }"),
        ("book/text/first part.xhtml",
            "<html><body><ul class='toc'><li><a href='#a'>1. Arrival</a></li></ul><h1>Arrival</h1><p>Call the harbor.</p></body></html>"));
}
