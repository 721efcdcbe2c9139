using System.Text;
using MiniMilvus.Rag.Reading;

namespace MiniMilvus.Rag.Tests.Reading;

public sealed class PlainTextTests
{
    [Theory]
    [InlineData("[03/05/2025, 08:31] Priya: ", "[03/05/2025, 08:40] Walter: ")]
    [InlineData("\u200E[5/3/25, 8:31:07\u202FAM] Priya: ", "[5/3/25, 8:40:55\u202FAM] Walter: ")]
    [InlineData("03.05.25, 08:31 - Priya: ", "03.05.25, 08:40 - Walter: ")]
    [InlineData("[08:31] Priya: ", "[08:40] Walter: ")]
    [InlineData("2025-05-03 08:31:07 ", "2025-05-03 08:40:55 ")]
    public void Each_message_of_a_chat_is_a_text_of_its_own(string first, string second)
    {
        var document = Read($"{first}does anybody have spare tomato plants for me?\n{second}I have six left, come to plot 14 after lunch\n"
            + $"{first}who took the barrow??\n{second}Femi did\nand he brings it back\n");
        Assert.Equal(
            [
                "Paragraph 1: does anybody have spare tomato plants for me?", "Paragraph 2: I have six left, come to plot 14 after lunch",
                "Paragraph 3: who took the barrow??", "Paragraph 4: Femi did/and he brings it back",
            ],
            document.Select(b => b.Replace(first.Replace('\u202F', ' '), "", StringComparison.Ordinal)
                .Replace(second.Replace('\u202F', ' '), "", StringComparison.Ordinal)));
    }

    [Fact]
    public void Lines_with_labels_are_told_apart_and_their_title_heads_them() => Assert.Equal(
        [
            "Heading 1: Calathea (the striped one in the bathroom)", "Paragraph 2: Light: shade",
            "Paragraph 3: Water: every other day, only rain water from the bucket on the balcony",
            "Paragraph 4: Extras: spray her in the morning, and wipe the leaves if/they look dusty", "Heading 7: Lemon tree",
            "Paragraph 8: Light: full sun", "Paragraph 9: Water: daily",
        ],
        Read("""
            Calathea (the striped one in the bathroom)
            Light: shade
            Water: every other day, only rain water from the bucket on the balcony
            Extras: spray her in the morning, and wipe the leaves if
            they look dusty

            Lemon tree
            Light: full sun
            Water: daily
            """));

    [Fact]
    public void A_short_line_above_a_list_is_its_title() => Assert.Equal(
        ["Heading 1: Actions", "ListItem 2: Colin orders the frame", "ListItem 3: Marta asks the band"],
        Read("Actions\n- Colin orders the frame\n- Marta asks the band\n"));

    [Fact]
    public void An_email_has_labels_and_no_title() => Assert.Equal(
        ["Paragraph 1: From: Lorna Quill", "Paragraph 2: To: Bertram Sykes", "Paragraph 3: Subject: Roof"],
        Read("From: Lorna Quill\nTo: Bertram Sykes\nSubject: Roof\n"));

    private static IEnumerable<string> Read(string text)
    {
        var document = DocumentReader.Read("a.txt", Encoding.UTF8.GetBytes(text));
        return document.Blocks.Select(b => $"{b.Kind} {b.Line}: {document.CleanText.Substring(b.Start, b.Length).Replace('\n', '/')}");
    }
}
