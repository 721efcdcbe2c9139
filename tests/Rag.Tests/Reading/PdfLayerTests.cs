using System.Text;
using MiniMilvus.Rag.Reading;

namespace MiniMilvus.Rag.Tests.Reading;

/// <summary>Objects 5 and 6 are the layers A and B, which have the same name. The policy M shows its content if both are on.</summary>
public sealed class PdfLayerTests
{
    private const string Draft = "BT /F 10 Tf 60 600 Td (Draft) Tj ET";

    [Theory]
    [InlineData($"/OC /A BDC {Draft} EMC", "", true)]
    [InlineData($"/OC /A BDC {Draft} EMC", "/OFF[5 0 R]", false)]
    [InlineData($"/OC /A BDC {Draft} EMC", "/OFF[6 0 R]", true)]
    [InlineData($"/OC /A BDC {Draft} EMC", "/BaseState/OFF", false)]
    [InlineData($"/OC /A BDC {Draft} EMC", "/BaseState/OFF/ON[5 0 R]", true)]
    [InlineData($"/OC /A BDC /OC /B BDC {Draft} EMC EMC", "/OFF[5 0 R]", false)]
    [InlineData($"/OC /M BDC {Draft} EMC", "", true)]
    [InlineData($"/OC /M BDC {Draft} EMC", "/OFF[6 0 R]", false)]
    [InlineData("/X Do", "/OFF[6 0 R]", true)]
    [InlineData("/X Do", "/OFF[5 0 R]", false)]
    public void Text_is_read_if_its_layer_is_on(string content, string defaults, bool isRead) =>
        Assert.Equal(isRead ? "See the next page.\nDraft" : "See the next page.", Read(content, defaults));

    [Theory]
    [InlineData("/OC /A BDC 97 703 m 116 703 l S EMC", "", "See the page.")]
    [InlineData("", "<</Subtype/StrikeOut/Rect[97 698 116 709]/OC 5 0 R>>", "See the page.")]
    [InlineData("", "<</Subtype/FreeText/Contents(Draft)/OC 5 0 R>>", "See the next page.\nDraft")]
    public void Strikes_and_annotations_count_only_if_their_layer_is_on(string content, string annotation, string expected)
    {
        Assert.Equal(expected, Read(content, "", annotation));
        Assert.Equal("See the next page.", Read(content, "/OFF[5 0 R]", annotation));
    }

    private static string Read(string content, string defaults, string annotation = "")
    {
        const string fonts = "/Font<</F<</Type/Font/Subtype/Type1/BaseFont/Helvetica>>>>";
        var page = $"BT /F 10 Tf 60 700 Td (See the next page.) Tj ET {content}";
        string[] objects =
        [
            $"<</Type/Catalog/Pages 2 0 R/OCProperties<</OCGs[5 0 R 6 0 R]/D<<{defaults}>>>>>>", "<</Type/Pages/Kids[3 0 R]/Count 1>>",
            $"<</Type/Page/Parent 2 0 R/MediaBox[0 0 612 792]/Contents 4 0 R/Annots[{annotation}]"
            + $"/Resources<<{fonts}/Properties<</A 5 0 R/B 6 0 R/M 7 0 R>>/XObject<</X 8 0 R>>>>>>",
            $"<</Length {page.Length}>>\nstream\n{page}\nendstream",
            "<</Type/OCG/Name(Layer)>>", "<</Type/OCG/Name(Layer)>>", "<</Type/OCMD/OCGs[5 0 R 6 0 R]/P/AllOn>>",
            $"<</Subtype/Form/BBox[0 0 612 792]/OC 5 0 R/Resources<<{fonts}>>/Length {Draft.Length}>>\nstream\n{Draft}\nendstream",
        ];
        var (pdf, offsets) = ("%PDF-1.5\n", "");
        foreach (var (i, body) in objects.Index())
        {
            offsets += $"{pdf.Length:D10} 00000 n \n";
            pdf += $"{i + 1} 0 obj\n{body}\nendobj\n";
        }
        pdf += $"xref\n0 9\n0000000000 65535 f \n{offsets}trailer\n<</Size 9/Root 1 0 R>>\nstartxref\n{pdf.Length}\n%%EOF\n";
        return DocumentReader.Read("a.pdf", Encoding.ASCII.GetBytes(pdf)).Text;
    }
}
