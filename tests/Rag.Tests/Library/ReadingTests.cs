using System.Net.Http.Json;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Server;
using MiniMilvus.Rag.Terminal;
using MiniMilvus.Rag.Web;

namespace MiniMilvus.Rag.Tests.Library;

/// <summary>What a person sees and does while files are read.</summary>
public sealed class ReadingTests(LibraryServer server) : IClassFixture<LibraryServer>
{
    private readonly string _alias = server.NewAlias();

    [Fact]
    public async Task A_new_version_takes_the_old_ones_place_while_the_next_file_is_embedded()
    {
        var folder = server.Write(_alias, ("f/a.md", Chapters("old first")), ("f/b.md", Chapters("old second")));
        using var library = await server.OpenAsync(_alias);
        var source = await library.AddFolderAsync(folder, null, default);
        server.Write(_alias, ("f/a.md", Chapters("new first")), ("f/b.md", Chapters("new second")));
        var (reached, goOn) = HoldAt("new second");
        var reading = library.RefreshAsync(null, default);
        await reached;
        var text = (await library.OpenAsync(source.Id, "a.md", default))!.Text;
        goOn();
        await reading;
        Assert.DoesNotContain("old first", text, StringComparison.Ordinal);
        Assert.Equal(60, text.Split("new first").Length - 1);
        Assert.Equal(121, await library.CountAsync(default));
    }

    [Fact]
    public async Task A_folder_whose_reading_was_stopped_is_listed_and_read_on_at_the_next_start()
    {
        var folder = server.Write(_alias, ("f/a.md", Chapters("parrot")), ("f/b.md", Chapters("tortoise")));
        using (var first = await server.OpenAsync(_alias))
        {
            using var stop = new CancellationTokenSource();
            var (reached, goOn) = HoldAt("tortoise");
            var reading = first.AddFolderAsync(folder, null, stop.Token);
            await reached;
            // Unticked meanwhile, without waiting for the end.
            await first.TickAsync(first.Sources[0].Id, false, default);
            Assert.False(first.Sources[0].IsTicked);
            await first.TickAsync(first.Sources[0].Id, true, default);
            await stop.CancelAsync();
            goOn();
            await Assert.ThrowsAnyAsync<Exception>(() => reading);
        }
        using var library = await server.OpenAsync(_alias);
        Assert.Equal(["f"], library.Sources.Select(s => s.Name));
        await library.RefreshAsync(null, default);
        Assert.Equal([("a.md", 60), ("b.md", 60)], library.Sources[0].Files.Select(f => (f.Path, f.Passages)));
    }

    [Fact]
    public async Task A_file_that_is_dropped_while_named_folders_are_read_stays_ticked()
    {
        var (boats, cats, dogs) = (
            server.Write(_alias, ("boats/a.md", "A boat.")), server.Write(_alias, ("cats/a.md", "A cat.")),
            server.Write(_alias, ("dogs/a.md", "A dog.")));
        using var library = await server.OpenAsync(_alias);
        await library.AddFolderAsync(boats, null, default);
        await library.AddFolderAsync(dogs, null, default);
        var (reached, goOn) = HoldAt("cat");
        var options = new RagOptions { DataFolder = server.FolderOf(_alias), Documents = [cats, dogs] };
        var preparing = new SourceSetup(library, options).PrepareAsync(new PlainScreen(TextWriter.Null, TextReader.Null), null, default);
        await reached;
        Assert.Equal(["cats", "dogs"], Ticked());
        var dropping = library.AddFilesAsync([new DroppedFile("a.txt", () => new MemoryStream("A parrot."u8.ToArray()))], null, default);
        goOn();
        await Task.WhenAll(preparing, dropping);
        Assert.Equal(["cats", "dogs", DroppedFolder.Name], Ticked());

        IEnumerable<string> Ticked() => library.Sources.Where(s => s.IsTicked).Select(s => s.Name).Order(StringComparer.OrdinalIgnoreCase);
    }

    [Fact]
    public async Task Folders_that_are_removed_or_unticked_on_the_page_while_they_are_read_at_the_start_stay_so()
    {
        var (cats, dogs) = (server.Write(_alias, ("cats/a.md", "A cat.")), server.Write(_alias, ("dogs/a.md", "A dog.")));
        using var library = await server.OpenAsync(_alias);
        var dogsSource = await library.AddFolderAsync(dogs, null, default);
        var parts = new PageParts(library, new StandingServer(), library.CountAsync, server.FolderOf(_alias));
        await using var page = await PageServer.StartAsync(parts, port: 0, default);
        using var browser = new HttpClient { BaseAddress = page.Address };
        var (reached, goOn) = HoldAt("cat");
        var options = new RagOptions { DataFolder = server.FolderOf(_alias), Documents = [cats, dogs] };
        var preparing = new SourceSetup(library, options).PrepareAsync(new PlainScreen(TextWriter.Null, TextReader.Null), page, default);
        await reached;
        await library.TickAsync(dogsSource.Id, false, default);
        var catsId = library.Sources.First(s => s.Name == "cats").Id;
        using var removal = await browser.PostAsJsonAsync("/api/remove", new { source = catsId });
        Assert.True(removal.IsSuccessStatusCode);
        await WatchTests.UntilAsync(() => library.Sources.All(s => s.Id != catsId)); // The request only starts the removal.
        goOn();
        await preparing;
        Assert.Equal([("dogs", false)], library.Sources.Select(s => (s.Name, s.IsTicked)));
    }

    [Fact]
    public async Task Files_that_wait_for_their_turn_stay_when_many_more_are_dropped()
    {
        using var incoming = new IncomingFiles(server.FolderOf(_alias), new PageLimits());
        var first = incoming.Begin();
        await incoming.AddAsync(first, "a.txt", new MemoryStream([65]), 1, default);
        var left = incoming.Begin();
        await incoming.AddAsync(left, "b.txt", new MemoryStream([66]), 1, default);
        var taken = incoming.Take(first);
        for (var i = 0; i < 20; i++)
        {
            incoming.Begin();
        }
        await using var content = taken[0].Open();
        Assert.Equal(65, content.ReadByte());
        Assert.Throws<Microsoft.AspNetCore.Http.BadHttpRequestException>(() => incoming.Take(left));
    }

    private static string Chapters(string word) =>
        string.Concat(Enumerable.Range(1, 60).Select(i => $"# Chapter {i}\n\nThe {word} is here.\n\n"));

    private (Task Reached, Action GoOn) HoldAt(string word)
    {
        var (reached, held) = (new TaskCompletionSource(), new TaskCompletionSource());
        server.Model.BeforeEmbedding = texts =>
        {
            if (!texts.Any(t => t.Contains(word, StringComparison.Ordinal)))
            {
                return Task.CompletedTask;
            }
            reached.TrySetResult();
            return held.Task;
        };
        return (reached.Task, () =>
        {
            server.Model.BeforeEmbedding = _ => Task.CompletedTask;
            held.SetResult();
        });
    }

    /// <summary>Was there before, and is not killed.</summary>
    private sealed class StandingServer : IDatabaseServer
    {
        public ServerState State { get; } = new("", "", null, IsUp: true, null, "not ours");

        public Task Changed { get; } = new TaskCompletionSource().Task;

        public Task KillAsync(CancellationToken ct) => throw new InvalidOperationException(State.KillRefusal);
    }
}
