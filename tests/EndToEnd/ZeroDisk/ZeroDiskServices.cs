using System.Diagnostics;
using MiniMilvus.Launcher;

namespace MiniMilvus.EndToEnd;

/// <summary>An etcd of a test's own, where it is installed, and the settings that name it and an S3 server.</summary>
/// <param name="folder">Where it keeps its files.</param>
/// <param name="s3">The settings that name the S3 server.</param>
internal sealed class ZeroDiskServices(string folder, string[] s3) : IAsyncDisposable
{
    private readonly int _etcdPort = ReservedPorts.Take();
    private readonly int _peerPort = ReservedPorts.Take();
    private BackgroundProcess? _etcd;

    public ZeroDiskServices(string folder, FakeS3 bucket)
        : this(folder, ["--minio.address", bucket.Endpoint.ToString().TrimEnd('/'), "--minio.accessKeyId", FakeS3.AccessKey,
            "--minio.secretAccessKey", FakeS3.SecretKey])
    {
    }

    public string Etcd => $"127.0.0.1:{_etcdPort}";

    public string[] Arguments =>
        ["--storageType", "remote", "--metaType", "etcd", "--etcd.endpoints", Etcd, "--etcd.sessionTimeToLive", "00:00:05", .. s3];

    public void Start()
    {
        if (!Tools.IsOnPath("etcd"))
        {
            return;
        }

        var peer = _peerPort;
        _etcd = new BackgroundProcess("etcd", new ProcessStartInfo("etcd",
        [
            "--data-dir", Path.Combine(folder, "etcd"), "--log-level", "error", "--initial-cluster", $"default=http://127.0.0.1:{peer}",
            "--listen-client-urls", $"http://{Etcd}", "--advertise-client-urls", $"http://{Etcd}",
            "--listen-peer-urls", $"http://127.0.0.1:{peer}", "--initial-advertise-peer-urls", $"http://127.0.0.1:{peer}",
        ]));
    }

    public Task StopEtcdAsync() => _etcd!.DisposeAsync().AsTask();

    public ValueTask DisposeAsync() => _etcd?.DisposeAsync() ?? ValueTask.CompletedTask;
}
