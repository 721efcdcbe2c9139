using MiniMilvus.Maintenance.Backups;
using MiniMilvus.Maintenance.Commands;

namespace MiniMilvus.Host.Tests;

public sealed class StoredPostingsTests(RestServer server) : IClassFixture<RestServer>
{
    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Flushed_text_gets_index_files_and_is_forked_verified_and_backed_up()
    {
        await server.PostAsync("collections/create", "notes", TextRequests.Bm25Schema("'enable_match': true"));
        var filler = string.Concat(Enumerable.Range(3, 1024).Select(id => $", {{'id': {id}, 'text': 'oak'}}")); // Not a small segment.
        await server.PostAsync(
            "entities/insert", "notes", $"'data': [{{'id': 1, 'text': 'red fox'}}, {{'id': 2, 'text': 'red hen'}}{filler}]");
        await server.PostAsync("snapshots/create", "notes", "'snapshotName': 's'"); // Flushes the rows.
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(5));
        while (Directory.GetFiles(Path.Combine(server.Folder, "objects"), "*.idx", SearchOption.AllDirectories).Length < 2)
        {
            await Task.Delay(20, timeout.Token);
        }

        await server.GetAsync("snapshots/restore", """
            {"snapshotName": "s", "sourceCollectionName": "notes", "targetCollectionName": "fork"}
            """);
        var (options, folder) = (new HostOptions { DataFolder = server.Folder }, new TemporaryFolder());
        using var output = new StringWriter();
        Assert.True(await VerifyVerb.RunAsync(new(options, output), againstLog: true, default) == 0, output.ToString());
        var backup = new BackupRequest("default", "fork", folder.Path, null);
        await BackupVerb.BackupAsync(new(options, output), backup, default);
        var restore = new RestoreRequest(folder.Path, server.Http.BaseAddress!.Authority, null, "restored", IsCheck: false);
        await BackupVerb.RestoreAsync(restore, output, TimeProvider.System, default);
        folder.Delete();

        foreach (var collection in new[] { "notes", "fork", "restored" })
        {
            await server.PostAsync("collections/load", collection);
            while (!(await server.PostAsync("collections/get_load_state", collection)).GetRawText().Contains("LoadStateLoaded"))
            {
                await Task.Delay(20, timeout.Token);
            }

            Assert.Equal([2L], await server.SearchTextAsync(collection, "hen"));
            Assert.Equal([1L], await server.MatchAsync(collection, "phrase_match(text, 'red fox')"));
            Assert.Equal(1, (await server.PostAsync("indexes/list", collection)).GetArrayLength());
        }
    }
}
