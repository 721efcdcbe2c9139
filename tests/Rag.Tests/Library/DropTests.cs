using System.Text;
using MiniMilvus.Core.Errors;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Tests.Support;

namespace MiniMilvus.Rag.Tests.Library;

public sealed class DropTests(LibraryServer server) : IClassFixture<LibraryServer>, IAsyncLifetime
{
    private readonly string _alias = server.NewAlias();
    private readonly ScriptedChat _model = new(["It is so [1]."]);
    private DocumentLibrary _library = null!;

    private IEnumerable<string> Paths => _library.Sources.SelectMany(source => source.Files).Select(file => file.Path);

    public async ValueTask InitializeAsync() => _library = await server.OpenAsync(_alias, writer: _model.AsWriter(), threshold: null);

    public ValueTask DisposeAsync()
    {
        _library.Dispose();
        _model.Dispose();
        return ValueTask.CompletedTask;
    }

    [Theory, InlineData("The wifi password is maple77."), InlineData("Something else entirely.")]
    public async Task Name_that_is_dropped_again_replaces_its_file_and_is_reported_as_an_update(string text)
    {
        await DropAsync(("wifi.txt", "The wifi password is tulip42."));
        await DropAsync(("wifi.txt", text));
        Assert.Equal(["wifi.txt"], Paths);
        Assert.Equal(text, await TextAsync("wifi.txt"));
        Assert.Equal([("wifi.txt", 1), ("wifi.txt", 1)], _library.Updates.Select(u => (u.Path, u.Passages)));
    }

    [Theory, InlineData(0), InlineData(200)]
    public async Task Truncated_file_does_not_replace_a_readable_one_and_the_others_are_indexed(int length)
    {
        var pdf = await File.ReadAllBytesAsync(
            Path.Combine(RagOptions.Checkout!, "samples/Rag/Evaluation/collections/bakery/cake_order_terms.pdf"));
        await _library.AddFilesAsync([new("terms.pdf", () => new MemoryStream(pdf))], null, default);
        var text = await TextAsync("terms.pdf");
        DroppedFile[] files = [new("terms.pdf", () => new MemoryStream(pdf[..length])), new("a.txt", () => new MemoryStream([65, 46]))];

        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => _library.AddFilesAsync(files, null, default));

