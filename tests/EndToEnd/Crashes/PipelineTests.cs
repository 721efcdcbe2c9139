using System.Security.Cryptography;
using System.Text;
using MiniMilvus.Client;
using MiniMilvus.Embedded;
using MiniMilvus.Launcher;

namespace MiniMilvus.EndToEnd;

/// <summary>samples/Pipeline and its server as processes, on a repository that each test creates.</summary>
public sealed class PipelineTests : IAsyncLifetime
{
    private static readonly TimeSpan s_patience = TimeSpan.FromMinutes(3);
    private static readonly string s_program =
        ServerProcess.Assembly.Replace("src/Host", "samples/Pipeline").Replace("minimilvus.dll", "MiniMilvus.Pipeline.dll");

    private readonly DataFolder _folder = new();
    private readonly int _port = ReservedPorts.Take();
    private readonly List<BackgroundProcess> _pipelines = [];
    private readonly DocumentRepository _repository;
    private readonly MilvusClient _client;
    private ServerProcess? _server;

    public PipelineTests()
    {
        _repository = new DocumentRepository(Path.Combine(_folder.Path, "repository"));
        _client = new MilvusClient("127.0.0.1", _port);
    }

    private string[] Address => ["--address", $"127.0.0.1:{_port}"];

    public async ValueTask InitializeAsync() => await _repository.InitializeAsync();

