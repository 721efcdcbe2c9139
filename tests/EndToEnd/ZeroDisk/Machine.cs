using MiniMilvus.Conformance.S3;
using MiniMilvus.Embedded;
using MiniMilvus.Storage.S3;

namespace MiniMilvus.EndToEnd;

/// <summary>An empty folder, and the address and keys of a bucket. Disposal kills the machine's server and erases the folder.</summary>
internal sealed class Machine(S3Options bucket, TimeSpan latency = default) : IAsyncDisposable
{
    private readonly DataFolder _folder = new();
    private ServerProcess? _server;

    public Relay Network { get; } = new(bucket.Endpoint!.Port) { Latency = latency };

    public ServerProcess Server => _server!;

    private KeyValuePair<string, string?>[] Settings =>
    [
        new("StorageType", "remote"), new("Minio:Address", Network.Url), new("Minio:BucketName", bucket.Bucket),
        new("Minio:AccessKeyId", MinioServer.User), new("Minio:SecretAccessKey", MinioServer.Secret),
    ];

    private string[] Arguments => ["--data", _folder.Path, .. Settings.SelectMany(s => new[] { $"--{s.Key.Replace(':', '.')}", s.Value! })];

    public ServerProcess Launch(string[] more, int port = 0) => _server = ServerProcess.Launch(
        [ServerProcess.Runner, ServerProcess.Executable, "run", "--grpc-port", $"{port}", "--http-port", "0", .. Arguments, .. more]);

    public Task<EmbeddedMilvus> OpenEmbeddedAsync() => EmbeddedMilvus.OpenAsync(_folder.Path, new() { Settings = Settings });

    public Task<(int Code, string Output)> VerifyAsync() => Verbs.RunAsync(["verify", .. Arguments]);

    public async ValueTask DisposeAsync()
    {
        await (_server?.DisposeAsync() ?? ValueTask.CompletedTask);
        Network.Dispose();
        _folder.Dispose();
    }
}
