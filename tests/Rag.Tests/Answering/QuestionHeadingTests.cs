namespace MiniMilvus.Rag.Tests.Answering;

public sealed class QuestionHeadingTests(FaqLibrary faq) : IClassFixture<FaqLibrary>
{
    private const string Boiler = "Who installed the boiler?";

    [Theory]
    [InlineData("Who are you?", "A family of five")]
    [InlineData("Are dogs allowed?", "Sorry, no. Sheep graze next door.")]
    [InlineData("What do I need to bring?", "A torch Boots Towels Matches")]
    [InlineData("¿Se puede llevar un perro a la piscina?", "No, lo sentimos mucho.")]
    public async Task Passage_is_matched_by_its_question_and_quoted_from_its_start(string question, string start) =>
        Assert.StartsWith(start, (await faq.Library.AskAsync(question, default)).Quotes[0].Text, StringComparison.Ordinal);

    [Theory]
    [InlineData(Boiler, "Who are you?", false, "A family of five")]
    [InlineData(Boiler, "How does this vaccine work?", false, "immune system")]
    [InlineData(Boiler, "How heavy is it?", true, "40 kilograms")]
    [InlineData("When is the sauna open?", "How much does it cost?", true, "Nine euros")]
    [InlineData("Can I bring my dog?", "What should I bring?", false, "A torch")]
    public async Task Question_is_a_follow_up_only_if_that_is_clearly_better(string first, string second, bool isFollowUp, string quoted)
    {
        var earlier = (await faq.Library.QuoteAsync(first, null, default)).Context!.Conversation;
        Assert.NotEmpty(earlier.Subject);
        var answer = await faq.Library.QuoteAsync(second, earlier, default);
        Assert.Equal(isFollowUp, answer.Context!.IsFollowUp);
        Assert.Contains(quoted, answer.Quotes[0].Text, StringComparison.Ordinal);
    }
}
