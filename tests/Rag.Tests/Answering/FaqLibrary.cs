using MiniMilvus.Rag.Answering;
using MiniMilvus.Rag.Embedding;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Tests.Library;

namespace MiniMilvus.Rag.Tests.Answering;

/// <summary>A user's own FAQ beside other files, with the built-in models.</summary>
public sealed class FaqLibrary : IAsyncLifetime
{
    private const string Campsite = """
        <h1>Pinewood is open for the 2027 season</h1>
        <h2>Who are you?</h2><p>A family of five from Ghent, with a meadow.</p>
        <h2>Can I bring my dog?</h2><p>Sorry, no. Sheep graze next door. The gate is often open. A dog chased them once.</p>
        <h2>What should I bring?</h2><ul><li>A torch</li><li>Boots</li><li>Towels</li><li>Matches</li></ul>
        <h2>Canoe</h2><h3>How much does it cost?</h3><p>Twelve euros.</p>
        <h2>Sauna</h2><h3>How much does it cost?</h3><p>Nine euros.</p><h3>When is the sauna open?</h3><p>From six.</p>
        """;

    private readonly LibraryServer _server = new();
    private readonly Embedder _embedder = Embedder.BuiltIn(Environment.ProcessorCount);
    private readonly CrossEncoder _crossEncoder = CrossEncoder.Load(Environment.ProcessorCount);

    internal DocumentLibrary Library { get; private set; } = null!;

    public async ValueTask InitializeAsync()
    {
        await _server.InitializeAsync();
        var alias = _server.NewAlias();
        Library = await DocumentLibrary.OpenAsync(
            new(alias, DroppedFolder: "", HasDocumentation: false), _server.Client, _server.Client, _embedder,
            new Answerer(_embedder, _crossEncoder, passages: 50, threshold: null, writer: null), progress: null, default);
        var folder = _server.Write(
            alias, ("campsite.html", Campsite),
            ("boiler.md", "Harbor Heating installed the boiler in May.\n\nIt weighs 40 kilograms. You are who they call first."),
            ("vaccine.txt", "The vaccine works by training the immune system to recognize a protein of the virus."),
            ("piscina.md", "# Piscina\n\n## ¿Puedo llevar a mi perro?\n\nNo, lo sentimos mucho. Hay niños. Un perro los asusta."));
        await Library.AddFolderAsync(folder, null, default);
    }

    public ValueTask DisposeAsync()
    {
        Library.Dispose();
        _crossEncoder.Dispose();
        _embedder.Dispose();
        return _server.DisposeAsync();
    }
}
