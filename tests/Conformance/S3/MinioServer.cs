using System.Diagnostics;
using MiniMilvus.Launcher;
using MiniMilvus.Storage.S3;

namespace MiniMilvus.Conformance.S3;

/// <summary>One MinIO with one folder on loopback.</summary>
internal sealed class MinioServer : IAsyncDisposable
{
    public const string User = "test-access", Secret = "test-secret";
    private static readonly TimeSpan s_startTime = TimeSpan.FromSeconds(90);
    private readonly TemporaryFolder _folder = new(isUnderTest: false);
    private readonly int _port = ReservedPorts.Take();
    private readonly BackgroundProcess _process;

    private MinioServer()
    {
        var (data, certificates) = (Path.Combine(_folder.Path, "data"), Path.Combine(_folder.Path, "certs"));
        var start = new ProcessStartInfo("minio", ["server", data, "--address", $"127.0.0.1:{_port}", "--certs-dir", certificates])
        {
            Environment =
            {
                ["MINIO_ROOT_USER"] = User, ["MINIO_ROOT_PASSWORD"] = Secret, ["MINIO_BROWSER"] = "off", ["MINIO_UPDATE"] = "off",
            },
        };
        _process = new BackgroundProcess("minio", start);
    }

    public S3Options Options => new()
    {
        Profile = S3Profile.Minio, Endpoint = new Uri($"http://127.0.0.1:{_port}"), Bucket = "minimilvus", CreatesBucket = true,
        Credentials = new S3Credentials(User, Secret), RequestTimeout = TimeSpan.FromSeconds(60),
    };

    public static async Task<MinioServer> StartAsync()
    {
        var server = new MinioServer();
        try
        {
            await server._process.WaitUntilReadyAsync(line => line.StartsWith("API: http", StringComparison.Ordinal), s_startTime);
            return server;
        }
        catch
        {
            await server.DisposeAsync();
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _process.DisposeAsync();
        _folder.Delete();
    }
}
