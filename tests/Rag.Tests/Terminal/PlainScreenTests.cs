using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Terminal;
using MiniMilvus.Rag.Web;

namespace MiniMilvus.Rag.Tests.Terminal;

public sealed class PlainScreenTests
{
    [Theory]
    [InlineData(false, "A: \"It opens at nine.\" [1]")]
    [InlineData(true, "A (unsure): \"It opens at nine.\" [1]")]
    public async Task Unsure_answer_is_labeled(bool isUnsure, string expected)
    {
        using var written = new StringWriter();
        var quote = new Quote(1, "s", "a.md", "Pool", "line 3", 0, 17, "It opens at nine.");
        var answer = new Answer(true, 0.4, [quote], null, null, default, "2 files are still being indexed.") { IsUnsure = isUnsure };
        await new PlainScreen(written, TextReader.Null).ShowAsync("When?", _ => Task.FromResult(answer), () => { });
        Assert.Equal(
            ["Q: When?", expected, "   [1] a.md, line 3  Pool", "   2 files are still being indexed."],
            written.ToString().Split(Environment.NewLine).Take(4));
    }

    [Fact]
    public void Files_with_the_same_warning_share_a_line()
    {
        using var written = new StringWriter { NewLine = "\n" };
        new PlainScreen(written, TextReader.Null).Show(
            new Source("s", "N", null, true, [new("a.pdf", 1, null, "scanned"), new("b.pdf", 1, null), new("c.pdf", 1, null, "scanned")]));
        Assert.EndsWith("\nWarning  a.pdf, c.pdf: scanned\n", written.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Written_answer_is_printed_while_it_arrives_and_only_once()
    {
        using var written = new StringWriter { NewLine = "\n" };
        var quote = new Quote(1, "s", "a.md", "Pool", "line 3", 0, 17, "It opens at nine.");
        var context =
            new AnswerContext("", true, new("pool", [], [])) { Passages = [quote with { Number = 2 }, quote with { Number = 3 }] };
        var answer = new Answer(true, 1, [quote], null, null, default) { Context = context };
        await new PlainScreen(written, TextReader.Null).ShowAsync("When?", ReceiveAsync, () => { });
        Assert.Equal(
            [
                "Q: When?", "A: At nine [3].", "A: \"It opens at nine.\" [1]", "   [1] a.md, line 3  Pool", "   [3] a.md, line 3  Pool",
                "   Follow-up about: pool",
            ],
            written.ToString().Split('\n').Take(6));

        Task<Answer> ReceiveAsync(Action<AnswerUpdate> show)
        {
            show(new(Quoted: answer));
            show(new(Written: "At"));
            Assert.EndsWith("A: At", written.ToString(), StringComparison.Ordinal);
            return Task.FromResult(answer with { Written = "At nine [3]." });
        }
    }
}
