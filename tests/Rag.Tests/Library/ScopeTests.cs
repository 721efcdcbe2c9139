using MiniMilvus.Core.Errors;
using MiniMilvus.Rag.Library;

namespace MiniMilvus.Rag.Tests.Library;

public sealed class ScopeTests(LibraryServer server) : IClassFixture<LibraryServer>
{
    private readonly string _alias = server.NewAlias();

    [Fact]
    public async Task Named_folder_excludes_its_parent_dropped_files_and_typed_sentences()
    {
        var (parent, work) = (server.Write(_alias, ("all/a.md", "A red boat.")), server.Write(_alias, ("all/job/a.md", "A blue boat.")));
        using var library = await server.OpenAsync(_alias);
        await library.AddFolderAsync(parent, null, default);
        await library.AddFolderAsync(work, null, default);
        await library.TickOnlyAsync([SourceList.IdOf(parent)], default);
        await library.AddFilesAsync([new DroppedFile("a.txt", () => new MemoryStream("A green boat."u8.ToArray()))], null, default);
        await library.AddNoteAsync("A gray boat.", default);

        Assert.Equal(["A blue boat."], await FindAsync(library, work));
        Assert.Equal([work], library.ScopeOf([work]).Sources.Select(s => s.Folder));
        Assert.Equal(["A blue boat.", "A gray boat.", "A green boat.", "A red boat."], await FindAsync(library));
        Assert.Empty(await FindAsync(library, work + "-unknown"));

        await library.ListFolderAsync(server.Write(_alias, ("unread/a.md", "A boat.")), default);
        Assert.Equal((false, true), (library.Status.IsComplete, library.ScopeOf([work]).Status.IsComplete));
    }

    /// <summary>The inner folder has more and better hits than a search fetches.</summary>
    [Fact]
    public async Task Unticked_folder_is_left_out_of_the_folder_that_contains_it_until_it_is_ticked_again()
    {
        var parent = server.Write(_alias, ("all/jobs.md", "A red boat lies at the pier in the old harbor."));
        var work = server.Write(_alias, [.. Enumerable.Range(0, 120).Select(i => ($"all/job/{i}.md", $"Boat boat {i}."))]);
        using (var first = await server.OpenAsync(_alias))
        {
            await first.AddFolderAsync(parent, null, default);
            await first.TickAsync((await first.AddFolderAsync(work, null, default)).Id, false, default);
        }
        using var library = await server.OpenAsync(_alias);

        Assert.Equal(["A red boat lies at the pier in the old harbor."], await FindAsync(library));
        Assert.Equal(["jobs.md"], (await library.AskAsync("Boat?", default)).Quotes.Select(quote => quote.Path));
        Assert.Equal(["jobs.md"], library.ScopeOf([]).Files.Select(file => file.Path));
        Assert.Equal(["job"], library.Sources[0].Excluded.AsEnumerable());
        Assert.Equal(10, (await FindAsync(library, parent)).Count());

        await library.TickAsync(SourceList.IdOf(work), true, default);
        Assert.Empty(library.Sources[0].Excluded);
        Assert.Equal(10, (await FindAsync(library)).Count());
    }

    [Fact]
    public async Task Pinned_folder_stays_watched_and_stored_until_its_last_assistant_disconnects()
    {
        var work = server.Write(_alias, ("work/a.md", "A red boat."));
        using var library = await server.OpenAsync(_alias);
        using CancellationTokenSource first = new(), second = new();
        var id = (await library.AddFolderAsync(work, null, default)).Id;
        await library.PinAsync([work], first.Token);
        await library.PinAsync([work], second.Token);
        await library.TickOnlyAsync([], default);
        await first.CancelAsync();
        var watching = library.WatchAsync(_ => { }, second.Token);

        server.Write(_alias, ("work/a.md", "A blue boat."));
        await WatchTests.UntilAsync(() => library.ScopeOf([work]).Updates.Any(u => u.Passages > 0));
        Assert.Equal(["A blue boat."], await FindAsync(library, work));
        Assert.Empty(library.ScopeOf([]).Updates);
        await Assert.ThrowsAsync<MiniMilvusException>(() => library.RemoveAsync(id, default));

        await second.CancelAsync();
        await watching;
        await library.RemoveAsync(id, default);
        Assert.Empty(library.Sources);
    }

    [Fact]
    public void Updates_of_a_busy_folder_neither_displace_nor_renumber_those_of_another()
    {
        var log = new UpdateLog();
        foreach (var source in Enumerable.Repeat("diary", 50).Prepend("work").Append("work"))
        {
            log.Add(new(0, source, "a.md", 1, 1, default, default, default, default));
        }
        Assert.Equal([(1L, "work"), (2L, "work")], log.Renumbered(["work"]).Select(u => (u.Number, u.Source)));
        Assert.Equal((50, 52), (log.Renumbered(["diary"])[^1].Number, log.Latest()[^1].Number));
    }

    private static async Task<IEnumerable<string>> FindAsync(DocumentLibrary library, params string[] folders) =>
        (await library.SearchAsync(library.ScopeOf(folders), "boat", 10, default)).Select(hit => hit.Passage.Text.Trim()).Order();
}
