using System.Text;
using MiniMilvus.Rag.Reading;

namespace MiniMilvus.Rag.Tests.Reading;

public sealed class PdfFormTests
{
    [Theory]
    [InlineData("/Widget/FT/Tx/T(f1)/V(Ada)/Rect[200 695 400 715]", "\nTenant: Ada")]
    [InlineData("/Widget/FT/Tx/T(f1)/TU(City)/V<FEFF014100F30064017A>", "\nCity: Łódź")]
    [InlineData("/Widget/FT/Tx/T(rent)/V(950 \\240, J\\366rg\\220s)", "\nrent: 950 €, Jörg’s")]
    [InlineData("/Widget/Parent 6 0 R", "\npayment: Cash")]
    [InlineData("/Widget/FT/Btn/T(pets)/V/Off", "\npets: not selected")]
    [InlineData("/Widget/FT/Ch/T(rooms)/Opt[[(k)(Kitchen)](Hall)]/V[(k)(Hall)]", "\nrooms: Kitchen, Hall")]
    [InlineData("/FreeText/Contents(Typed on top)", "\nTyped on top")]
    [InlineData("/Widget/FT/Tx/T(pin)/Ff 8192/V(1234)", "")]
    [InlineData("/Widget/FT/Tx/T(unfilled)/Parent 5 0 R/V 99 0 R", "")]
    public void Values_are_read_with_their_labels(string annotation, string expected) =>
        Assert.Equal("Tenant:" + expected, Read("BT /F 12 Tf 72 700 Td (Tenant:) Tj ET", annotation));

    [Fact]
    public void Values_on_a_scanned_page_are_read() => Assert.Equal("name: Ada", Read("q Q", "/Widget/FT/Tx/T(name)/V(Ada)"));

    private static string Read(string content, string annotation)
    {
        string[] objects =
        [
            "<</Type/Catalog/Pages 2 0 R>>", "<</Type/Pages/Kids[3 0 R]/Count 1>>",
            "<</Type/Page/Parent 2 0 R/MediaBox[0 0 612 792]/Contents 4 0 R/Resources<</Font<</F 7 0 R>>>>/Annots[5 0 R]>>",
            $"<</Length {content.Length}>>\nstream\n{content}\nendstream", $"<</Subtype{annotation} >>",
            "<</FT/Btn/T(payment)/Opt[(Card)(Cash)]/V/1>>", "<</Type/Font/Subtype/Type1/BaseFont/Helvetica>>",
        ];
        var (pdf, offsets) = ("%PDF-1.4\n", "");
        foreach (var (i, body) in objects.Index())
        {
            offsets += $"{pdf.Length:D10} 00000 n \n";
            pdf += $"{i + 1} 0 obj\n{body}\nendobj\n";
        }
        pdf += $"xref\n0 8\n0000000000 65535 f \n{offsets}trailer\n<</Size 8/Root 1 0 R>>\nstartxref\n{pdf.Length}\n%%EOF\n";
        return DocumentReader.Read("form.pdf", Encoding.ASCII.GetBytes(pdf)).Text;
    }
}
