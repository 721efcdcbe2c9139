using System.Text.Json.Nodes;
using MiniMilvus.Client;
using MiniMilvus.Conformance.S3;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Launcher;

namespace MiniMilvus.EndToEnd;

/// <summary>
/// A standalone server of the previous release is killed, with rows in indexed segments and rows that are only in the log. This release
/// must give the same answers, and honor the snapshots, idempotency keys and subscription tokens of its predecessor.
/// </summary>
[Collection(nameof(WholeCluster))]
public sealed class UpgradeTests(ReleaseBuilds releases) : IDisposable
{
    /// <summary>The index of the first request that is no write. A backup holds no idempotency keys.</summary>
    private const int FirstRead = 4;

    private const string Notes = """
        {"collectionName": "notes", "params": {"consistencyLevel": "Strong"},
         "schema": {"autoID": true, "enableDynamicField": true,
           "fields": [{"fieldName": "id", "dataType": "Int64", "isPrimary": true}, {"fieldName": "terms", "dataType": "SparseFloatVector"},
             {"fieldName": "text", "dataType": "VarChar", "elementTypeParams": {"max_length": 99, "enable_analyzer": true}}],
           "functions": [{"name": "bm25", "type": "BM25", "inputFieldNames": ["text"], "outputFieldNames": ["terms"]}]},
         "indexParams": [{"fieldName": "terms", "metricType": "BM25"}]}
        """;

    /// <summary>The writes have idempotency keys, so repeating them must change nothing.</summary>
    private static readonly (string Route, string Body, string? Key)[] s_requests =
    [
        ("entities/insert", """{"collectionName": "notes", "data": [{"text": "Foxes hunt.", "page": 1}, {"text": "Straße"}]}""", "first"),
        ("collections/flush", """{"collectionName": "notes"}""", null),
        ("entities/insert", """{"collectionName": "notes", "data": [{"text": "Owls hunt at night.", "page": 2}]}""", "second"),
        ("entities/insert", """{"collectionName": "twice", "data": [{"id": 1, "vector": [1, 2]}, {"id": 1, "vector": [3, 4]}]}""", "both"),
        ("entities/query", """{"collectionName": "twice", "outputFields": ["count(*)"], "consistencyLevel": "Strong"}""", null),
        ("entities/get", """{"collectionName": "twice", "id": [1], "consistencyLevel": "Strong"}""", null),
        ("entities/query", """{"collectionName": "notes", "filter": "id > 0", "outputFields": ["text", "page"]}""", null),
        ("entities/search", """{"collectionName": "notes", "data": ["hunt", "STRASSE"], "outputFields": ["text"]}""", null),
        ("entities/query", """{"collectionName": "fork", "outputFields": ["count(*)"], "consistencyLevel": "Strong"}""", null),
        ("aliases/describe", """{"aliasName": "live"}""", null),
        ("users/list", "{}", null),
    ];

    private readonly DataFolder _folder = new(isUnderTest: false);
    private readonly Ledger _ledger = new("books");
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private string[] _settings = [];
    private List<string> _answers = [];

    public void Dispose()
    {
        _http.Dispose();
        _folder.Dispose();
    }

    [ConditionalFact<ReleaseBuilds>]
    public async Task Folder_of_69bf1e6b_is_upgraded_and_then_rejects_that_release()
    {
        await UpgradeAsync();

        await using var server = await ServerProcess.HostAsync(_folder.Data);
        await AssertUnchangedAsync(server);
    }

    [ConditionalFact<ReleaseBuilds>]
    public async Task Backup_of_69bf1e6b_is_restored()
    {
        var (previous, backup) = (await releases.ServerAsync(ReleaseBuilds.Previous), Path.Combine(_folder.Path, "backup"));
        await using (var old = await ServerProcess.StartAsync(["dotnet", previous, .. ServerProcess.Command(_folder.Data)[2..]]))
        {
            await FillAsync(old);
            var (code, output) = await Tools.RunAsync(
                TimeSpan.FromMinutes(2), "dotnet", [previous, "backup", "--all", "--to", backup, "--data", _folder.Data]);
            Assert.True(code == 0, output);
        }

        await using var server = await ServerProcess.HostAsync(Path.Combine(_folder.Path, "restored"));
        var restore = await Verbs.RunAsync("restore", "--from", backup, "--address", server.GrpcAddress);
        Assert.True(restore.Code == 0, restore.Output);
        using var client = server.Connect();
        await _ledger.AssertByQueryAsync(client);
        await _ledger.AssertBySearchAsync(client, step: 20);
        Assert.Equal(_answers[FirstRead..], await AskAsync(server, FirstRead));
    }

    [ConditionalFact<ReleaseAndMinio>]
    public async Task Bucket_of_69bf1e6b_is_upgraded_and_then_needs_no_folder()
    {
        await using var minio = await MinioServer.StartAsync();
        _settings =
        [
            "--storageType", "remote", "--minio.address", $"http://{minio.Options.Endpoint!.Authority}",
            "--minio.accessKeyId", MinioServer.User, "--minio.secretAccessKey", MinioServer.Secret,
        ];
        await UpgradeAsync();

        Directory.Delete(_folder.Data, recursive: true);
        await using var server = await ServerProcess.HostAsync(_folder.Data, _settings);
        await AssertUnchangedAsync(server);
    }

