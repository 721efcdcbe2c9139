using System.Runtime.InteropServices;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using MiniMilvus.Launcher;
using MiniMilvus.Storage.S3;

namespace MiniMilvus.EndToEnd;

/// <summary>
/// Each archive in <c>Releases/</c> has the data folder of a release that was killed, a backup, and the rows that it had acknowledged.
/// The folder has indexed segments, delete files, and inserts, upserts and deletes that are only in the log. An archive whose
/// name starts with "bucket-" has the same in a bucket. See <c>node/record-release.mjs</c>.
/// </summary>
public sealed class StoredReleaseTests : IDisposable
{
    private static readonly string[] s_releasesWithObsoleteIndexes = ["94889d5", "299dc2ed", "81b20938", "5bf0dced"];
    private static readonly string[] s_releasesWithRequests = ["69bf1e6b", "0.9.0"];
    private static readonly string[] s_bookVectors = ["graph", "int8", "lists"];

    /// <summary>The archives have users, so a server needs this choice.</summary>
    private static readonly string[] s_noLogin = ["--common.security.authorizationEnabled", "false"];

    private readonly DataFolder _folder = new(isUnderTest: false);
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private JsonObject _rows = [];
    private StoredRequests? _requests;

    public static TheoryData<string> Releases =>
        [.. s_releasesWithObsoleteIndexes, "23bdd3ef", "e5a4b98e", "16a4a0ea", .. s_releasesWithRequests];

    public void Dispose()
    {
        _http.Dispose();
        _folder.Dispose();
    }

    [Theory, MemberData(nameof(Releases))]
    public async Task Folder_opens_whole_and_accepts_writes(string release)
    {
        await ExtractAsync(release);
        await RunAsync("verify", "--data", _folder.Data);

        await using (var server = await ServerProcess.HostAsync(_folder.Data, s_noLogin))
        {
            await AssertAllCollectionsAsync(server);
            var alias = await PostAsync(server, "aliases/describe", new() { ["aliasName"] = "live" });
            Assert.Equal("books", (string?)alias["collectionName"]);
            var users = (await PostAsync(server, "users/list", [])).AsArray().GetValues<string>();
            Assert.Equal(release != "94889d5", users.Contains("alice"));

            await ReplaceFirstBookAsync(server);
            await WaitForIndexesAsync(server);
            await AssertAllCollectionsAsync(server);
            Assert.Equal(s_releasesWithObsoleteIndexes.Contains(release), await HasRebuiltBooksAsync(server));
            await StopAsync(server);
        }

        var report = await RunAsync("verify", "--data", _folder.Data);
        Assert.Equal(release == "69bf1e6b", report.Contains("DUPLICATES collection 'twice' in database 'default': 1 rows"));
        await using (var server = await ServerProcess.HostAsync(_folder.Data, s_noLogin))
        {
            await AssertAllCollectionsAsync(server);
            Assert.False(await HasRebuiltBooksAsync(server));
            await StopAsync(server);
        }
    }

    [Theory, InlineData("69bf1e6b"), InlineData("0.9.0")]
    public async Task Bucket_opens_whole_without_a_folder_and_accepts_writes(string release)
    {
        await ExtractAsync($"bucket-{release}");
        await using var s3 = (await FakeS3.StartAsync()).As(S3Profile.Generic);
        var objects = Path.Combine(_folder.Path, "bucket");
        foreach (var file in Directory.GetFiles(objects, "*", SearchOption.AllDirectories))
        {
            s3.Place(Path.GetRelativePath(objects, file).Replace('\\', '/'), await File.ReadAllBytesAsync(file));
        }

        string[] settings =
        [
            "--storageType", "remote", "--minio.address", $"http://{s3.Endpoint.Authority}", "--minio.bucketName", FakeS3.Bucket,
            "--minio.accessKeyId", FakeS3.AccessKey, "--minio.secretAccessKey", FakeS3.SecretKey, .. s_noLogin,
        ];
        await using (var server = await ServerProcess.HostAsync(_folder.Data, settings))
        {
            await AssertAllCollectionsAsync(server);
            await ReplaceFirstBookAsync(server);
            await StopAsync(server);
        }

        await RunAsync(["verify", "--data", _folder.Data, .. settings]);
        await using (var server = await ServerProcess.HostAsync(Path.Combine(_folder.Path, "another machine"), settings))
        {
            await AssertAllCollectionsAsync(server);
            await StopAsync(server);
        }
    }