        Assert.StartsWith("Not replaced, so the earlier version stays: terms.pdf (", error.Message, StringComparison.Ordinal);
        await _library.RefreshAsync(null, default);
        Assert.Equal(["a.txt", "terms.pdf"], Paths);
        Assert.NotNull(text);
        Assert.Equal(text, await TextAsync("terms.pdf"));
    }

    [Fact]
    public async Task Removed_files_can_be_restored_until_the_library_is_closed()
    {
        await DropAsync(("a.txt", "A parrot."), ("b/b.txt", "A wombat."), ("obj/c.txt", "A walrus."));
        var version = _library.Sources[0].Files[0].Version;
        await _library.RemoveAsync(DroppedFolder.Id, "a.txt", default);
        await _library.RemoveAsync(DroppedFolder.Id, default);
        await _library.RestoreAsync(["b/b.txt", "obj/"], null, default);
        Assert.Equal(["b/b.txt", "obj/"], Paths);
        await _library.RestoreAsync(["a.txt"], null, default);
        Assert.Equal(("A parrot.", version), (await TextAsync("a.txt"), _library.Sources[0].Files[0].Version));

        await _library.RemoveAsync(DroppedFolder.Id, "a.txt", default);
        await DropAsync(("a.txt", "A badger."));
        await _library.RestoreAsync(["a.txt"], null, default);
        Assert.Equal("A badger.", await TextAsync("a.txt"));
        Assert.NotEqual(version, _library.Sources[0].Files[0].Version);

        await _library.RemoveAsync(DroppedFolder.Id, default);
        _library.Dispose();
        Assert.Empty(Directory.GetFileSystemEntries(Path.Combine(server.FolderOf(_alias), "dropped")));
        await Assert.ThrowsAsync<MiniMilvusException>(() => _library.RestoreAsync(["a.txt"], null, default));
    }

    [Fact]
    public async Task Files_of_one_name_in_a_single_drop_are_all_kept()
    {
        await DropAsync(("bill (2).txt", "The bill for January."));
        string[] texts = ["The bill for March.", "The bill for April.", "The bill for May."];
        for (var i = 0; i < 2; i++)
        {
            await DropAsync(("bill.txt", texts[0]), ("bill.txt", texts[1]), ("Bill.txt", texts[2]));
        }
        Assert.Equal(["Bill~3.txt", "bill (2).txt", "bill.txt", "bill~2.txt"], Paths);
        Assert.Equal([texts[2], "The bill for January.", texts[0], texts[1]], (await Task.WhenAll(Paths.Select(TextAsync))).AsEnumerable());
    }

    [Fact]
    public async Task Each_file_can_be_removed_and_the_last_one_removes_the_source()
    {
        await DropAsync(("a.txt", "A parrot."), ("b/b.txt", "A wombat."), ("c.jpg", "x"), ("obj/d.txt", "A walrus."));
        await _library.RemoveAsync(DroppedFolder.Id, "b/b.txt", default);
        Assert.Equal(("b/b.txt", 0), (_library.Updates[^1].Path, _library.Updates[^1].Passages));
        Assert.Null(await TextAsync("b/b.txt"));
        await _library.RemoveAsync(DroppedFolder.Id, "c.jpg", default);
        await _library.RemoveAsync(DroppedFolder.Id, "obj/", default);
        await _library.RefreshAsync(null, default);
        Assert.Equal(["a.txt"], Paths);
        await _library.RemoveAsync(DroppedFolder.Id, "a.txt", default);
        Assert.Empty(_library.Sources);
    }

    [Fact]
    public async Task Only_a_dropped_file_can_be_removed()
    {
        var own = await _library.AddFolderAsync(server.Write(_alias, ("own/a.txt", "A parrot.")), null, default);
        await DropAsync(("a.txt", "A wombat."));
        foreach (var (source, path) in new[] { (own.Id, "a.txt"), (DroppedFolder.Id, "../own/a.txt"), (DroppedFolder.Id, "") })
        {
            await Assert.ThrowsAsync<MiniMilvusException>(() => _library.RemoveAsync(source, path, default));
        }
        await _library.RefreshAsync(null, default);
        Assert.Equal(["a.txt", "a.txt"], Paths);
    }

    /// <param name="sections">Of the first file. The search finds only passages of the second.</param>
    [Theory, InlineData(1, "all"), InlineData(200, "only excerpts")]
    public async Task Comparison_gets_both_files_although_they_were_dropped_separately(int sections, string extent)
    {
        await _library.AddFolderAsync(
            server.Write(_alias, [.. Enumerable.Range(0, 6).Select(i => ($"own/{i}.txt", $"Sentence {i}."))]), null, default);
        await DropAsync(("offer.md", Sections(sections, "Harbor Heating installs a boiler")));
        await DropAsync(("rules.md", Sections(200, "Keep documents on shelf")));
        await AskAsync("Compare the two documents");
        Assert.All(
            ["boiler 0.", $"boiler {sections - 1}.", "shelf 0.", "shelf 199.", $"offer.md. You have {extent} of it."],
            text => Assert.Contains(text, _model.Prompt, StringComparison.Ordinal));
        Assert.InRange(MiniMilvus.Rag.Answering.Prompt.Tokens(_model.Prompt), 0, 3 * 1_024);

        static string Sections(int count, string text) =>
            string.Concat(Enumerable.Range(0, count).Select(i => $"# Part {i}\n\n{text} {i}.\n\n"));
    }

    [Fact]
    public async Task Comparison_gets_both_files_although_its_words_match_one_of_them()
    {
        using var confident = await server.OpenAsync(_alias, writer: _model.AsWriter(), threshold: 0);
        var rules = Enumerable.Range(0, 30).Select(i => ($"rules/{i}.md", $"Compare the two documents on shelf {i}."));
        await confident.AddFolderAsync(server.Write(_alias, [.. rules]), null, default);
        await confident.AddFilesAsync([new("offer.md", () => new MemoryStream("Harbor Heating."u8.ToArray()))], null, default);
        var prompt = (await confident.QuoteAsync("Compare the two documents", null, default)).Context!.Prompt[^1].Text;
        Assert.DoesNotContain("under discussion", prompt, StringComparison.Ordinal);
        Assert.Contains("Harbor Heating.", prompt, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Model_is_told_which_files_are_searched()
    {
        var own = await _library.AddFolderAsync(server.Write(_alias, ("own/private.txt", "A parrot.")), null, default);
        await _library.TickAsync(own.Id, false, default);
        await DropAsync(("a.txt", "A wombat."), ("b.txt", "A walrus."), ("c.jpg", "x"));
        await _library.RemoveAsync(DroppedFolder.Id, "b.txt", default);
        await AskAsync("Which files do you have?");
        Assert.Contains("Files (1, newest first): a.txt\n", _model.Prompt, StringComparison.Ordinal);
    }

    private async Task AskAsync(string question) =>
        await _library.WriteAsync(await _library.QuoteAsync(question, null, default), onText: null, default);

    private async Task<string?> TextAsync(string path) => (await _library.OpenAsync(DroppedFolder.Id, path, default))?.Text;

    private Task<Source> DropAsync(params (string Name, string Text)[] files) => _library.AddFilesAsync(
        [.. files.Select(file => new DroppedFile(file.Name, () => new MemoryStream(Encoding.UTF8.GetBytes(file.Text))))], null, default);
}
