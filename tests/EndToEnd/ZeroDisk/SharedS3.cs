using MiniMilvus.Launcher;
using MiniMilvus.Storage.S3;

namespace MiniMilvus.EndToEnd;

/// <summary>
/// A bucket for each test that needs one. In long runs it is on a real S3 server, which takes long to start; tests/Conformance has one in
/// every run.
/// </summary>
public sealed class SharedS3 : IAsyncLifetime
{
    private readonly DataFolder _folder = new(isUnderTest: false);
    private readonly int _port = ReservedPorts.Take(51); // see radosgw.sh
    private readonly List<FakeS3> _servers = [];

    public async ValueTask InitializeAsync()
    {
        if (Tools.IsLong && Tools.IsOnPath("radosgw"))
        {
            var (code, output) = await RadosgwAsync("start", _folder.Data, $"{_port}", $"{Environment.ProcessId}");
            Assert.True(code == 0, output);
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (Directory.Exists(_folder.Data))
        {
            await RadosgwAsync("stop", _folder.Data);
        }

        foreach (var server in _servers)
        {
            await server.DisposeAsync();
        }

        _folder.Dispose();
    }

    /// <summary>The settings that name it.</summary>
    public async Task<string[]> BucketAsync(string name)
    {
        var (address, user, secret) = ($"http://127.0.0.1:{_port}", "test-access", "test-secret");
        if (Tools.IsLong)
        {
            Tools.Require("radosgw");
        }
        else
        {
            var server = (await FakeS3.StartAsync()).As(S3Profile.Generic);
            _servers.Add(server);
            (address, user, secret) = (server.Endpoint.ToString().TrimEnd('/'), FakeS3.AccessKey, FakeS3.SecretKey);
        }

        return ["--minio.address", address, "--minio.accessKeyId", user, "--minio.secretAccessKey", secret, "--minio.bucketName", name];
    }

    private static Task<(int Code, string Output)> RadosgwAsync(params string[] arguments) => Tools.RunAsync(
        TimeSpan.FromMinutes(3), "bash", [Path.Combine(Tools.Root, "tests/Conformance/Support/radosgw.sh"), .. arguments]);
}

[CollectionDefinition(nameof(SharedS3))]
public sealed class SharedS3Tests : ICollectionFixture<SharedS3>;
