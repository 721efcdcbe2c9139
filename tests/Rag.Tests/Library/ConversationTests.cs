using MiniMilvus.Core.Errors;
using MiniMilvus.Rag.Answering;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Tests.Support;

namespace MiniMilvus.Rag.Tests.Library;

public sealed class ConversationTests(LibraryServer server) : IClassFixture<LibraryServer>, IAsyncLifetime
{
    private const string First = "Who installed the boiler?";
    private readonly string _alias = server.NewAlias();
    private readonly ScriptedChat _model = new(["The code is 7731 [1]."]);
    private DocumentLibrary _library = null!;
    private Source _notes = null!;

    public async ValueTask InitializeAsync()
    {
        _library = await server.OpenAsync(_alias, writer: _model.AsWriter());
        _notes = await _library.AddFolderAsync(
            server.Write(
                _alias,
                ("boiler.md",
                    "# Boiler\n\nHarbor Heating installed it.\n\n## Invoice\n\nIt cost **4,180** euros.\n\n## Warranty\n\nTwo years.\n"),
                ("sofa.md", "It cost 300 euros.\n\n## Warranty\n\nFive years.\n"), ("lake.md", "It is safe to swim in the lake.")),
            null, default);
    }

    public ValueTask DisposeAsync()
    {
        _library.Dispose();
        _model.Dispose();
        return ValueTask.CompletedTask;
    }

    [Theory]
    [InlineData("How much did it cost?", true, "4,180")]
    [InlineData("And the warranty?", true, "Two years")]
    [InlineData("How long is the warranty?", true, "Two years")]
    [InlineData("How much did the sofa cost?", false, "300 euros")]
    [InlineData("Is it safe to swim?", false, "lake")]
    [InlineData("Which lake is there?", false, "lake")]
    public async Task Follow_up_keeps_its_subject_and_the_model_always_gets_the_history(string question, bool isFollowUp, string quoted)
    {
        var answer = await AskAsync(question, await AskAsync(First));
        Assert.Contains(quoted, answer.Quotes[0].Text, StringComparison.Ordinal);
        Assert.Equal((isFollowUp, true, true), (answer.Context!.IsFollowUp, WasSent(First), WasSent("7731")));
        Assert.Equal(isFollowUp ? $"{question} (boiler)" : question, answer.Context.Query);
    }

    [Fact]
    public async Task Question_of_another_client_is_no_follow_up()
    {
        await AskAsync(First);
        Assert.False((await AskAsync("How much did it cost?")).Context!.IsFollowUp || WasSent(First));
    }

    /// <summary>The first answer has left the history by then, but the later ones may repeat it.</summary>
    [Theory, InlineData(true), InlineData(false)]
    public async Task Answers_leave_the_history_when_their_evidence_is_withdrawn(bool isDeleted)
    {
        var folder = server.Write(_alias, ("secret/boiler code.md", "The code of the boiler is 7731."));
        var secret = await _library.AddFolderAsync(Path.Combine(folder, "boiler code.md"), null, default);
        var answer = await AskAsync(First);
        for (var i = 0; i < 4; i++)
        {
            answer = await AskAsync("Why is that?", answer);
        }
        File.Delete(isDeleted ? secret.Folder! : Path.Combine(folder, "none"));
        await (isDeleted ? _library.RefreshAsync(secret.Id, null, default) : _library.TickAsync(secret.Id, false, default));
        await AskAsync("How much did it cost?", answer);
        Assert.True(WasSent("Earlier question: Why is that?") && !WasSent("7731"), _model.Prompt);
    }

    [Fact]
    public async Task Model_gets_the_best_distinct_hits_of_the_search_as_written()
    {
        server.Write(_alias, [.. Enumerable.Range(0, 30).Select(i => ($"{i}.md", $"Policy {i / 2} is an *insurance*."))]);
        await _library.RefreshAsync(null, default);
        var answer = await _library.AskAsync("Which insurance is there?", default);
        var hits = await _library.SearchAsync(_library.ScopeOf([]), "Which insurance is there?", 10 - Answerer.QuotesMax, default);
        Assert.Equal(10, answer.Context!.Passages.DistinctBy(p => p.Text).Count());
        Assert.All(hits, hit => Assert.True(WasSent($"] {hit.Path} ({hit.Passage.Heading})\n{hit.Passage.Text}")));
        Assert.All(answer.Quotes, quote => Assert.Equal(quote.Path, answer.Context.Passages.Single(p => p.Number == quote.Number).Path));
        Assert.Equal(_notes.Id, answer.Context.Passages[^1].Source);
    }

