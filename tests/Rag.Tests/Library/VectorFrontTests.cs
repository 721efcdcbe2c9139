using System.Collections.Immutable;
using Grpc.Core;
using MiniMilvus.Client;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Store;
using MiniMilvus.Rag.Terminal;

namespace MiniMilvus.Rag.Tests.Library;

public sealed class VectorFrontTests(LibraryServer server) : IClassFixture<LibraryServer>
{
    private readonly string _alias = server.NewAlias();

    [Fact]
    public async Task Keywords_need_no_model_and_a_restart_embeds_the_newest_files_first()
    {
        var folder = server.Write(_alias, ("f/a.md", Chapters("ant")), ("f/b.md", Chapters("bee")), ("f/c.md", Chapters("cod")));
        Touch("a.md", 2_000);
        Touch("b.md", 3_000);
        Touch("c.md", 1_000);
        using (var first = await server.OpenAsync(_alias))
        {
            OnNextEmbedding(() => throw new IOException("The endpoint is down."));
            await Assert.ThrowsAsync<IOException>(() => first.AddFolderAsync(folder, null, default));
            Assert.Equal(new IndexingStatus(false, 0, 120, "b.md: The endpoint is down."), first.Status);
            var hits = await first.SearchAsync(first.ScopeOf([]), "cod", 100, default);
            Assert.Equal(Enumerable.Repeat("c.md", 40), hits.Select(p => p.Path));
            Assert.Contains("only by keyword", (await first.AskAsync("Where is the cod?", default)).Notice, StringComparison.Ordinal);
        }
        using var library = await server.OpenAsync(_alias);
        var order = "";
        server.Model.BeforeEmbedding = texts => Task.FromResult(order += texts[0][0]);
        await library.RefreshAsync(null, default);
        Assert.Equal(("bac", new IndexingStatus(true, 0)), (order, library.Status));
        Assert.Equal(100, (await library.SearchAsync(library.ScopeOf([]), "cod", 100, default)).Count(p => p.HasVector));
    }

    [Theory]
    [InlineData("edit", "The code is 2222.")]
    [InlineData("touch", "The code is 1111.")]
    [InlineData("delete", null)]
    [InlineData("remove source", null)]
    public async Task Change_while_the_model_runs_is_not_undone(string change, string? text)
    {
        var folder = server.Write(_alias, ("f/a.txt", "The code is 1111."));
        using var library = await server.OpenAsync(_alias);
        OnNextEmbedding(() =>
        {
            File.Delete(Path.Combine(folder, "a.txt"));
            if (text is not null)
            {
                server.Write(_alias, ("f/a.txt", text));
                Touch("a.txt", 7);
            }
            var id = library.Sources[0].Id;
            return change == "remove source" ? library.RemoveAsync(id, default) : library.RefreshAsync(id, null, default);
        });
        await library.AddFolderAsync(folder, null, default);
        var rows = await RowsAsync();
        Assert.Equal(text is null ? [] : [(text, 7L)], rows.Select(r => (r.Content.Passage.Text, r.Modified)));
        var expected = await new PassageEmbedder(server.Model.As("one")).EmbedAsync(rows.ConvertAll(r => r.Content.Passage), default);
        Assert.Equal(expected.Select(p => p.Vector.ToArray()), rows.Select(r => r.Content.Vector.ToArray()));
    }

    [Theory]
    [InlineData(null)]
    [InlineData("Where is the ant?")]
    public async Task Failing_model_is_fatal_only_for_a_single_question(string? ask)
    {
        using var library = await server.OpenAsync(_alias);
        var options = new RagOptions { DataFolder = "", Documents = [server.Write(_alias, ("f/a.txt", "An ant."))], Ask = ask };
        OnNextEmbedding(() => throw new IOException("The endpoint is down."));
        var error = await Record.ExceptionAsync(
            () => new SourceSetup(library, options).PrepareAsync(new PlainScreen(TextWriter.Null, TextReader.Null), null, default));
        Assert.Equal((ask is not null, 1), (error is IOException, library.Status.PendingVectors));
    }

    [Fact]
    public async Task Embedding_pauses_on_a_nearly_full_disk()
    {
        var (isFull, folder) = (false, server.Write(_alias, ("f/a.md", Chapters("ant")), ("f/b.md", Chapters("bee"))));
        using var library = await server.OpenAsync(_alias, configure: o => o with { IsDiskFull = () => isFull });
        OnNextEmbedding(() => Task.FromResult(isFull = true));
        await Assert.ThrowsAsync<IOException>(() => library.AddFolderAsync(folder, null, default));
        Assert.EndsWith(SkippedFiles.DiskFull, library.Status.VectorProblem, StringComparison.Ordinal);
        isFull = false;
        await library.RefreshAsync(null, default);
        Assert.True(library.Status.IsComplete);
    }

