using MiniMilvus.Client;
using MiniMilvus.Core.Errors;
using MiniMilvus.Rag.Library;

namespace MiniMilvus.Rag.Tests.Library;

public sealed class LibraryTests(LibraryServer server) : IClassFixture<LibraryServer>
{
    private readonly string _alias = server.NewAlias();

    [Fact]
    public async Task Two_folders_of_one_name_keep_their_files_apart()
    {
        var mine = server.Write(_alias, ("mine/notes/a.md", "My parrot is called Bruno."));
        var yours = server.Write(_alias, ("yours/notes/a.md", "Your tortoise is called Zelda."));
        using var library = await server.OpenAsync(_alias);
        await library.AddFolderAsync(mine, null, default);
        await library.AddFolderAsync(yours, null, default);
        Assert.Equal(["notes", "yours/notes"], library.Sources.Select(s => s.Name));
        Assert.Contains("Bruno", await FirstQuoteAsync(library, "What is my parrot called?"), StringComparison.Ordinal);
        Assert.Contains("Zelda", await FirstQuoteAsync(library, "What is your tortoise called?"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_folder_that_a_later_start_leaves_out_stays_stored_but_is_not_asked()
    {
        var cats = server.Write(_alias, ("cats/a.txt", "The cat sleeps in the drawer."));
        var dogs = server.Write(_alias, ("dogs/a.txt", "The dog sleeps in the hall."));
        using (var first = await server.OpenAsync(_alias))
        {
            await first.AddFolderAsync(cats, null, default);
            await first.AddFolderAsync(dogs, null, default);
        }
        using var library = await server.OpenAsync(_alias);
        var named = await library.AddFolderAsync(dogs, null, default);
        await library.TickOnlyAsync([named.Id], default);
        await library.RefreshAsync(null, default);
        Assert.Equal([("cats", false, 1), ("dogs", true, 1)], library.Sources.Select(s => (s.Name, s.IsTicked, s.Files.Length)));
        Assert.Equal("The dog sleeps in the hall.", await FirstQuoteAsync(library, "Where does the cat sleep?"));
        await library.TickAsync(library.Sources[0].Id, true, default);
        Assert.Equal("The cat sleeps in the drawer.", await FirstQuoteAsync(library, "Where does the cat sleep?"));
    }

    [Fact]
    public async Task Only_files_that_changed_are_embedded_again()
    {
        var folder = server.Write(
            _alias, ("f/same.txt", "This stays."), ("f/changed.txt", "The door code is 1111."), ("f/gone.txt", "This goes."));
        using var library = await server.OpenAsync(_alias);
        await library.AddFolderAsync(folder, null, default);
        server.Write(_alias, ("f/changed.txt", "The door code is 2222."));
        File.Delete(Path.Combine(folder, "gone.txt"));
        var before = server.Model.Embedded;
        await library.RefreshAsync(null, default);
        Assert.Equal(1, server.Model.Embedded - before);
        Assert.Equal(["changed.txt", "same.txt"], library.Sources[0].Files.Select(f => f.Path));
        Assert.Equal("The door code is 2222.", await FirstQuoteAsync(library, "What is the door code?"));
        Assert.Equal(3, await library.CountAsync(default)); // two passages and the source itself
    }

    [Fact]
    public async Task Files_that_cannot_be_read_are_named_with_the_reason()
    {
        var folder = server.Write(_alias, ("f/good.txt", "Good."), ("f/empty.txt", ""), ("f/photo.jpg", "x"), ("f/.hidden", "x"));
        File.WriteAllBytes(Path.Combine(folder, "binary.txt"), [.. Enumerable.Range(0, 999).Select(i => (byte)(i * 37))]);
        using var library = await server.OpenAsync(_alias);
        var source = await library.AddFolderAsync(folder, null, default);
        Assert.Equal(
            [
                (".hidden", "hidden"), ("binary.txt", "not text, despite its extension"), ("empty.txt", "empty"), ("good.txt", null),
                ("photo.jpg", ".jpg files are not read"),
            ],
            source.Files.Select(f => (f.Path, f.SkippedBecause)));
    }

    [Fact]
    public async Task An_empty_folder_is_a_source_without_files_and_a_missing_one_an_error()
    {
        using var library = await server.OpenAsync(_alias);
        Assert.Empty((await library.AddFolderAsync(server.FolderOf(_alias), null, default)).Files);
        Assert.False((await library.AskAsync("Is anybody there?", default)).IsKnown);
        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => library.AddFolderAsync("/no/such/folder", null, default));
        Assert.Equal("There is no file or folder /no/such/folder.", error.Message);
    }

    [Fact]
    public async Task A_question_of_any_length_gets_an_answer_or_one_clear_line()
    {
        using var library = await server.OpenAsync(_alias);
        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => library.AskAsync(new string('a', 100_000), default));
        Assert.Equal("The question has 100,000 characters; the limit is 4,000.", error.Message);
    }

    [Fact]
    public async Task Dropped_files_are_copied_and_open_as_they_were()
    {
        using var library = await server.OpenAsync(_alias);
        var plan = new DroppedFile("../trip/plan.md", () => new MemoryStream("# Trip\n\nWe leave at nine."u8.ToArray()));
        var source = await library.AddFilesAsync([plan], null, default);
        Assert.Equal(["trip/plan.md"], source.Files.Select(f => f.Path));
        Assert.Equal("# Trip\n\nWe leave at nine.", (await library.OpenAsync(source.Id, "trip/plan.md", default))!.Text);
        await library.RemoveAsync(source.Id, default);
        Assert.Null(await library.OpenAsync(source.Id, "trip/plan.md", default));
        Assert.Empty(library.Sources);
    }

    [Fact]
    public async Task Answer_says_how_many_files_are_still_being_indexed()
    {
        var folder = server.Write(_alias, ("f/a.txt", "The zorblatt is green."), ("f/b.txt", "Oars are ash."), ("f/c.jpg", "x"));
        using var network = new Interceptor();
        using var client = new MilvusClient(server.Channel(network));
        using var library = await server.OpenAsync(_alias, client: client);
        Answer? meanwhile = null;
        network.BeforeRequest = async call =>
        {
            if (call == "Upsert" && library.Status.PendingFiles > 0)
            {
                meanwhile = await library.AskAsync("What is green?", default);
            }
        };
        await library.AddFolderAsync(folder, null, default);
        Assert.Equal("2 files are still being indexed.", meanwhile?.Notice);
        Assert.Equal(meanwhile?.Notice, meanwhile?.IndexingNotice);
        Assert.Null((await library.AskAsync("What is green?", default)).Notice);
    }

    [Fact]
    public async Task Typed_sentence_is_listed_after_a_restart_and_is_not_quoted_once_it_is_removed()
    {
        using (var first = await server.OpenAsync(_alias))
        {
            await first.AddNoteAsync("The zorblatt is green.", default);
            await first.AddNoteAsync("Oars are ash.", default);
        }
        using var library = await server.OpenAsync(_alias);
        Assert.Equal(["Oars are ash.", "The zorblatt is green."], library.Notes);
        await library.RemoveNoteAsync("The zorblatt is green.", default);
        Assert.Equal(["Oars are ash."], library.Notes);
        Assert.Equal("Oars are ash.", await FirstQuoteAsync(library, "What color is the zorblatt?"));
        await Assert.ThrowsAsync<MiniMilvusException>(() => library.RemoveNoteAsync("Oars", default));
    }

    private static async Task<string> FirstQuoteAsync(DocumentLibrary library, string question) =>
        (await library.AskAsync(question, default)).Quotes[0].Text;
}