    private async Task UpgradeAsync()
    {
        var program = await releases.ServerAsync(ReleaseBuilds.Previous);
        string[] previous = ["dotnet", program, .. ServerProcess.Command(_folder.Data, _settings)[2..]];
        string token;
        await using (var server = await ServerProcess.StartAsync(previous))
        {
            token = await FillAsync(server);
            await server.KillAsync();
        }

        string[] purgeOnRequest = ["--common.retentionDuration", "0", "--dataCoord.compaction.enableAutoCompaction", "false"];
        await using (var server = await ServerProcess.StartAsync(_folder.Data, [.. _settings, .. purgeOnRequest]))
        {
            await AssertUnchangedAsync(server);
            using var client = server.Connect();
            var books = client.GetCollection("books");
            var changes = books.SubscribeAsync(SubscriptionStart.After(token)).Where(c => c.Operation != ChangeOperation.Watermark);
            Assert.Equal(
                [(ChangeOperation.Insert, 1_000L), (ChangeOperation.Delete, 2L)],
                await changes.Select(c => (c.Operation, c.RowCount)).Take(2).ToListAsync());

            // Compaction rewrites the segment of the previous release, whose files the snapshot still needs.
            await _ledger.InsertAsync(client, 4_000);
            await CompactAsync(server);
            await books.RestoreSnapshotAsync("monday", "restored");
            await client.GetCollection("restored").LoadAsync();
            await client.GetCollection("restored").WaitForCollectionLoadAsync();
            Assert.Equal(2_997, await client.GetCollection("restored").CountAsync());
            Assert.Empty(server.Complaints());
            Assert.Equal(0, await server.StopAsync());
        }

        await RunAsync("DUPLICATES collection 'twice' in database 'default': 1 rows", "verify");
        var (code, output) = await Tools.RunAsync(TimeSpan.FromMinutes(1), previous[0], previous[1..]);
        Assert.NotEqual(0, code);
        Assert.Contains($"found {ProtocolVersion.Current}", output);
    }

    /// <returns>A subscription token from before the last insert and delete.</returns>
    private async Task<string> FillAsync(ServerProcess server)
    {
        using var client = server.Connect();
        await _ledger.CreateAsync(client);
        var books = client.GetCollection("books");
        await _ledger.InsertAsync(client, 0, rows: 3_000);
        await _ledger.DeleteAsync(client, [0, 7, 2_999]);
        await books.CreateSnapshotAsync("monday");
        await books.WaitForIndexBuildAsync("vector");
        await books.RestoreSnapshotAsync("monday", "fork");
        await client.GetCollection("fork").LoadAsync();
        await client.GetCollection("fork").WaitForCollectionLoadAsync();
        await client.CreateAliasAsync("books", "live");
        await PostAsync(server, "users/create", """{"userName": "alice", "password": "Secret-123"}""");
        await PostAsync(server, "collections/create", Notes);
        await PostAsync(server, "collections/create", """{"collectionName": "twice", "dimension": 2}""");

        var watermark = await books.SubscribeAsync(SubscriptionStart.Now).FirstAsync();
        await _ledger.InsertAsync(client, 3_000);
        await _ledger.DeleteAsync(client, [8, 3_500]);
        Assert.Equal(3_995, _ledger.Acked);
        _answers = await AskAsync(server);
        return watermark.Token;
    }

    private async Task AssertUnchangedAsync(ServerProcess server)
    {
        using var client = server.Connect();
        await _ledger.AssertByQueryAsync(client);
        await _ledger.AssertBySearchAsync(client, step: 20);
        Assert.Equal(_answers, await AskAsync(server));
    }

    private async Task CompactAsync(ServerProcess server)
    {
        var job = await PostAsync(server, "collections/compact", """{"collectionName": "books"}""");
        await BackgroundProcess.WaitAsync([], async () =>
        {
            var state = await PostAsync(server, "collections/get_compaction_state", job);
            return (state.Contains("\"Completed\"", StringComparison.Ordinal) ? 0 : 1, state);
        });
        Assert.DoesNotContain("\"completedPlanNumber\":0", await PostAsync(server, "collections/get_compaction_state", job));
    }

    private async Task<List<string>> AskAsync(ServerProcess server, int first = 0) => await s_requests[first..].ToAsyncEnumerable()
        .Select(async (r, _, _) => await PostAsync(server, r.Route, r.Body, r.Key)).ToListAsync();

    private async Task<string> PostAsync(ServerProcess server, string route, string body, string? key = null)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, $"http://{server.GrpcAddress}/v2/vectordb/{route}");
        request.Content = new StringContent(body);
        if (key is not null)
        {
            request.Headers.Add("Idempotency-Key", key);
        }

        using var response = await _http.SendAsync(request);
        var answer = JsonNode.Parse(await response.Content.ReadAsStringAsync())!;
        Assert.True((int)answer["code"]! == 0, $"{route}: {answer}");
        return answer["data"]!.ToJsonString();
    }

    private async Task RunAsync(string expected, params string[] command)
    {
        var (code, output) = await Verbs.RunAsync([.. command, "--data", _folder.Data, .. _settings]);
        Assert.True(code == 0, output);
        Assert.Contains(expected, output);
    }

    private sealed class ReleaseAndMinio : ITestCondition
    {
        public static string? SkipReason => ReleaseBuilds.SkipReason ?? Tools.SkipReason("minio");
    }
}
