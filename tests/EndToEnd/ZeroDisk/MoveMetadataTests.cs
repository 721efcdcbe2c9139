using System.Net.Http.Json;
using MiniMilvus.Conformance.S3;

namespace MiniMilvus.EndToEnd;

public sealed class MoveMetadataTests : IDisposable
{
    private readonly DataFolder _folder = new(isUnderTest: false);
    private readonly Ledger _ledger = new("books");
    private string[] _settings = [];

    private string Data => Path.Combine(_folder.Data, "server");

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Metadata_moves_from_a_folder_to_the_bucket_to_a_cluster_on_etcd_and_back()
    {
        Tools.Require("minio", "etcd");
        await using var minio = await MinioServer.StartAsync();
        await using var services = new ZeroDiskServices(_folder.Data, []);
        services.Start();
        _settings = [.. BucketAt(minio.Options.Endpoint!, MinioServer.User, MinioServer.Secret), "--etcd.endpoints", services.Etcd];
        await using (var server = await ServerProcess.StartAsync(Data, [.. _settings, "--metaType", "embedded"]))
        {
            using var client = server.Connect();
            await _ledger.CreateAsync(client);
            await client.CreateAliasAsync("books", "live");
            await PostAsync(server, "users/create", new { userName = "alice", password = "Secret-123" });
            await UseAsync(server);
            await client.GetCollection("books").FlushAsync();
            await UseAsync(server);
            await RunAsync(1, "in use", "move", "--to", "bucket");
            await server.KillAsync();
        }

        await RunAsync(0, "warning .*move --to bucket", "doctor");
        await RunAsync(0, "is now in bucket", "move", "--to", "bucket");
        await RunAsync(2, "was moved to bucket", "backup", "books", "--to", Path.Combine(_folder.Data, "old"), "--metaType", "embedded");
        await using (var server = await ServerProcess.StartAsync(Data, _settings))
        {
            await UseAsync(server);
            await Task.WhenAll(
                RunAsync(1, "in use", "move", "--to", "etcd"),
                RunAsync(1, "in use", "repair", "log", "--accept-data-loss"),
                RunAsync(0, $"owner lease +held by process {server.Id}", "doctor", "--http-port", server.HttpAddress.Split(':')[^1]),
                RunAsync(0, $"{_ledger.Acked} rows", "backup", "books", "--to", Path.Combine(_folder.Data, "backup")));
            Assert.Equal(0, await server.StopAsync());
        }

        await RunAsync(0, " 0 damaged", "verify");
        await RunAsync(0, "is now in etcd", "move", "--to", "etcd");
        await RunAsync(2, $"minimilvus: the metadata was moved to etcd {services.Etcd}", "run", "--grpc-port", "0", "--http-port", "0");
        await using (var cluster = await Deployment.StartAsync(Topology.FiveProcesses, Data, [.. _settings, "--metaType", "etcd"]))
        {
            await UseAsync(cluster.Proxy);
            await RunAsync(1, "stop that process", "move", "--to", "folder", "--metaType", "etcd");
            await cluster.KillAsync();
        }

        await RunAsync(0, "is now in folder", "move", "--to", "folder", "--metaType", "etcd");
        await services.StopEtcdAsync();
        await using var last = await ServerProcess.HostAsync(Data, _settings);
        await UseAsync(last);
    }

    [Fact]
    public async Task Bucket_without_working_conditional_puts_is_rejected()
    {
        await using var bucket = await FakeS3.StartAsync();
        bucket.Conditions["If-None-Match"] = OnCondition.Rejects;
        _settings = BucketAt(bucket.Endpoint, FakeS3.AccessKey, FakeS3.SecretKey);
        await using var server = await ServerProcess.HostAsync(Data, [.. _settings, "--metaType", "embedded"]);
        Assert.Equal(0, await server.StopAsync());

        await RunAsync(0, "warning .*move --to etcd", "doctor");
        await RunAsync(2, "has no conditional puts", "move", "--to", "bucket");
        bucket.Conditions["If-None-Match"] = OnCondition.Ignores;
        await RunAsync(2, "If-None-Match", "move", "--to", "bucket");
        Assert.DoesNotContain(bucket.Requests, r => r.Method == "PUT" && r.Key.Contains("meta/", StringComparison.Ordinal));
    }

    private static string[] BucketAt(Uri endpoint, string user, string secret) =>
    [
        "--storageType", "remote", "--minio.address", $"http://{endpoint.Authority}",
        "--minio.accessKeyId", user, "--minio.secretAccessKey", secret,
    ];

    private static async Task<string> PostAsync(ServerProcess server, string route, object request)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        using var response = await http.PostAsJsonAsync($"http://{server.GrpcAddress}/v2/vectordb/{route}", request);
        return await response.Content.ReadAsStringAsync();
    }

    private async Task UseAsync(ServerProcess server)
    {
        using var client = server.Connect();
        Assert.True(await _ledger.InsertAsync(client, _ledger.Acked, rows: 100), server.Log());
        await _ledger.AssertByQueryAsync(client);
        Assert.Equal("books", await client.DescribeAliasAsync("live"));
        Assert.Contains("alice", await PostAsync(server, "users/list", new { }), StringComparison.Ordinal);
    }

    private async Task RunAsync(int expectedCode, string pattern, params string[] command)
    {
        var (code, output) = await Verbs.RunAsync([.. command, "--data", Data, .. _settings]);
        Assert.True(code == expectedCode, $"{string.Join(' ', command)} exited with {code}: {output}");
        Assert.Matches(pattern, output);
    }
}
