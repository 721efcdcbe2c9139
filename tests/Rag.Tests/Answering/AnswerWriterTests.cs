using System.Runtime.CompilerServices;
using MiniMilvus.Rag.Answering;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Tests.Support;

namespace MiniMilvus.Rag.Tests.Answering;

public sealed class AnswerWriterTests
{
    private readonly List<string> _shown = [];
    private readonly ManualTime _time = new();

    [Theory]
    [InlineData("Ten| seconds [1].", "Ten|Ten seconds [1].")]
    [InlineData("<th|ink>Is it ten?|</thi|nk>\n|Ten [1].", "Ten [1].")]
    [InlineData("Is it ten?|</think>|Ten [1].", "Is it ten?||Ten [1].")]
    [InlineData("\u001b[2JTen\u0007 [1].", "[2JTen [1].")]
    [InlineData("I don't know| the day|, but it is at ten.", "I don't know the day|I don't know the day, but it is at ten.")]
    [InlineData("The passages do not mention a day,| only ten.",
        "The passages do not mention a day,|The passages do not mention a day, only ten.")]
    public async Task Text_is_shown_as_it_arrives_without_reasoning_or_control_characters(string pieces, string shown)
    {
        var answer = await WriteAsync(new(pieces.Split('|')));
        Assert.Equal(shown.Split('|'), _shown);
        Assert.Equal((_shown[^1], null), (answer.Written, answer.Notice));
    }

    [Theory]
    [InlineData("I| don't| know.")]
    [InlineData("<think>No.</think>|**I don’t know.**")]
    public async Task Refusal_is_not_an_answer(string pieces)
    {
        var answer = await WriteAsync(new(pieces.Split('|')));
        Assert.Equal((null, true, "tiny found no answer in the passages."), (answer.Written, answer.IsUnsure, answer.Notice));
        Assert.Empty(_shown);
    }

    [Theory]
    [InlineData("", "again ", 100, "limit of 100 characters")]
    [InlineData("<think>", "", 0, "did not stop reasoning")]
    public async Task Endless_output_is_cut_off(string first, string repeated, int length, string notice)
    {
        var answer = await WriteAsync(new(Enumerable.Repeat(repeated, int.MaxValue).Prepend(first)));
        Assert.Equal(length, answer.Written?.Length ?? 0);
        Assert.Contains(notice, answer.Notice, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Timeout_counts_silence_and_keeps_the_text_so_far()
    {
        var answer = await WriteAsync(new(SlowlyAsync));
        Assert.Equal(("0 99 99 99", "The answer is incomplete: no reply within 100 s."), (answer.Written, answer.Notice));

        async IAsyncEnumerable<string> SlowlyAsync([EnumeratorCancellation] CancellationToken ct)
        {
            foreach (var seconds in new[] { 0, 99, 99, 99, 100 })
            {
                _time.Advance(TimeSpan.FromSeconds(seconds));
                await Task.Delay(0, ct);
                yield return $"{seconds} ";
            }
        }
    }

    private async Task<Answer> WriteAsync(ScriptedChat model)
    {
        using var writer = model.AsWriter(_time);
        var context = new AnswerContext("When?", false, new Conversation("", [], []).Add("When?")) { Prompt = [new("user", "When?")] };
        return await writer.WriteAsync(new Answer(true, 1, [], null, null, default) { Context = context }, ShowAsync, default);

        Task ShowAsync(string text)
        {
            _shown.Add(text);
            return Task.CompletedTask;
        }
    }
}