    public async ValueTask DisposeAsync()
    {
        foreach (var pipeline in _pipelines)
        {
            await pipeline.DisposeAsync();
        }

        await (_server?.DisposeAsync() ?? default);
        _client.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task Collection_equals_the_last_commit_after_kills_and_two_changes_of_model_while_commits_arrive()
    {
        Tools.Require("git");
        var random = new Random(1);
        await RestartServerAsync();
        using var stop = new CancellationTokenSource();
        var committing = CommitUntilAsync(stop.Token);
        try
        {
            var sync = await StartAsync("syncing", Address);
            for (var round = 0; round < 2; round++)
            {
                await Task.Delay(random.Next(1000));
                await sync.KillAsync();
                sync = await StartAsync("syncing", Address);
                await Task.Delay(random.Next(1000));
                await RestartServerAsync();
            }

            var interrupted = Start([.. Address, "--switch-to", "minilm"]);
            await BackgroundProcess.WaitAsync([sync], async () =>
                (await _client.HasCollectionAsync("docs_minilm") ? 0 : 1, interrupted.Log), intervalMilliseconds: 50);
            await Task.Delay(random.Next(2000));
            await interrupted.KillAsync();

            // The second switch finds its collection with outdated documents.
            foreach (var model in new[] { "minilm", "hashing" })
            {
                var switching = Start([.. Address, "--switch-to", model]);
                Assert.True(await switching.WaitForExitAsync(s_patience) == 0, switching.Log);
                Assert.Equal($"docs_{model}", await _client.DescribeAliasAsync("docs"));
                await Task.Delay(2000);
            }

            await stop.CancelAsync();
            await committing;
            await AssertInSyncAsync(sync);
        }
        finally
        {
            await stop.CancelAsync();
            await committing;
        }
    }

    [Fact]
    public async Task Switch_applies_the_changes_that_follow_its_first_comparison()
    {
        Tools.Require("git");
        await RestartServerAsync();
        _repository.Write("slow.md", [.. Enumerable.Range(0, 1000).Select(i => $"crate {i} of rope stands on shelf {i % 7}")]);
        _repository.Write("a.md", "first", "second");
        _repository.Write("b.md", "third");
        await _repository.CommitAsync();
        var sync = Start(Address);
        await AssertInSyncAsync(sync);

        // For some seconds after a restart, the server's clock runs at half speed. The switch must not take that for its own lag.
        await RestartServerAsync();

        // The frozen switch has copied the two small documents, and is embedding the large one.
        var switching = Start([.. Address, "--switch-to", "minilm"]);
        await BackgroundProcess.WaitAsync([switching], async () =>
        {
            var rows = 0L;
            var error = await Record.ExceptionAsync(async () => rows = await _client.GetCollection("docs_minilm").CountAsync());
            return (rows >= 3 ? 0 : 1, $"{rows} rows, {error}");
        }, intervalMilliseconds: 20);
        switching.Signal("STOP");
        _repository.Write("a.md", "shorter");
        _repository.Delete("b.md");
        _repository.Write("c#1.md", "new");
        await _repository.CommitAsync();
        await AssertInSyncAsync(sync);
        await sync.KillAsync(); // It would repair whatever the switch has missed.
        await Task.Delay(TimeSpan.FromSeconds(2)); // The switch may miss the changes of its last second.
        switching.Signal("CONT");

        Assert.True(await switching.WaitForExitAsync(s_patience) == 0, switching.Log);
        Assert.Equal("docs_minilm", await _client.DescribeAliasAsync("docs"));
        await AssertEqualsRepositoryAsync(_client);
        Assert.StartsWith("docs_minilm: 3 documents, 0 passages", await WaitForHeadAsync(Start(Address)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Odd_files_and_histories_are_followed_and_only_new_text_is_embedded()
    {
        Tools.Require("git", "sh");
        await RestartServerAsync();
        var sync = await StartAsync("syncing", Address); // The repository has no commit yet.
        _repository.Write("guide.md", "one", "two", "one");
        _repository.Write("-a \"b\" or path != '' {x}\\ %#00000\n\tKüche.TXT", "odd");
        _repository.Write("empty.md");
        _repository.Write("notepad.txt", "one", "two");
        await File.WriteAllTextAsync(Path.Combine(_repository.Folder, "notepad.txt"), "one\r\n\r\ntwo\r\n", Encoding.Unicode);
        await File.WriteAllBytesAsync(Path.Combine(_repository.Folder, "binary.md"), [65, 0, 66]);
        await File.WriteAllTextAsync(Path.Combine(_repository.Folder, "code.cs"), "ignored");
        await File.WriteAllTextAsync(Path.Combine(_repository.Folder, "huge.md"), string.Join("\n\n", Enumerable.Range(0, 10_001)));
        File.CreateSymbolicLink(Path.Combine(_repository.Folder, "link.md"), "guide.md");
        await CommitAsync(embedded: 3);
        Assert.Contains("Skipping binary.md", sync.Log, StringComparison.Ordinal);

        // Only the index can hold these two names on every file system.
        var blob = await _repository.GitAsync("rev-parse", "HEAD:guide.md");
        await _repository.GitAsync("-c", $"alias.odd=!for b in 376 377; do git update-index --add --cacheinfo "
            + $"\"100644,{blob},$(printf \"\\\\$b\").md\"; done", "odd");
        await _repository.GitAsync("commit", "--message", "names that are not UTF-8");
        _repository.Documents["/%fe.md"] = _repository.Documents["/%ff.md"] = _repository.Documents["guide.md"];
        await AssertInSyncAsync(sync);
        _repository.Documents.Remove("/%fe.md");
        _repository.Documents.Remove("/%ff.md");
        await CommitAsync(embedded: 3);

        _repository.Rename("guide.md", "z/manual.md");
        await CommitAsync(embedded: 3);
        _repository.Write("z/manual.md", "three", "two");
        await CommitAsync(embedded: 4);

        await sync.KillAsync();
        await _repository.GitAsync("switch", "--create", "side");
        _repository.Write("side.md", "draft");
        await _repository.CommitAsync();
        _repository.Write("side.md", "final");
        await _repository.CommitAsync();
        await _repository.GitAsync("switch", "main");
        await _repository.GitAsync("merge", "--no-ff", "--message", "merge", "side");
        sync = Start(Address);
        await AssertEmbeddedAsync(1);

        _repository.Write("side.md");
        _repository.Write("amended.md", "four");
        await _repository.CommitAsync("--amend");
        await AssertEmbeddedAsync(2);

        await sync.KillAsync();
        _repository.Delete("amended.md");
        await _repository.CommitAsync();
        await _repository.GitAsync("clone", "--depth", "1", new Uri(_repository.Folder).AbsoluteUri, "../shallow");
        sync = Start([.. Address, "--repository", Path.Combine(_folder.Path, "shallow/z")]);
        await AssertEmbeddedAsync(0);

        async Task CommitAsync(int embedded)
        {
            await _repository.CommitAsync();
            await AssertEmbeddedAsync(embedded);
        }

        async Task AssertEmbeddedAsync(int passages) =>
            Assert.Contains($" {passages} passages embedded", await AssertInSyncAsync(sync), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Embedded_database_runs_both_jobs_in_one_process()
    {
        Tools.Require("git");
        _repository.Write("a.md", "one", "two");
        await _repository.CommitAsync();
        await (await StartAsync("up to date")).KillAsync();

        var both = await StartAsync("docs now uses minilm", "--switch-to", "minilm");
        _repository.Write("a.md", "three");
        await _repository.CommitAsync();
        Assert.StartsWith("docs_minilm: ", await WaitForHeadAsync(both), StringComparison.Ordinal);
        await AssertFailsAsync("pipeline-data");
        await both.KillAsync();

        await using var database = await EmbeddedMilvus.OpenAsync(
            Path.Combine(_folder.Path, "pipeline-data"), new EmbeddedMilvusOptions { Settings = AnyDisk.Settings });
        await AssertEqualsRepositoryAsync(database.Client);
    }

    [Fact]
    public async Task Bad_arguments_are_explained_and_a_foreign_collection_is_left_alone()
    {
        Tools.Require("git");
        await AssertFailsAsync("usage: ", "--help");
        await AssertFailsAsync("found '--address'", "--address");
        await AssertFailsAsync("expected the model minilm or hashing, found 'large'", "--switch-to", "large");
        await AssertFailsAsync("cannot read the Git repository 'missing'", "--repository", "missing");
        await AssertFailsAsync("Invalid port", "--address", "localhost:port");
        Assert.False(Directory.Exists(Path.Combine(_folder.Path, "pipeline-data")));

        await RestartServerAsync();
        await AssertFailsAsync("docs", [.. Address, "--switch-to", "minilm"]);
        await _client.CreateCollectionAsync(
            "docs", [FieldSchema.Create<long>("id", isPrimaryKey: true), FieldSchema.CreateFloatVector("vector", 2)]);
        await AssertFailsAsync("docs is not a collection of this pipeline", Address);
    }

    /// <summary>The sample's model "hashing", for a text of words and numbers.</summary>
    private static float[] CountWords(string text)
    {
        var counts = new float[256];
        Array.ForEach(text.Split(' '), word => counts[SHA256.HashData(Encoding.UTF8.GetBytes(word))[0]]++);
        return counts;
    }

    /// <summary>The number of commits is bounded, so that a switch also ends on a machine where it cannot keep up.</summary>
    private async Task CommitUntilAsync(CancellationToken stop)
    {
        var random = new Random(2);
        for (var commits = 0; commits < 300 && !stop.IsCancellationRequested; commits++)
        {
            for (var changes = random.Next(1, 4); changes > 0; changes--)
            {
                _repository.ChangeRandomly(random);
            }

            await _repository.CommitAsync();
            await Task.Delay(100, CancellationToken.None);
        }
    }

    private async Task RestartServerAsync()
    {
        await (_server?.DisposeAsync() ?? default);
        var command = ServerProcess.Command(_folder.Data);
        command[Array.IndexOf(command, "--grpc-port") + 1] = $"{_port}";
        _server = await ServerProcess.StartAsync(command);
    }

    private BackgroundProcess Start(params string[] arguments)
    {
        string[] command = [s_program, "--repository", _repository.Folder, "--model", "hashing", .. arguments];
        _pipelines.Add(new BackgroundProcess("Pipeline", Tools.StartInfo("dotnet", command, _folder.Path)));
        return _pipelines[^1];
    }

    private async Task<BackgroundProcess> StartAsync(string awaitedOutput, params string[] arguments)
    {
        var pipeline = Start(arguments);
        await pipeline.WaitUntilReadyAsync(line => line.Contains(awaitedOutput, StringComparison.Ordinal), s_patience);
        return pipeline;
    }

    private async Task AssertFailsAsync(string message, params string[] arguments)
    {
        var pipeline = Start(arguments);
        Assert.InRange(await pipeline.WaitForExitAsync(s_patience), 1, 2);
        Assert.Contains(message, pipeline.Log, StringComparison.Ordinal);
    }

    private async Task<string> WaitForHeadAsync(BackgroundProcess pipeline)
    {
        var head = await _repository.GitAsync("rev-parse", "HEAD");
        return await pipeline.WaitUntilReadyAsync(line => line.EndsWith($"{head[..8]}, up to date", StringComparison.Ordinal), s_patience);
    }

    /// <returns>The pipeline's report of the last commit.</returns>
    private async Task<string> AssertInSyncAsync(BackgroundProcess pipeline)
    {
        var report = await WaitForHeadAsync(pipeline);
        await AssertEqualsRepositoryAsync(_client);
        return report;
    }

    private async Task AssertEqualsRepositoryAsync(MilvusClient client)
    {
        var rows = await client.GetCollection("docs").QueryAsync("id != ''", new QueryParameters { OutputFields = { "*" } });
        var texts = rows.Column<string>("text").Data;
        var expected = _repository.Documents.SelectMany(document => document.Value.Select((text, i) => $"{document.Key}#{i:D5} {text}"));
        Assert.NotEmpty(expected);
        Assert.Equal(
            expected.Order(StringComparer.Ordinal),
            rows.Column<string>("id").Data.Zip(texts, (id, text) => $"{id} {text}").Order(StringComparer.Ordinal));
        var vectors = rows.OfType<FloatVectorFieldData>().Single();
        if (await client.DescribeAliasAsync("docs") == "docs_hashing")
        {
            Assert.Equal(texts.Select(CountWords), vectors.Data.Select(vector => vector.ToArray()));
        }
    }
}