    [Fact]
    public async Task Withdrawn_text_does_not_reach_the_model_while_its_delete_fails()
    {
        using var network = new Interceptor();
        using var client = new MilvusClient(server.Channel(network));
        using var library = await server.OpenAsync(_alias, client: client);
        var folder = server.Write(_alias, ("f/a.md", Chapters("ant")), ("f/b.md", Chapters("bee")));
        Touch("b.md", 1);
        OnNextEmbedding(async () =>
        {
            File.Delete(Path.Combine(folder, "b.md"));
            network.BeforeRequest = call => call is "Delete" or "Upsert" ? throw new InvalidOperationException("lost") : Task.CompletedTask;
            await Assert.ThrowsAnyAsync<Exception>(() => library.RefreshAsync(library.Sources[0].Id, null, default));
            network.BeforeRequest = _ => Task.CompletedTask;
        });
        var embedded = server.Model.Embedded;
        await Assert.ThrowsAsync<IOException>(() => library.AddFolderAsync(folder, null, default));
        await library.RefreshAsync(null, default);
        Assert.Equal((true, embedded + 40), (library.Status.IsComplete, server.Model.Embedded));
    }

    [Fact]
    public async Task Vectors_whose_acknowledgement_was_lost_are_not_embedded_again()
    {
        using var network = new Interceptor();
        using var client = new MilvusClient(server.Channel(network));
        using var library = await server.OpenAsync(_alias, client: client);
        OnNextEmbedding(() => Task.FromResult(
            network.BeforeReply = call => call == "Upsert" ? throw new InvalidOperationException("lost") : Task.CompletedTask));
        await Assert.ThrowsAsync<RpcException>(() => library.AddFolderAsync(server.Write(_alias, ("f/a.txt", "Oars.")), null, default));
        var embedded = server.Model.Embedded;
        await library.RefreshAsync(null, default).WaitAsync(TimeSpan.FromMinutes(1));
        Assert.Equal((true, embedded), (library.Status.IsComplete, server.Model.Embedded));
    }

    [Fact]
    public async Task Touched_file_gets_its_date_and_keeps_its_vectors_and_properties()
    {
        using var library = await server.OpenAsync(_alias);
        await library.AddFolderAsync(server.Write(_alias, ("f/a.md", "---\nTags: [Tax]\n---\n" + Chapters("ant"))), null, default);
        var embedded = server.Model.Embedded;
        Touch("a.md", 7);
        await library.RefreshAsync(null, default);
        var rows = await RowsAsync();
        Assert.Equal([(7, true, """{"tags":["tax"]}""")], rows.Select(r => (r.Modified, r.Content.HasVector, r.Properties)).Distinct());
        Assert.Equal(embedded, server.Model.Embedded);
    }

    [Fact]
    public async Task Hits_with_and_without_vectors_do_not_bury_each_other()
    {
        using var library = await server.OpenAsync(_alias);
        var source = await library.AddFolderAsync(server.Write(_alias, ("f/a.md", Chapters("red ant"))), null, default);
        server.Write(_alias, ("f/b.md", Chapters("red bee")));
        await library.RefreshAsync(source.Id, null, default);
        Assert.Equal([false, true], (await library.SearchAsync(library.ScopeOf([]), "red bee", 2, default)).Select(p => p.HasVector));
        Assert.Equal([true, true], (await library.SearchAsync(library.ScopeOf([]), "red ant", 2, default)).Select(p => p.HasVector));
    }

    [Fact]
    public async Task Folder_name_tells_equal_files_apart_also_after_a_rename()
    {
        string[] names = ["alder", "birch_ltd", "cedar", "elm", "客户合同"];
        var root = Path.Combine(server.FolderOf(_alias), "f");
        server.Write(_alias, [.. names.Select(name => ($"f/{name}/2024/contract.md", "The notice period is a month."))]);
        using var library = await server.OpenAsync(_alias);
        await library.AddFolderAsync(root, null, default);
        Directory.Move(Path.Combine(root, "elm"), Path.Combine(root, "oak"));
        await library.RefreshAsync(null, default);
        foreach (var query in (string[])["alder notice", "birch notice", "cedar notice", "oak notice", "客户"])
        {
            Assert.StartsWith(
                query[..2], (await library.SearchAsync(library.ScopeOf([]), query, 1, default))[0].Path, StringComparison.Ordinal);
            Assert.StartsWith(
                query[..2], (await library.AskAsync(query, default)).Quotes[0].Path, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void Properties_are_merged_in_lower_case_and_fit_their_column() => Assert.Equal(
        """{"tags":["tax","home"],"Omitted":["cover"]}""",
        PassageRow.EncodeProperties(new Dictionary<string, ImmutableArray<string>>
        {
            ["cover"] = [new string('é', 40_000)], ["Tags"] = ["Tax"], ["tags"] = ["home"],
        }));

    private static string Chapters(string word) => string.Concat(Enumerable.Range(1, 40).Select(i => $"# {i}\n\nThe {word} is here.\n\n"));

    private void Touch(string name, int seconds) =>
        File.SetLastWriteTimeUtc(Path.Combine(server.FolderOf(_alias), "f", name), DateTime.UnixEpoch.AddSeconds(seconds));

    private void OnNextEmbedding(Func<Task> action) => server.Model.BeforeEmbedding = _ =>
    {
        server.Model.BeforeEmbedding = _ => Task.CompletedTask;
        return action();
    };

    private async Task<List<PassageRow>> RowsAsync() => PassageRow.Read(await server.Client.GetCollection(_alias).QueryAsync(
        "kind != \"source\"", new() { OutputFields = [.. PassageSchema.StoredFields], ConsistencyLevel = ConsistencyLevel.Strong }));
}
