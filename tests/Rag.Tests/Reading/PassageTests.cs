using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Passages;
using MiniMilvus.Rag.Reading;
using MiniMilvus.Rag.Store;
using MiniMilvus.Rag.Tests.Support;

namespace MiniMilvus.Rag.Tests.Reading;

public sealed class PassageTests
{
    [Theory]
    [InlineData("Am 3. Mai kommt Dr. Weiß. Er bringt z. B. Kuchen mit.", "Am 3. Mai kommt Dr. Weiß.|Er bringt z. B. Kuchen mit.")]
    [InlineData(
        "See page 4. Costs are 3.50 euros, i.e. nothing! \"Really?\" Yes.",
        "See page 4.|Costs are 3.50 euros, i.e. nothing!|\"Really?\"|Yes.")]
    [InlineData("That is what pilots do. Gliders land first. He said no. Then he left.",
        "That is what pilots do.|Gliders land first.|He said no.|Then he left.")]
    [InlineData(
        "Do. und Fr. ab 9 Uhr bei Marta Holm (4. Etage). See no. 12.", "Do. und Fr. ab 9 Uhr bei Marta Holm (4. Etage).|See no. 12.")]
    [InlineData(
        "Das Büro ist in der Hauptstr. 12 und hat i.d.R. Montag zu. Ein Buch von J.K. Rowling kostet 3 Mio. Euro.",
        "Das Büro ist in der Hauptstr. 12 und hat i.d.R. Montag zu.|Ein Buch von J.K. Rowling kostet 3 Mio. Euro.")]
    [InlineData(
        "Wir sind der Ruderclub Nordhafen e.V. Der Beitrag beträgt 60 Euro. Kommen Sie in die Gartenstr. Bitte klingeln.",
        "Wir sind der Ruderclub Nordhafen e.V.|Der Beitrag beträgt 60 Euro.|Kommen Sie in die Gartenstr.|Bitte klingeln.")]
    [InlineData(
        "Booking no. LX-488, with breakfast. Ask Sra. Teixeira. Wir sind der Ruderclub Nordhafen e. V. Der Beitrag beträgt 60 Euro.",
        "Booking no. LX-488, with breakfast.|Ask Sra. Teixeira.|Wir sind der Ruderclub Nordhafen e. V.|Der Beitrag beträgt 60 Euro.")]
    [InlineData("Which phones work? iPhones do.", "Which phones work?|iPhones do.")]
    [InlineData("We open at 9 a.m. The bar closes late.", "We open at 9 a.m.|The bar closes late.")]
    public void Sentences_end_where_a_reader_says_so(string text, string expected) =>
        Assert.Equal(expected.Split('|'), Sentences.Split(text, 0, text.Length).Select(s => text.Substring(s.Start, s.Length)));

    [Fact]
    public void Passages_are_the_whole_text_and_each_is_below_one_heading()
    {
        var sentences = string.Join(' ', Enumerable.Range(1, 60).Select(i => $"This is sentence number {i} of the chapter."));
        var text = $"# Guide\n\n{sentences}\n\n## Filter\n\nRinse it.\n";
        var document = DocumentReader.Read("guide.md", System.Text.Encoding.UTF8.GetBytes(text));
        var passages = Chunker.Cut("my - guide.md", document);
        Assert.Equal(document.Text, string.Concat(passages.Select(p => p.Text)));
        Assert.Equal(passages[..^1].Select(_ => "my guide › Guide").Append("my guide › Guide › Filter"), passages.Select(p => p.Heading));
        Assert.Equal(61, passages.Sum(p => p.Units.Length));
        Assert.All(passages, p => Assert.InRange(p.Text.Length, 1, Chunker.CharsMax + 20));
        Assert.Equal("Rinse it.", passages[^1].TextOf(passages[^1].Units[0]));
    }

    [Theory]
    [InlineData("notes.txt", "Wifi password is sunflower42\n\nBins go out on Tuesday\n\nThe boiler man is Ole Berg\n")]
    [InlineData("notes.md", "**Wifi password is sunflower42**\n\n**Bins go out on Tuesday**\n\n**The boiler man is Ole Berg**\n")]
    public void Short_notes_can_all_be_found(string name, string text)
    {
        var passages = Chunker.Cut(name, DocumentReader.Read(name, System.Text.Encoding.UTF8.GetBytes(text)));
        Assert.Equal(
            ["Wifi password is sunflower42", "Bins go out on Tuesday", "The boiler man is Ole Berg"],
            passages.SelectMany(p => p.Units.Select(p.TextOf)));
        Assert.Equal(["notes"], passages.Select(p => p.Heading));
    }

