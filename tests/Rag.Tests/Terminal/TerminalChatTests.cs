using MiniMilvus.Rag.Terminal;

namespace MiniMilvus.Rag.Tests.Terminal;

public sealed class TerminalChatTests
{
    [Theory]
    [InlineData("+ The key is under the mat.", "The key is under the mat.")]
    [InlineData("+44 20 7946 0000, whose number is that?", null)]
    public void Plus_adds_a_sentence_only_before_a_space(string line, string? sentence) =>
        Assert.Equal(sentence, TerminalChat.SentenceOf(line));
}
