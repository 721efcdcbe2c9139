using System.Text.RegularExpressions;
using MiniMilvus.Rag.Answering;
using MiniMilvus.Rag.Embedding;
using MiniMilvus.Rag.Library;

namespace MiniMilvus.Rag.Tests.Library;

/// <summary>A newcomer's first questions. An edit of the help or the FAQ can change these answers.</summary>
public sealed partial class ExampleQuestionTests(LibraryServer server) : IClassFixture<LibraryServer>
{
    private static readonly Dictionary<string, string> s_firstQuotes = new()
    {
        ["What happens after kill -9?"] = "replays the log",
        ["What is a timetick?"] = "message gets when it enters the log",
        ["How do I connect Ollama?"] = "--chat-model",
    };

    [Fact]
    public async Task Page_answers_its_own_examples_from_the_manual()
    {
        var script = await File.ReadAllTextAsync(Path.Combine(AppContext.BaseDirectory, "Web", "Assets", "talk.js"));
        Assert.Equal(s_firstQuotes.Keys, Examples().Match(script).Groups[1].Captures.Select(example => example.Value));
        await AssertAnsweredAsync(s_firstQuotes);
    }

    [Fact]
    public Task First_questions_are_answered_in_one_conversation() => AssertAnsweredAsync(new()
    {
        ["Can I connect it to Ollama?"] = "--chat-model",
        ["What is this?"] = "This page answers questions about your documents",
        ["How do I remove documents?"] = "Click ×",
        ["Is it private?"] = "stay on your computer",
        ["What is the maximum file size?"] = "100 MB",
        ["Is it free?"] = "Apache 2.0",
    });

    [Fact]
    public void Built_in_pages_are_the_help_and_the_faq() => Assert.Equal(
        ["faq.md", "help.md"],
        Directory.GetFiles(ProjectDocumentation.Folder, "*", SearchOption.AllDirectories).Select(Path.GetFileName).Order());

    private async Task AssertAnsweredAsync(Dictionary<string, string> firstQuotes)
    {
        using var embedder = Embedder.BuiltIn(Environment.ProcessorCount);
        using var crossEncoder = CrossEncoder.Load(Environment.ProcessorCount);
        using var library = await DocumentLibrary.OpenAsync(
            new(server.NewAlias(), DroppedFolder: ""), server.Client, server.Client, embedder,
            new Answerer(embedder, crossEncoder, new RagOptions { DataFolder = "" }.Passages, threshold: null, writer: null),
            progress: null, default);
        await library.RefreshAsync(null, default);
        Conversation? conversation = null;
        foreach (var (question, expected) in firstQuotes)
        {
            var answer = await library.QuoteAsync(question, conversation, default);
            Assert.True(
                answer is { IsUnsure: false, Context.IsFollowUp: false }
                    && answer.Quotes[0].Text.Contains(expected, StringComparison.Ordinal),
                $"{question} {string.Join('\n', answer.Quotes)}");
            conversation = answer.Context!.Conversation;
        }
    }

    [GeneratedRegex(@"EXAMPLES = \[(?:'([^']+)'(?:, )?)+\]")]
    private static partial Regex Examples();
}
