using MiniMilvus.Rag.Answering;
using MiniMilvus.Rag.Passages;
using MiniMilvus.Rag.Reading;
using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Tests.Answering;

public sealed class QuoteRangeTests
{
    [Theory]
    [InlineData("When do you open on Saturday?", "Q: When do you open on Saturday?", "Q: When do you open on Saturday? A: At nine.")]
    [InlineData("Are dogs allowed?", "A: Yes, on a lead.", "Q: Are dogs allowed? A: Yes, on a lead.")]
    public void A_question_in_a_text_is_quoted_with_its_own_answer(string question, string best, string expected)
    {
        var text = "Q: Are dogs allowed?\nA: Yes, on a lead.\n\nQ: When do you open on Saturday?\nA: At nine."u8.ToArray();
        Assert.Equal(expected, QuoteOf(question, "faq.md", text, best));
    }

    [Fact]
    public void A_short_yes_is_quoted_with_what_follows() => Assert.Equal(
        "Can I send it back? Of course. You have 60 nights to try it.",
        QuoteOf(
            "Do you take it back?", "faq.md",
            "**Can I send it back?**\nOf course. You have 60 nights to try it. Print the label.\n\n**Any spare parts?**\nNo."u8.ToArray(),
            "Can I send it back?"));

    [Fact]
    public void Title_that_repeats_the_question_is_quoted_with_the_next_two_sentences()
    {
        var text = "New fridge. The old one hums. We buy the Polarin for 1,140 euros. Jasper brings it on Friday. It is white."u8.ToArray();
        Assert.Equal(
            "New fridge. The old one hums. We buy the Polarin for 1,140 euros.",
            QuoteOf("How much is the new fridge?", "minutes.md", text, "New fridge."));
    }

    [Theory]
    [InlineData(
        "What do I bring?", "Bring these things on the first day:", "Bring these things on the first day: a passport a photo a pen")]
    [InlineData("What do I bring?", "a passport", "Bring these things on the first day: a passport a photo a pen")]
    [InlineData("What is on the checklist?", "a photo", "Bring these things on the first day: a passport a photo a pen")]
    public void List_is_quoted_with_its_introduction_and_all_its_items(string question, string best, string expected) => Assert.Equal(
        expected,
        QuoteOf(
            question, "checklist.md",
            "Bring these things on the first day:\n\n- a passport\n- a photo\n- a pen\n\nLunch is free."u8.ToArray(), best));

    private static string QuoteOf(string question, string name, byte[] text, string best)
    {
        StoredPassage[] found = [new("1", "s", name, Chunker.Cut(name, DocumentReader.Read(name, text)).Single(), 1)];
        return QuoteRange.Around(WordMatch.Measure(Question.Of(question, found, isBuiltIn: true), found).Single(c => c.Text == best)).Text;
    }
}