    /// <summary>The compaction replaces the segments of the release, whose files the snapshot and the fork still need.</summary>
    [Fact]
    public async Task Snapshot_survives_the_compaction_of_its_source()
    {
        await ExtractAsync("0.9.0");
        await using var server = await ServerProcess.HostAsync(
            _folder.Data, ["--common.retentionDuration", "0", "--dataCoord.compaction.enableAutoCompaction", "false", .. s_noLogin]);
        await ReplaceFirstBookAsync(server);

        var job = (await PostAsync(server, "collections/compact", new() { ["collectionName"] = "books" })).AsObject();
        await BackgroundProcess.WaitAsync([], async () =>
        {
            var state = await PostAsync(server, "collections/get_compaction_state", job);
            return ((string?)state["state"] == "Completed" ? 0 : 1, $"{state}");
        });
        Assert.NotEqual(0, (int)(await PostAsync(server, "collections/get_compaction_state", job))["completedPlanNumber"]!);

        await ForkMondayAsync(server);
        await AssertAllCollectionsAsync(server);
        await StopAsync(server);
    }

    /// <summary>The source, its fork and its snapshot share the index files, and each has its own record of them.</summary>
    [Fact]
    public async Task Snapshot_with_obsolete_indexes_can_be_forked_after_its_source_has_rebuilt_them()
    {
        await ExtractAsync("5bf0dced");
        await using var server = await ServerProcess.HostAsync(_folder.Data, s_noLogin);
        await AssertAllCollectionsAsync(server);
        await WaitForIndexesAsync(server);

        await ForkMondayAsync(server);
        await AssertAllCollectionsAsync(server);

        using var client = server.Connect();
        await client.DropAliasAsync("live");
        await client.GetCollection("books").DropAsync();
        _rows.Remove("books");
        await WaitForIndexesAsync(server);
        await AssertAllCollectionsAsync(server);
        await StopAsync(server);
        await RunAsync("verify", "--data", _folder.Data);
    }

    [Theory, MemberData(nameof(Releases))]
    public async Task Backup_is_restored_whole(string release)
    {
        await ExtractAsync(release);
        await using var server = await ServerProcess.HostAsync(Path.Combine(_folder.Path, "restored"));

        await RunAsync("restore", "--from", Path.Combine(_folder.Path, "backup"), "--address", server.GrpcAddress);

        string[] expected = release switch
        {
            "69bf1e6b" or "0.9.0" => ["books", "fork", "keyed", "notes", "twice"],
            "16a4a0ea" => ["books", "fork", "notes"],
            _ => ["books"],
        };
        Assert.Equal(expected, (await PostAsync(server, "collections/list", [])).AsArray().GetValues<string>().Order());
        foreach (var collection in expected)
        {
            await LoadAsync(server, collection);
        }

        foreach (var omitted in _rows.Select(collection => collection.Key).Except(expected).ToList())
        {
            _rows.Remove(omitted);
        }

        await AssertAllCollectionsAsync(server);
    }

    /// <summary>The log still has all rows, so a file that is mistaken for a damaged one shows only in the server's messages.</summary>
    private static async Task StopAsync(ServerProcess server)
    {
        Assert.Equal(0, await server.StopAsync());
        Assert.Empty(server.Complaints());
        Assert.DoesNotContain(server.LogLines, line => line.Contains("damaged", StringComparison.Ordinal));
    }

    private static async Task<string> RunAsync(params string[] command)
    {
        var (code, output) = await Verbs.RunAsync(command);
        Assert.True(code == 0, output);
        return output;
    }

    private static async Task LoadAsync(ServerProcess server, string name)
    {
        using var client = server.Connect();
        await client.GetCollection(name).LoadAsync();
        await client.GetCollection(name).WaitForCollectionLoadAsync();
    }

    private static JsonObject StrongRead(string collection) => new() { ["collectionName"] = collection, ["consistencyLevel"] = "Strong" };

    /// <summary>REST returns a JSON field as text, an array wrapped in its type, and a half-precision vector in Base64.</summary>
    private static JsonNode Decode(JsonNode? row)
    {
        if (row!["meta"] is { } meta)
        {
            row["meta"] = JsonNode.Parse((string)meta!);
        }

        if (row["tags"] is { } tags)
        {
            row["tags"] = tags["Data"]!["IntData"]!["data"]!.DeepClone();
        }

        if (row["half"] is { } half)
        {
            var values = MemoryMarshal.Cast<byte, Half>(Convert.FromBase64String((string)half!)).ToArray();
            row["half"] = new JsonArray([.. values.Select(value => (JsonNode)(float)value)]);
        }

        return row;
    }

