using System.Collections.Immutable;
using System.Text.Json;
using MiniMilvus.Client;
using MiniMilvus.Core.Errors;
using MiniMilvus.Rag.Answering;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Mcp;
using MiniMilvus.Rag.Passages;
using MiniMilvus.Rag.Reading;
using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Tests.Library;

/// <summary>Which passages come to the ranking.</summary>
public sealed class RetrievalTests(LibraryServer server) : IClassFixture<LibraryServer>
{
    private const string Source = "s";
    private static readonly string Code = Question.SearchTextOf("F-117");
    private readonly string _alias = server.NewAlias();

    [Fact]
    public async Task A_code_is_found_however_many_passages_the_model_puts_before_it()
    {
        var store = await OpenAsync(server.Client);
        await WriteAsync(store, "Fault F-117: the belt is loose.", near: false);

        var found = await store.FindAsync(Vector(near: true), Code, [Source], limit: 5, default);

        Assert.Equal(5, found.Count);
        Assert.Equal(0f, Assert.Single(found, p => p.Passage.Text == "Fault F-117: the belt is loose.").Score);
        Assert.Equal(4, found.Count(p => p.Score == 1));
        Assert.Equal(5, (await store.FindAsync(Vector(near: true), "", [Source], limit: 5, default)).Count);
        Assert.DoesNotContain(await store.FindAsync(Vector(near: true), Code, ["another"], limit: 5, default), p => p.Source == Source);
    }

    [Theory]
    [InlineData("Bookings are cancelled by telephone.", "cancel booking")]
    [InlineData("Die Häuser stehen an der Küste.", "Wo ist das Haus?")]
    [InlineData("Los vecinos cantaban en la plaza.", "¿Quién va a cantar en el coro?")]
    [InlineData("Los vecinos cantaban en la plaza.", "vecinos")]
    [InlineData("Producto: naranjas; Precio: 3", "¿Qué es lo de las naranjas?")]
    [InlineData("市立图书馆每天上午九点开门。", "图书馆在哪里?")]
    public async Task Passage_is_found_by_the_stems_of_its_language(string text, string question)
    {
        var store = await OpenAsync(server.Client);
        await WriteAsync(store, text, near: false);
        var found = await store.FindAsync(Vector(near: true), Question.SearchTextOf(question), [Source], limit: 5, default);
        Assert.Contains(found, p => p.Passage.Text == text);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Server_without_full_text_search_is_rejected_and_keeps_no_collection(bool refuses)
    {
        using var client = new MilvusClient(server.Channel(new OlderServer(refuses)));

        var error = await Assert.ThrowsAnyAsync<Exception>(() => OpenAsync(client));

        Assert.Contains(refuses ? "functions are not supported" : "no full-text search", error.Message, StringComparison.Ordinal);
        Assert.DoesNotContain(await server.Client.ListCollectionsAsync(), c => PassageSchema.IsVersionOf(_alias, c.Name));
    }

    [Fact]
    public async Task Search_returns_the_best_passages_of_selected_sources_with_their_lines()
    {
        using var library = await server.OpenAsync(_alias);
        var folder = server.Write(_alias, ("docs/a.md", "# Oven\n\nIt is hot.\n\n# Mower\n\nThe belt is loose."));
        var source = await library.AddFolderAsync(folder, null, default);

        var hit = Assert.Single(await library.SearchAsync(library.ScopeOf([]), "loose belt", 1, default));

        Assert.Equal(("a.md", 7), (hit.Path, hit.Passage.Units[0].Line));
        await Assert.ThrowsAsync<MiniMilvusException>(() => library.SearchAsync(library.ScopeOf([]), " ", 1, default));
        await Assert.ThrowsAsync<MiniMilvusException>(
            () => library.SearchAsync(library.ScopeOf([]), "belt", Answerer.SearchLimitMax + 1, default));
        await library.TickAsync(source.Id, false, default);
        Assert.Empty(await library.SearchAsync(library.ScopeOf([]), "loose belt", 1, default));
    }

    [Theory, InlineData(11), InlineData(120)]
    public async Task Copies_of_a_file_and_a_pasted_image_crowd_out_no_other_hit(int copies)
    {
        var image = Convert.ToBase64String(new Random(1).GetItems<byte>([.. Enumerable.Range(0, 256).Select(i => (byte)i)], 60_000));
        var folder = server.Write(_alias,
        [
            ("kitchen.md", $"# Kitchen\n\nThe worktop is oak.\n\n![plan](data:image/png;base64,{image})\n"),
            ("letter.md", "From June the landlord raises the rent to 950."),
            .. Enumerable.Range(0, copies).Select(i => ($"backup/{i}/lease.md", "The rent for the flat is due monthly.")),
        ]);
        using var library = await server.OpenAsync(_alias);
        await library.AddFolderAsync(folder, null, default);
        var rent = await library.SearchAsync(library.ScopeOf([]), "rent for the flat", 10, default);
        Assert.Equal(["lease.md", "letter.md"], rent.Take(2).Select(hit => Path.GetFileName(hit.Path)));
        var kitchen = await library.SearchAsync(library.ScopeOf([]), "kitchen", 100, default);
        Assert.InRange(Assert.Single(kitchen, hit => hit.Path == "kitchen.md").Passage.Text.Length, 1, 100);
    }

    [Theory]
    [InlineData("---\ntags: Tax, café\n---\nText.", true)]
    [InlineData("---\nTag: \"#tax #cafe\u0301\"\n---\nText.", true)]
    [InlineData("---\ntags: [tax]\n---\nA receipt from the #Café.", true)]
    [InlineData("A #tax receipt, not a `#café` or page#café.", false)]
    public async Task Tags_match_however_they_are_written(string text, bool matches)
    {
        using var library = await server.OpenAsync(_alias);
        await library.AddFolderAsync(server.Write(_alias, ("a.md", text)), null, default);
        var filter = new FileFilter(Properties: new() { ["tags"] = JsonSerializer.SerializeToElement("#TAX, café") });
        var listed = await new ListTool(filter, false, 10, 0).RunAsync(library, library.ScopeOf([]), default);
        Assert.Equal(matches, JsonSerializer.Serialize(listed).Contains("a.md", StringComparison.Ordinal));
    }

    private Task<PassageStore> OpenAsync(MilvusClient client) =>
        new CollectionVersions(client, _alias).OpenAsync(server.Model.As("one"), refit: false, default);

    /// <summary>Writes a passage beside twenty that are near.</summary>
    private static Task WriteAsync(PassageStore store, string text, bool near) => store.WriteAsync(
        Source, "a.md", "hash",
        [.. Enumerable.Range(0, 20).Select(i => Embedded(i, "All is well.", near: true)), Embedded(20, text, near)], default);

    private static EmbeddedPassage Embedded(int ordinal, string text, bool near) =>
        new(new Passage(ordinal, "", 0, text, ImmutableArray<Unit>.Empty, ImmutableArray<TextBlock>.Empty), Vector(near));

    private static ReadOnlyMemory<float> Vector(bool near)
    {
        var vector = new float[128];
        vector[near ? 0 : 1] = 1;
        return vector;
    }
}
