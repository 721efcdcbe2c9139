using MiniMilvus.Rag.Answering;
using MiniMilvus.Rag.Embedding;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Tests.Library;

namespace MiniMilvus.Rag.Tests.Answering;

/// <summary>A user's own FAQ beside other files, with the built-in models.</summary>
public sealed class QuestionHeadingTests(LibraryServer server) : IClassFixture<LibraryServer>, IAsyncLifetime
{
    private const string Campsite = """
        <h1>Pinewood is open for the 2027 season</h1>
        <h2>Who are you?</h2><p>A family of five from Ghent, with a meadow.</p>
        <h2>Can I bring my dog?</h2><p>Sorry, no. Sheep graze next door. The gate is often open. A dog chased them once.</p>
        <h2>What should I bring?</h2><ul><li>A torch</li><li>Boots</li><li>Towels</li><li>Matches</li></ul>
        <h2>Canoe</h2><h3>How much does it cost?</h3><p>Twelve euros.</p>
        <h2>Sauna</h2><h3>How much does it cost?</h3><p>Nine euros.</p><h3>When is the sauna open?</h3><p>From six.</p>
        """;

    private const string Boiler = "Who installed the boiler?";
    private readonly Embedder _embedder = Embedder.BuiltIn(Environment.ProcessorCount);
    private readonly CrossEncoder _crossEncoder = CrossEncoder.Load(Environment.ProcessorCount);
    private DocumentLibrary _library = null!;

    public async ValueTask InitializeAsync()
    {
        var alias = server.NewAlias();
        _library = await DocumentLibrary.OpenAsync(
            new(alias, DroppedFolder: "", HasDocumentation: false), server.Client, server.Client, _embedder,
            new Answerer(_embedder, _crossEncoder, passages: 50, threshold: null, writer: null), progress: null, default);
        var folder = server.Write(
            alias, ("campsite.html", Campsite),
            ("boiler.md", "Harbor Heating installed the boiler in May.\n\nIt weighs 40 kilograms. You are who they call first."),
            ("vaccine.txt", "The vaccine works by training the immune system to recognize a protein of the virus."),
            ("piscina.md", "# Piscina\n\n## ¿Puedo llevar a mi perro?\n\nNo, lo sentimos mucho. Hay niños. Un perro los asusta."));
        await _library.AddFolderAsync(folder, null, default);
    }

    public ValueTask DisposeAsync()
    {
        _library.Dispose();
        _crossEncoder.Dispose();
        _embedder.Dispose();
        return ValueTask.CompletedTask;
    }

    [Theory]
    [InlineData("Who are you?", "A family of five")]
    [InlineData("Are dogs allowed?", "Sorry, no. Sheep graze next door.")]
    [InlineData("What do I need to bring?", "A torch Boots Towels Matches")]
    [InlineData("¿Se puede llevar un perro a la piscina?", "No, lo sentimos mucho.")]
    public async Task Passage_is_matched_by_its_question_and_quoted_from_its_start(string question, string start) =>
        Assert.StartsWith(start, (await _library.AskAsync(question, default)).Quotes[0].Text, StringComparison.Ordinal);

    [Theory]
    [InlineData(Boiler, "Who are you?", false, "A family of five")]
    [InlineData(Boiler, "How does this vaccine work?", false, "immune system")]
    [InlineData(Boiler, "How heavy is it?", true, "40 kilograms")]
    [InlineData("When is the sauna open?", "How much does it cost?", true, "Nine euros")]
    [InlineData("Can I bring my dog?", "What should I bring?", false, "A torch")]
    public async Task Question_is_a_follow_up_only_if_that_is_clearly_better(string first, string second, bool isFollowUp, string quoted)
    {
        var earlier = (await _library.QuoteAsync(first, null, default)).Context!.Conversation;
        Assert.NotEmpty(earlier.Subject);
        var answer = await _library.QuoteAsync(second, earlier, default);
        Assert.Equal(isFollowUp, answer.Context!.IsFollowUp);
        Assert.Contains(quoted, answer.Quotes[0].Text, StringComparison.Ordinal);
    }
}