    private async Task ExtractAsync(string release)
    {
        await ReleaseArchives.ExtractAsync(release, _folder.Path);
        _rows = JsonNode.Parse(await File.ReadAllTextAsync(Path.Combine(_folder.Path, "rows.json")))!.AsObject();
        _requests = s_releasesWithRequests.Any(release.EndsWith) ? StoredRequests.In(_folder.Path) : null;
    }

    private async Task ForkMondayAsync(ServerProcess server)
    {
        using var client = server.Connect();
        await client.GetCollection("books").RestoreSnapshotAsync("monday", "second_fork");
        _rows["second_fork"] = _rows["fork"]!.DeepClone();
        await LoadAsync(server, "second_fork");
    }

    /// <summary>A fork may borrow the new index of its source in memory, and rebuild its own only at a later start.</summary>
    private async Task<bool> HasRebuiltBooksAsync(ServerProcess server)
    {
        var id = (await PostAsync(server, "collections/describe", new() { ["collectionName"] = "books" }))["collectionID"];
        return server.LogLines.Any(line => Regex.IsMatch(line, $"_{id}v0: an index .* has a format of release 0.4.0 or earlier"));
    }

    private async Task ReplaceFirstBookAsync(ServerProcess server)
    {
        var book = _rows["books"]![0]!;
        book["title"] = "after the upgrade";
        await PostAsync(server, "entities/upsert", new() { ["collectionName"] = "books", ["data"] = new JsonArray(book.DeepClone()) });
        await PostAsync(server, "collections/flush", new() { ["collectionName"] = "books" });
    }

    private async Task WaitForIndexesAsync(ServerProcess server)
    {
        using var client = server.Connect();
        foreach (var (name, _) in _rows.Where(collection => collection.Key != "notes"))
        {
            foreach (var field in s_bookVectors)
            {
                await client.GetCollection(name).WaitForIndexBuildAsync(field, timeout: TimeSpan.FromMinutes(2));
            }
        }
    }

    private async Task AssertAllCollectionsAsync(ServerProcess server)
    {
        foreach (var (name, _) in _rows)
        {
            await AssertCollectionAsync(server, name);
        }

        if (_requests is not null)
        {
            await StoredRequest.AssertSameAnswersAsync(_requests.Reads, server.GrpcAddress);
        }
    }

    private async Task AssertCollectionAsync(ServerProcess server, string collection)
    {
        var expected = _rows[collection]!.AsArray();
        var query = StrongRead(collection);
        query["filter"] = "id >= 0";
        query["outputFields"] = new JsonArray([.. expected[0]!.AsObject().Select(member => (JsonNode)member.Key)]);
        var found = (await PostAsync(server, "entities/query", query)).AsArray().Select(Decode).OrderBy(row => (long)row["id"]!).ToList();
        Assert.Equal(expected.Count, found.Count);
        foreach (var (written, read) in expected.Zip(found))
        {
            Assert.True(JsonNode.DeepEquals(written, read), $"expected {written!.ToJsonString()}, found {read.ToJsonString()}");
        }

        foreach (var row in new[] { expected[0]!, expected[expected.Count / 2]!, expected[^1]! })
        {
            await AssertSearchesFindAsync(server, collection, row);
        }
    }

    private async Task AssertSearchesFindAsync(ServerProcess server, string collection, JsonNode row)
    {
        var id = (long)row["id"]!;
        if (collection != "notes")
        {
            foreach (var field in s_bookVectors)
            {
                Assert.Equal(id, await FindNearestAsync(server, collection, field, row[field]!.DeepClone()));
            }

            return;
        }

        Assert.Equal(id, await FindNearestAsync(server, collection, "half", row["half"]!.DeepClone()));
        Assert.Equal(id, await FindNearestAsync(server, collection, "terms", $"site{id}"));
        var match = StrongRead(collection);
        match["filter"] = $"phrase_match(text, 'at site{id}')";
        Assert.Equal(id, (long)Assert.Single((await PostAsync(server, "entities/query", match)).AsArray())!["id"]!);
    }

    private async Task<long> FindNearestAsync(ServerProcess server, string collection, string field, JsonNode query)
    {
        var search = StrongRead(collection);
        search["annsField"] = field;
        search["data"] = new JsonArray(query);
        return (long)(await PostAsync(server, "entities/search", search))[0]!["id"]!;
    }

    private async Task<JsonNode> PostAsync(ServerProcess server, string route, JsonObject body)
    {
        using var content = new StringContent(body.ToJsonString());
        using var response = await _http.PostAsync(new Uri($"http://{server.GrpcAddress}/v2/vectordb/{route}"), content);
        var answer = JsonNode.Parse(await response.Content.ReadAsStringAsync())!;
        Assert.True((int)answer["code"]! == 0, $"{route}: {answer}");
        return answer["data"]!;
    }
}