    [Theory, InlineData("Thanks!"), InlineData("Great, five stars")]
    public async Task Remark_keeps_the_subject(string remark)
    {
        using var library = await server.OpenAsync(_alias, threshold: null);
        var answers = new List<Answer>();
        foreach (var text in new[] { First, remark, "How much did it cost?" })
        {
            answers.Add(await library.QuoteAsync(text, answers.LastOrDefault()?.Context!.Conversation, default));
            Assert.Equal("boiler", answers[^1].Context!.Conversation.Subject);
        }
        answers.Add(await library.QuoteAsync("Summarize everything", null, default));
        answers.Add(await library.QuoteAsync("Abridge everything", null, default));
        Assert.Single(answers, answer => answer.Notice?.Contains("--chat-url", StringComparison.Ordinal) == true);
    }

    [Fact]
    public async Task Only_a_conversation_asks_the_model_about_an_unrelated_text_and_trusts_it()
    {
        using var library = await server.OpenAsync(_alias, writer: _model.AsWriter(), threshold: null);
        Assert.Null((await library.AskAsync("Abridge everything", default)).Written);
        var answer = await library.WriteAsync(await library.QuoteAsync("Abridge everything", null, default), null, default);
        Assert.True(answer is { IsKnown: true, IsUnsure: false, Written: not null } && WasSent("Harbor") && WasSent("Five years"));
    }

    [Fact]
    public async Task Request_about_the_last_answer_gets_its_passages_although_the_search_misses_them()
    {
        var first = await AskAsync(First);
        server.Write(_alias, [.. Enumerable.Range(0, 15).Select(i => ($"{i}.md", $"Please use simpler, shorter words, rule {i} says."))]);
        await _library.RefreshAsync(null, default);
        await AskAsync("Please use simpler, shorter words", await AskAsync("Please use simpler, shorter words", first));
        Assert.True(WasSent("Harbor Heating") && WasSent("7731"), _model.Prompt);
    }

    /// <param name="charsMax">About 4,096 tokens of such text.</param>
    [Theory]
    [InlineData("The valve must be checked before every start. ", 16_000)]
    [InlineData("员工出差之前应当提交申请。", 4_000)]
    [InlineData("2024-03-09T12:07:55 10.4.7.19 503. ", 4_600)]
    public async Task Dropped_file_becomes_the_subject_and_all_its_parts_fit_the_context(string sentence, int charsMax)
    {
        var before = await AskAsync(First);
        var parts = Enumerable.Range(0, 200).Select(i => $"# Part{i / 40}, {i}\n\n{string.Concat(Enumerable.Repeat(sentence, 9))}\n\n");
        var bytes = System.Text.Encoding.UTF8.GetBytes(string.Concat(parts));
        await _library.AddFilesAsync([new("report.md", () => new MemoryStream(bytes))], null, default);
        var answer = await AskAsync("Summarize this document", before);
        Assert.Equal("report", answer.Context!.Conversation.Subject);
        Assert.Contains("excerpts from all parts of report.md,", answer.Notice, StringComparison.Ordinal);
        Assert.All(Enumerable.Range(0, 5), part => Assert.True(WasSent($"Part{part}"), _model.Prompt));
        Assert.InRange(_model.Prompt.Length, charsMax / 2, charsMax);
        await AskAsync("Summarize sofa.md", answer);
        Assert.True(WasSent("is sofa.md. You have all of it.") && WasSent("Five years"), _model.Prompt);
    }

    [Fact]
    public async Task Question_is_answered_by_keyword_if_the_endpoint_fails()
    {
        using var model = new WordsEmbedder();
        using var library = await server.OpenAsync(_alias, embedder: model.As("one"));
        model.BeforeEmbedding = _ => throw new IOException("daily quota");
        var answer = await library.AskAsync(First, default);
        Assert.Equal(("boiler.md", "Searched by keyword only: daily quota"), (answer.Quotes[0].Path, answer.Notice));
    }

    [Fact]
    public async Task Malformed_conversation_is_rejected() =>
        await Assert.ThrowsAsync<MiniMilvusException>(() => _library.QuoteAsync("Why?", new Conversation("a", default, []), default));

    private bool WasSent(string text) => _model.Prompt.Contains(text, StringComparison.Ordinal);

    private async Task<Answer> AskAsync(string question, Answer? after = null) =>
        await _library.WriteAsync(await _library.QuoteAsync(question, after?.Context!.Conversation, default), onText: null, default);
}