    [Fact]
    public void A_question_stays_with_its_answer_where_a_passage_ends()
    {
        var rules = string.Concat(Enumerable.Range(1, Chunker.UnitsMax - 1).Select(i => $"Rule {i} is short. "));
        var document = DocumentReader.Read("faq.md", System.Text.Encoding.UTF8.GetBytes($"{rules}Can I bring my dog? Only on a lead."));
        var passages = Chunker.Cut("faq.md", document);
        Assert.Equal(["Can I bring my dog?", "Only on a lead."], passages[^1].Units.Select(passages[^1].TextOf));
        Assert.Equal(document.Text, string.Concat(passages.Select(p => p.Text)));
    }

    [Fact]
    public void A_heading_that_says_something_is_an_answer_too()
    {
        var text = "**The deposit is 200 euros.**\n\nPay it in cash.\n\n## The display is dark!\n\nShine a torch on the sensor.\n";
        var passages = Chunker.Cut("flat.md", DocumentReader.Read("flat.md", System.Text.Encoding.UTF8.GetBytes(text)));
        Assert.Equal(
            ["The deposit is 200 euros.", "Pay it in cash.", "The display is dark!", "Shine a torch on the sensor."],
            passages.SelectMany(p => p.Units.Select(p.TextOf)));
        Assert.Equal("flat › The display is dark!", passages[^1].Heading);
    }

    [Fact]
    public void A_note_in_bold_stays_below_its_own_heading()
    {
        var text = "## Kinder\n\n**Eintritt frei**\n\n## Erwachsene\n\n**Eintritt 8 Euro**\n";
        var passages = Chunker.Cut("pool.md", DocumentReader.Read("pool.md", System.Text.Encoding.UTF8.GetBytes(text)));
        Assert.Equal(
            ["pool › Kinder: Eintritt frei", "pool › Erwachsene: Eintritt 8 Euro"],
            passages.SelectMany(p => p.Units.Select(u => $"{p.Heading}: {p.TextOf(u)}")));
    }

    [Theory]
    [InlineData("Kann ich meine Buchung bis zum Tag der Anreise stornieren?\n\nJa, das geht.\n", "Ja, das geht.")]
    [InlineData("Spare key is under the green pot\n\nBins go out on Tuesday.\n",
        "Spare key is under the green pot|Bins go out on Tuesday.")]
    [InlineData("Wifi: sunflower42\n\nBins go out on Tuesday.\n", "Wifi: sunflower42|Bins go out on Tuesday.")]
    [InlineData("Wifi password: sunflower\nThe router stands in the hall behind the coats, and it needs a minute after a power cut.\n",
        "Wifi password: sunflower|The router stands in the hall behind the coats, and it needs a minute after a power cut.")]
    [InlineData("Informati-\non für alle Gäste, auch für die mit einem Hund.\n",
        "Informati- on für alle Gäste, auch für die mit einem Hund.")]
    [InlineData("2.1 Filter reinigen und wieder einsetzen\n\nSpülen Sie den Filter unter warmem Wasser aus.\n",
        "Spülen Sie den Filter unter warmem Wasser aus.")]
    public void A_question_or_a_title_answers_nothing_and_a_note_does(string text, string expected)
    {
        var passages = Chunker.Cut("a.txt", DocumentReader.Read("a.txt", System.Text.Encoding.UTF8.GetBytes(text)));
        Assert.Equal(expected.Split('|'), passages.SelectMany(p => p.Units.Select(p.TextOf)));
    }

    [Fact]
    public void A_sentence_without_end_is_cut_between_words()
    {
        var document = DocumentReader.Read("a.txt", System.Text.Encoding.UTF8.GetBytes(string.Join(' ', Enumerable.Repeat("word", 1000))));
        var units = Chunker.Cut("a.txt", document).SelectMany(p => p.Units.Select(p.TextOf)).ToList();
        Assert.All(units, u => Assert.InRange(u.Length, 1, Chunker.CharsMax));
        Assert.Equal(Enumerable.Repeat("word", 1000), units.SelectMany(u => u.Split(' ', StringSplitOptions.RemoveEmptyEntries)));
    }
}
